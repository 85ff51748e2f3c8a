/**
 * `npm run release -- --dry-run`: packs the packages, checks them, and uses them in empty projects, installed from
 * the tarballs and from a git URL.
 * `npm run release`: runs `.ci/run --all` and the dry run, then publishes exactly what was tested. Only from a clean tree whose
 * tag is the version. It also builds the Python wheels of this platform into dist/wheels.
 */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { chmod, mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

import { Command, Option } from "commander";

import { PACKAGES } from "./build/root-package.ts";
import { mustRun } from "./gates/run-tool.ts";
import { publishProblem } from "./release/publish-problem.ts";
import { tryGitUrl, tryTarballs } from "./release/try-installs.ts";
import { buildWheels } from "./release/wheels.ts";
import { ensureSite } from "./site/ensure-site.ts";
import { copyWorkingTree } from "./working-copy.ts";

const STEP_MS_MAX = 5 * 60_000;

const root = dirname(import.meta.dirname);
const flags = new Command("npm run release --")
  .option("--dry-run", "publish nothing")
  .option("--pack-only", "a dry run that only packs and checks the tarballs")
  .addOption(
    new Option("--only <install>", "a dry run of one way to install").choices([
      "tarballs",
      "git-url",
    ]),
  )
  .parse()
  .opts<{ readonly dryRun?: true; readonly packOnly?: true; readonly only?: string }>();
const isDryRun = flags.dryRun ?? flags.packOnly ?? flags.only !== undefined;
const released = versionOf("server");

// The checks take long enough for the tree to change meanwhile.
const problem = isDryRun
  ? undefined
  : ((await problemOfClone()) ?? problemOfChecks() ?? (await problemOfClone()));
if (problem !== undefined) {
  console.error(`Cannot publish: ${problem}`);
  process.exit(1);
}
// In the working tree, where the later tests of a run find it.
await ensureSite();
// Packing changes manifests and writes dist, which must not happen below others who read the working tree.
const copy = copyWorkingTree(root);
const folder = await mkdtemp(join(tmpdir(), "baton-release-"));
try {
  const tarballs: string[] = [];
  if (flags.only !== "git-url") for (const name of PACKAGES) tarballs.push(await pack(name));
  if (flags.packOnly !== true) {
    await chmod(folder, 0o755);
    if (flags.only !== "git-url") await tryTarballs(folder, tarballs);
    if (flags.only !== "tarballs") await tryGitUrl(folder, copy);
  }
  if (!isDryRun) {
    await buildWheels(root, join(root, "dist/wheels"));
    for (const tarball of tarballs) {
      await run(["npm", "publish", tarball, "--access=public"], root);
      console.log(`published ${tarball}`);
    }
  }
} finally {
  await rm(copy, { recursive: true, force: true });
  await rm(folder, { recursive: true, force: true });
}

async function problemOfClone(): Promise<string | undefined> {
  return publishProblem({
    versions: PACKAGES.map(versionOf),
    changes: await run(["git", "status", "--porcelain"], root),
    tags: (await run(["git", "tag", "--points-at", "HEAD"], root)).split("\n"),
  });
}

function problemOfChecks(): string | undefined {
  const { status } = spawnSync("bash", [".ci/run", "--all"], { cwd: root, stdio: "inherit" });
  return status === 0 ? undefined : ".ci/run --all has failed.";
}

/** Packs and checks one package. @returns the path of its tarball */
async function pack(name: string): Promise<string> {
  const destination = join(folder, "packed");
  await mkdir(destination, { recursive: true });
  await run(
    ["npm", "pack", `--workspace=packages/${name}`, `--pack-destination=${destination}`],
    copy,
  );
  const tarball = join(destination, `baton-${name}-${released}.tgz`);
  await run(["publint", "--strict", tarball], root);
  const profile = name === "tasks" ? "esm-only" : "strict";
  await run(["attw", `--profile=${profile}`, "--format=ascii", tarball], root);
  console.log(`packed @baton/${name} ${released}`);
  return tarball;
}

function run(command: readonly [string, ...string[]], directory: string): Promise<string> {
  return mustRun(root, command, { directory, timeoutMs: STEP_MS_MAX });
}

function versionOf(name: string): string {
  const text = readFileSync(join(root, "packages", name, "package.json"), "utf8");
  const { version }: { readonly version: string } = JSON.parse(text);
  return version;
}
