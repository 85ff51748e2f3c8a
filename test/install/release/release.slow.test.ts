/** A whole release of this working tree to registries on loopback, and what users then do. */
import assert from "node:assert/strict";
import { chmodSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { before, describe, it } from "node:test";

import manifest from "../../../package.json" with { type: "json" };
import { aDirectory } from "../../../packages/server/test/a-directory.ts";
import { suiteCleanup } from "../../../packages/server/test/suite.ts";
import { NPM_PACKAGES } from "../../../scripts/release/artifacts.ts";
import { emptyProject, run, type Project } from "../../../scripts/release/project.ts";
import { isStable } from "../../../scripts/release/publish/upload.ts";
import {
  LIGHT_ADDITIONS,
  tryImage,
  tryNodeQuickStart,
  tryPythonQuickStart,
} from "../../../scripts/release/quick-starts.ts";
import { releasePython } from "../../../scripts/release/wheels.ts";
import { ensureSite } from "../../../scripts/site/ensure-site.ts";
import { copyWorkingTree } from "../../../scripts/working-copy.ts";
import { aPodman, type Podman } from "../../a-podman.ts";
import { lacksImageTools, prepareImageBuild } from "../../deploy/an-image.ts";
import { lacksRegistries, someRegistries, type Registries } from "./registries.ts";

const { version } = manifest;
const RELEASE_MS_MAX = 40 * 60_000;
/** The oldest systems that docs/install.md names. */
const PLATFORMS = [
  "manylinux_2_28_x86_64",
  "manylinux_2_28_aarch64",
  "macosx_14_0_arm64",
  "macosx_14_0_x86_64",
];

describe("npm run release", { skip: lacksRegistries() || lacksImageTools() }, () => {
  const cleanup = suiteCleanup();
  let folder: string;
  let podman: Podman;
  let registries: Registries;
  let interrupted: string;
  let repeated: string;
  let mistyped: string;
  const aProject = (name: string): Project => {
    const { cwd } = emptyProject(folder, name);
    writeFileSync(`${cwd}/.npmrc`, `@baton:registry=${registries.destinations.npmRegistry}\n`);
    return { cwd, env: registries.env };
  };

  before(async () => {
    folder = aDirectory(cleanup);
    chmodSync(folder, 0o755);
    podman = await aPodman(cleanup);
    registries = await someRegistries(cleanup, podman);
    const { npmRegistry, pypiUpload, pypiIndex, image } = registries.destinations;
    if (!isStable(version)) await publishEarlierVersion();
    const clone = await aTaggedClone();
    const words = [
      ...["release", "--", "--skip-ci", `--npm-registry=${npmRegistry}`, `--image=${image}`],
      ...[`--pypi-upload=${pypiUpload}`, `--pypi-index=${pypiIndex}`],
      ...(await prepareImageBuild(podman)).map((option) => `--image-option=${option}`),
    ];
    const loggedOut = { ...clone, env: { ...clone.env, NPM_TOKEN: "" } };
    interrupted = await run(loggedOut, "npm", "run", ...words).catch(String);
    assert.match(interrupted, /repeat the command/);
    mistyped = await run(clone, "npm", "run", "--build-only", ...words).catch(String);
    repeated = await run(clone, "npm", "run", ...words);
  });

  async function aTaggedClone(): Promise<Project> {
    await ensureSite();
    const cwd = copyWorkingTree(path.join(import.meta.dirname, "../../.."));
    cleanup.after(() => rmSync(cwd, { recursive: true }));
    const clone = { cwd, env: registries.env, timeout: RELEASE_MS_MAX };
    const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
    for (const line of [
      "init",
      "add .",
      "commit -q --no-gpg-sign -m test",
      `tag v${version}`,
      `tag go/v${version}`,
    ])
      await run(clone, "git", ...author, ...line.split(" "));
    return clone;
  }

  /** A prerelease cannot be the first version. */
  async function publishEarlierVersion(): Promise<void> {
    for (const name of NPM_PACKAGES) {
      const cwd = aDirectory(cleanup, {
        "package.json": `{ "name": "@baton/${name}", "version": "0.0.1" }`,
      });
      await run(
        { cwd, env: registries.env },
        "npm",
        "publish",
        `--@baton:registry=${registries.destinations.npmRegistry}`,
      );
    }
  }

  it("publishes only the rest when it is repeated, and prints no secret", () => {
    assert.deepEqual(
      repeated.match(/^(published|packed|built) .*/gm),
      NPM_PACKAGES.map((name) => `published @baton/${name}@${version}`),
    );
    for (const secret of registries.secrets) assert(!(interrupted + repeated).includes(secret));
  });

  it("stops when npm has taken one of its flags", () => {
    assert.match(mistyped, /npm has taken --build-only/);
  });

  for (const manager of ["npm", "pnpm"]) {
    it(`gives packages that pass the quick start with ${manager}, and have their notices`, async () => {
      const project = aProject(manager);

      await tryNodeQuickStart(project, manager, [
        `@baton/sdk@${version}`,
        `@baton/server@${version}`,
      ]);

      assertNotices(project, "node_modules/@baton/server/{dist/vendor,ui/dist}/LICENSES.txt", [
        "fastify@",
        "react@",
        "swagger-ui\n",
      ]);
    });
  }

  it("gives a light package that passes it too", async () => {
    const light = [`@baton/sdk@${version}`, `@baton/server@npm:@baton/server-light@${version}`];

    await tryNodeQuickStart(aProject("light"), "npm", [...light, ...LIGHT_ADDITIONS]);
  });

  it("gives wheels that pass the quick start with pip, and have their notices", async () => {
    const project = aProject("pip");

    await tryPythonQuickStart(project, version, [
      `--index-url=${registries.destinations.pypiIndex}`,
    ]);

    assertNotices(project, ".venv/lib/*/*/batonq_*/licenses/*", [
      "postgresql\n",
      "LGPL-3.0",
      "duckdb\n",
    ]);
  });

  for (const platform of PLATFORMS) {
    it(`gives wheels that pip takes on ${platform}`, async () => {
      await run(
        aProject(platform),
        releasePython(),
        ...["-m", "pip", "download", "--pre", "--no-deps", `--platform=${platform}`],
        ...[`--index-url=${registries.destinations.pypiIndex}`, "batonq-server", "batonq-tasks"],
      );
    });
  }

  it("gives an image that runs a job, and has its notices", async () => {
    const image = `${registries.destinations.image}:${version}`;
    await podman.cli("rmi", "--all", "--force");

    await tryImage(aProject("image"), image);

    const notices = await podman.cli(
      "run",
      "--rm",
      "--entrypoint=cat",
      image,
      "/opt/baton/LICENSES.txt",
    );
    for (const text of ["==== postgresql\n", "==== LGPL-3.0"]) assert(notices.includes(text), text);
  });
});

function assertNotices({ cwd }: Project, pattern: string, titles: readonly string[]): void {
  const text = globSync(pattern, { cwd })
    .map((file) => readFileSync(path.join(cwd, file), "utf8"))
    .join("");
  for (const title of titles) assert(text.includes(`==== ${title}`), title);
}
