/** Builds what a release publishes, and uses each artifact that can run on this machine. */
import { chmodSync, mkdirSync, mkdtempDisposableSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { LIGHT_PACKAGE } from "../build/light-package.ts";
import { publishedManifestOf } from "../build/manifests.ts";
import { PACKAGES } from "../build/root-package.ts";
import { ensureSite } from "../site/ensure-site.ts";
import { copyWorkingTree } from "../working-copy.ts";
import { IMAGE_FILE, tarballName } from "./artifacts.ts";
import { emptyProject, run, type Project } from "./project.ts";
import {
  LIGHT_ADDITIONS,
  tryImage,
  tryNodeQuickStart,
  tryPythonQuickStart,
} from "./quick-starts.ts";
import { checkTarball, packBuilt } from "./tarballs.ts";
import { tryGitUrl, tryTarballs } from "./try-installs.ts";
import { buildWheels } from "./wheels.ts";

interface Build {
  readonly version: string;
  readonly commit: string;
  /** On GitHub, as `owner/name`. */
  readonly repository: string | undefined;
  readonly imageOptions: readonly string[];
}

/** @param output a folder, which is emptied first */
export function buildArtifacts(root: string, output: string, build: Build): Promise<void> {
  rmSync(output, { recursive: true, force: true });
  mkdirSync(output, { recursive: true });
  return inCopy(root, async (copy, scratch) => {
    await run(copy, "node", "--conditions=source", "scripts/build.ts", "light");
    // npm refuses a package from a trusted publisher unless it names that repository.
    const url = `git+https://github.com/${build.repository}.git`;
    const fields = build.repository === undefined ? {} : { repository: { type: "git", url } };
    const places = [...PACKAGES.map((name) => `packages/${name}`), LIGHT_PACKAGE];
    for (const tarball of await packBuilt(copy, places, output, fields))
      await checkTarball(root, tarball);
    await buildWheels(copy, output);
    // Not from the copy, whose manifests no longer fit the lock file.
    await buildImage({ ...copy, cwd: root }, output, build);
    await tryArtifacts(scratch, output, build.version);
  });
}

/** Packs and installs as docs/install.md says. @param installs none: only packs */
export function dryRun(root: string, installs: readonly string[]): Promise<void> {
  const { version } = publishedManifestOf(root, "server");
  return inCopy(root, async (copy, scratch) => {
    const tarballOf = (name: string): string => join(scratch, tarballName(name, version));
    for (const name of installs.length === 0 || installs.includes("tarballs") ? PACKAGES : []) {
      await run(
        copy,
        "npm",
        "pack",
        `--workspace=packages/${name}`,
        `--pack-destination=${scratch}`,
      );
      await checkTarball(root, tarballOf(name));
    }
    if (installs.includes("tarballs")) await tryTarballs(scratch, PACKAGES.map(tarballOf));
    if (installs.includes("git-url")) await tryGitUrl(scratch, copy.cwd);
  });
}

/** Packing changes manifests and writes dist, which must not happen below others who read the working tree. */
async function inCopy(
  root: string,
  work: (copy: Project, scratch: string) => Promise<void>,
): Promise<void> {
  // In the working tree, where the later tests of a run find it.
  await ensureSite();
  using scratch = mkdtempDisposableSync(join(tmpdir(), "baton-release-"));
  chmodSync(scratch.path, 0o755);
  const cwd = copyWorkingTree(root);
  try {
    await work({ ...emptyProject(scratch.path, "build"), cwd }, scratch.path);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

async function buildImage(clone: Project, output: string, build: Build): Promise<void> {
  const labels = [`version=${build.version}`, `revision=${build.commit}`];
  // By this label, ghcr.io gives the image the permissions of the repository.
  if (build.repository !== undefined) labels.push(`source=https://github.com/${build.repository}`);
  await run(
    clone,
    "podman",
    ...["build", "--file=deploy/Dockerfile", "--layers=false", "--tag=baton-release"],
    ...labels.map((label) => `--label=org.opencontainers.image.${label}`),
    ...build.imageOptions,
    ".",
  );
  await run(
    clone,
    "podman",
    "save",
    "--format=oci-archive",
    `--output=${join(output, IMAGE_FILE)}`,
    "baton-release",
  );
  console.log("built the image");
}

async function tryArtifacts(scratch: string, output: string, version: string): Promise<void> {
  const tarballOf = (name: string): string => join(output, tarballName(name, version));
  const light = [
    tarballOf("sdk"),
    `@baton/server@file:${tarballOf("server-light")}`,
    ...LIGHT_ADDITIONS,
  ];
  await tryNodeQuickStart(emptyProject(scratch, "full"), "npm", PACKAGES.map(tarballOf));
  await tryNodeQuickStart(emptyProject(scratch, "light"), "npm", light);
  await tryPythonQuickStart(emptyProject(scratch, "python"), version, [
    "--no-index",
    `--find-links=${output}`,
  ]);
  await tryImage(emptyProject(scratch, "image"), `oci-archive:${join(output, IMAGE_FILE)}`);
}
