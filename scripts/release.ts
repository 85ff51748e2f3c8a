/** `npm run release`: builds and tests the npm packages, the wheels and the image, then publishes them. See CONTRIBUTING.md#release-it. */
import { spawnSync } from "node:child_process";
import { dirname, join } from "node:path";

import { Command, Option } from "commander";

import { publishedManifestOf } from "./build/manifests.ts";
import { PACKAGES } from "./build/root-package.ts";
import { mustRun, runTool } from "./gates/run-tool.ts";
import { readRelease, sealRelease, type Release } from "./release/artifacts.ts";
import { buildArtifacts, dryRun } from "./release/build-artifacts.ts";
import { publishProblem } from "./release/publish-problem.ts";
import {
  destinationsOf,
  githubRepository,
  type Destinations,
} from "./release/publish/destinations.ts";
import { checkNpmSettings } from "./release/publish/npm-settings.ts";
import { publish } from "./release/publish/publish.ts";
import { withoutSecrets } from "./release/publish/secrets.ts";

interface Flags extends Partial<Destinations> {
  readonly dryRun?: true;
  readonly packOnly?: true;
  readonly only?: string;
  readonly buildOnly?: true;
  readonly skipCi?: true;
  readonly imageOption?: readonly string[];
}

const INSTALLS = ["tarballs", "git-url"];

const root = dirname(import.meta.dirname);
const folder = join(root, "dist/release");
const command = new Command("npm run release --")
  .option("--dry-run", "only test the installs from tarballs and from git")
  .option("--pack-only", "a dry run that only packs and checks the tarballs")
  .addOption(new Option("--only <install>", "a dry run of one way to install").choices(INSTALLS))
  .option("--build-only", "build and test everything into dist/release, and publish nothing")
  .option("--skip-ci", "this commit has already passed .ci/run --all")
  .option("--image-option <option...>", "for podman build, as in --image-option=--network=host")
  .option("--npm-registry <url>", "in place of npm's public registry")
  .option("--pypi-upload <url>", "in place of PyPI's upload API")
  .option("--pypi-index <url>", "in place of PyPI's simple index")
  .option("--image <repository>", "in place of ghcr.io and the name of the origin on GitHub")
  .parse();
const flags = command.opts<Flags>();

// Without the `--` before it, npm takes a flag for itself. A dry run or a private release would then be published for good.
for (const name of command.options.map((option) => option.name())) {
  if (process.env[`npm_config_${name.replaceAll("-", "_")}`] !== undefined)
    command.error(`npm has taken --${name} for itself. Write: npm run release -- --${name}`);
}

if (flags.packOnly) await dryRun(root, []);
else if (flags.only !== undefined) await dryRun(root, [flags.only]);
else if (flags.dryRun) await dryRun(root, INSTALLS);
else {
  await release().catch((error: unknown) => {
    const reason = error instanceof Error ? error.message : String(error);
    console.error(`Cannot publish: ${withoutSecrets(reason, process.env)}`);
    process.exitCode = 1;
  });
}

async function release(): Promise<void> {
  const commit = await releasedCommit();
  const origin = await runTool(root, ["git", "remote", "get-url", "origin"]);
  const repository = githubRepository(origin.output.trim());
  const destinations = flags.buildOnly ? undefined : destinationsOf(flags, repository);
  if (destinations !== undefined)
    await checkNpmSettings(destinations, { cwd: root, env: process.env });
  const built = readRelease(folder, commit) ?? (await build(commit, repository));
  console.log(`dist/release has the tested artifacts of ${built.version}`);
  if (destinations !== undefined)
    await publish(built, destinations, { cwd: folder, env: process.env });
}

async function build(commit: string, repository: string | undefined): Promise<Release> {
  if (!flags.skipCi) {
    const { status } = spawnSync("bash", [".ci/run", "--all"], { cwd: root, stdio: "inherit" });
    if (status !== 0) throw new Error(".ci/run --all has failed.");
  }
  const { version } = publishedManifestOf(root, "server");
  const imageOptions = flags.imageOption ?? [];
  await buildArtifacts(root, folder, { version, commit, repository, imageOptions });
  // All that takes long enough for the tree to change meanwhile.
  if ((await releasedCommit()) !== commit) throw new Error("The commit changed during the build.");
  return sealRelease(folder, { version, commit });
}

/** @throws Error unless the clone may be released */
async function releasedCommit(): Promise<string> {
  const problem = publishProblem({
    versions: PACKAGES.map((name) => publishedManifestOf(root, name).version),
    changes: await mustRun(root, ["git", "status", "--porcelain"]),
    tags: (await mustRun(root, ["git", "tag", "--points-at", "HEAD"])).split("\n"),
  });
  if (problem !== undefined) throw new Error(problem);
  return mustRun(root, ["git", "rev-parse", "HEAD"]);
}
