/** Released revisions, and how to get at any revision through its manifests alone. */
import { execFile } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

import { missingDependencies } from "./launch/dependencies.mjs";
import { LaunchError } from "./launch/install.mjs";
import { linkPackages, unlinkPackages } from "./working-copy.ts";

/** The releases whose stored data must open, oldest first. */
export const RELEASES = [
  { commit: "3ad186d", lastMigration: 1 },
  { commit: "7599a007", lastMigration: 75 },
  { commit: "3ab34cf7", lastMigration: 121 },
  { commit: "90241035", lastMigration: 139 },
  { commit: "5405dd86", lastMigration: 156 },
  { commit: "60945079", lastMigration: 177 },
  { commit: "1a088bc9", lastMigration: 199 },
  { commit: "0b5a27991", lastMigration: 393 },
] as const;
/** Release 0.6. Its documented programs must keep working, and servers accept its SDKs. */
export const LAST_RELEASE = RELEASES[7];
export type ReleaseCommit = (typeof RELEASES)[number]["commit"];

/** Whether a release is `first` or a later one, and so has the features of `first`. */
export function isAtLeast(release: ReleaseCommit, first: ReleaseCommit): boolean {
  const commits = RELEASES.map(({ commit }) => commit);
  return commits.indexOf(release) >= commits.indexOf(first);
}

const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
const execute = promisify(execFile);

/** Runs git. @returns its output @throws LaunchError with git's message */
export async function git(directory: string, ...args: readonly string[]): Promise<string> {
  try {
    const { stdout } = await execute("git", args, { cwd: directory, maxBuffer: OUTPUT_BYTES_MAX });
    return stdout.trim();
  } catch (error) {
    throw new LaunchError(error instanceof Error ? error.message : String(error));
  }
}

/** Why a check that needs a commit is skipped; false when the clone has the commit. */
export function missingHistory(root: string, commit: string): Promise<string | false> {
  return git(root, "cat-file", "-e", `${commit}^{commit}`).then(
    () => false,
    () => `the git history lacks ${commit}; use a full clone, or git fetch --unshallow`,
  );
}

/** Writes a git tree, such as `3ad186d` or `3ad186d:proto`, into an existing directory. */
export async function extractTree(root: string, tree: string, directory: string): Promise<void> {
  await git(root, "archive", `--output=${join(directory, "tree.tar")}`, tree);
  await execute("tar", ["-xf", "tree.tar"], { cwd: directory });
  await rm(join(directory, "tree.tar"));
}

/** Makes an extracted revision runnable: with the clone's packages while they match its lock file, otherwise with its own. */
export async function installRuntime(root: string, directory: string): Promise<void> {
  linkPackages(root, directory);
  const { packages }: { readonly packages: Readonly<Record<string, { readonly dev?: boolean }>> } =
    JSON.parse(readFileSync(join(directory, "package-lock.json"), "utf8"));
  // The checked-out revision runs on this process's Node, so it needs no Node of its own, no development tools and no type packages.
  const isNeeded = (path: string): boolean =>
    packages[path]?.dev !== true &&
    !/^node_modules\/(node-(bin|darwin|linux|win)-|@baton\/runtime$|@types\/|undici-types$)/.test(
      path,
    );
  if (!missingDependencies(directory).some(isNeeded)) return;
  unlinkPackages(directory);
  const workspaces = ["sdk", "tasks", "server"].map((name) => `--workspace=@baton/${name}`);
  // The libraries that a build compiles in are development dependencies.
  const flags = ["--include=dev", "--include=optional", "--ignore-scripts", "--prefer-offline"];
  await execute("npm", ["ci", "--no-audit", ...workspaces, ...flags], { cwd: directory });
  // Version 3 of this library exports TypeScript under the condition "source" too, which Node refuses to load from node_modules.
  for (const path of Object.keys(packages).filter((one) => one.endsWith("/eventsource-parser"))) {
    const file = join(directory, path, "package.json");
    if (existsSync(file))
      await writeFile(file, readFileSync(file, "utf8").replaceAll(/^\s*"source": .*,\n/gm, ""));
  }
}

interface Manifest {
  readonly bin: { readonly baton: string };
  readonly exports: Readonly<Record<string, { readonly source?: string }>>;
}

function manifestOf(root: string, name: string): Manifest {
  const manifest: Manifest = JSON.parse(
    readFileSync(join(root, "packages", name, "package.json"), "utf8"),
  );
  return manifest;
}

/** The source file of a tree's `baton` command. */
export function commandOf(root: string): string {
  const source = manifestOf(root, "server").bin.baton.replace(/dist\/(.*)\.js$/, "src/$1.ts");
  return join(root, "packages/server", source);
}

/** The source files of the public entry points of a tree, by specifier. */
export function entryPointsOf(root: string): ReadonlyMap<string, string> {
  const entries = new Map<string, string>();
  for (const name of ["sdk", "tasks", "server"]) {
    for (const [path, { source }] of Object.entries(manifestOf(root, name).exports)) {
      if (source === undefined || path === "./internal") continue;
      entries.set(`@baton/${name}${path.slice(1)}`, join(root, "packages", name, source));
    }
  }
  return entries;
}
