/** The code version distinguishes a deployment from a restart. An error in a function pauses its run only if the version has changed. */
import { createHash, randomUUID } from "node:crypto";
import {
  existsSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
  type Dirent,
} from "node:fs";
import path from "node:path";

import { refuse } from "../base/errors.ts";
import { environmentVariable } from "../base/runtime.ts";
import { shown } from "../base/shown.ts";
import { messageOf, ownCodeOf } from "../worker/job-error.ts";

/** Source files and lock files. The lock files represent the dependencies, because node_modules is not read. */
const SOURCE = /\.[cm]?[jt]sx?$|^(package-lock\.json|pnpm-lock\.yaml|(yarn|bun|deno)\.lock)$/;
/** Hidden folders are assumed to be caches, except `.next`, which has the build output of Next.js. */
const SKIPPED_FOLDER = /^node_modules$|^\.(?!next$)/;
/** The sources are read while a worker starts. These two limits keep that to about a second. */
const ENTRIES_MAX = 30_000;
const BYTES_MAX = 128 * 1024 * 1024;
const VERSION = /^\P{C}{1,128}$/u;

/** The digest of each project folder. It is computed once, because this process does not run files that change later. */
const digests = new Map<string, string>();

/**
 * @param given the `codeVersion` option
 * @param warn is called if the sources cannot be read
 * @returns a lookup of a function's version. A derived version also hashes the function's own source, because one process can have several
 * functions of the same name
 * @throws BatonError invalid_argument
 */
export function codeVersions(
  given: unknown,
  warn: (message: string) => void,
): (run: object) => string {
  const version = declaredVersion(given);
  if (version !== undefined) return () => version;
  const sources = sourceDigest(entryFiles, warn);
  const versions = new WeakMap<object, string>();
  return (run) => {
    const own = versions.get(run) ?? digestOf([sources, Function.prototype.toString.call(run)]);
    versions.set(run, own);
    return own;
  };
}

/** The version of the whole project. Without durable functions, only a declared version counts, which saves reading the sources. */
export function projectVersion(given: unknown, hasFunctions: boolean): string {
  // If the sources cannot be read, `codeVersions` has already warned about it.
  if (hasFunctions) return declaredVersion(given) ?? sourceDigest(entryFiles, () => undefined);
  const version = given ?? environmentVariable("BATON_CODE_VERSION");
  return typeof version === "string" && VERSION.test(version) ? version : "";
}

function declaredVersion(given: unknown): string | undefined {
  const version = given ?? (environmentVariable("BATON_CODE_VERSION") || undefined);
  if (version === undefined || (typeof version === "string" && VERSION.test(version)))
    return version;
  return refuse(`codeVersion must be 1 to 128 printable characters, got ${shown(version)}`);
}

/** The files from which the application starts. A launcher such as `baton worker` replaces them. */
export const entryFiles: string[] = process.argv.slice(1, 2);

/** Hashes the projects that contain these files. If a project cannot be read, its digest is random, and so unique to this process. */
function sourceDigest(files: readonly string[], warn: (message: string) => void): string {
  // An executable of `bun build --compile` has its bundle in a virtual folder.
  const bundle = files.find((file) => file.startsWith("/$bunfs/"));
  if (bundle !== undefined) return digestOf([readFileSync(bundle)]);
  const own = files.filter((file) => existsSync(file)).map((file) => realpathSync(file));
  const starts = own.filter((file) => !file.split(path.sep).includes("node_modules"));
  const folders = starts.length > 0 ? starts.map((file) => path.dirname(file)) : [process.cwd()];
  const parts = [...new Set(folders.map(projectOf))].map((root) => {
    try {
      if (!digests.has(root)) digests.set(root, digestOf(sourcesIn(root)));
    } catch (error) {
      digests.set(root, randomUUID());
      warn(
        `Cannot derive the code version from ${root}: ${messageOf(error)}. Every restart counts as a deployment. Set codeVersion or BATON_CODE_VERSION.`,
      );
    }
    return digests.get(root) ?? "";
  });
  return digestOf(parts.toSorted());
}

/** The nearest folder with a package.json; without any, the folder itself. */
function projectOf(folder: string): string {
  for (let one = folder; ; one = path.dirname(one)) {
    if (existsSync(path.join(one, "package.json"))) return one;
    if (one === path.dirname(one)) return folder;
  }
}

/** Yields the relative path and the content of each source file, in an order that is the same on every machine. */
function* sourcesIn(root: string): Generator<string | Buffer> {
  const folders = ["."];
  let [entryCount, bytes] = [0, 0];
  for (const folder of folders) {
    const entries = entriesOf(path.join(root, folder));
    entryCount += entries.length;
    if (entryCount > ENTRIES_MAX) throw new Error(`it has more than ${ENTRIES_MAX} files`);
    for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
      const name = `${folder}/${entry.name}`;
      if (entry.isDirectory() && !SKIPPED_FOLDER.test(entry.name)) folders.push(name);
      if (!SOURCE.test(entry.name)) continue;
      const stats = statSync(path.join(root, name), { throwIfNoEntry: false });
      if (stats?.isFile() !== true) continue;
      bytes += stats.size;
      if (bytes > BYTES_MAX) throw new Error(`its sources have more than ${BYTES_MAX} bytes`);
      yield* [name, readFileSync(path.join(root, name))];
    }
  }
}

/** Lists a folder. An unreadable folder, such as a database's data directory, counts as empty: this process cannot load code from it. */
function entriesOf(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch (error) {
    if (ownCodeOf(error) === "EACCES" || ownCodeOf(error) === "ENOENT") return [];
    throw error;
  }
}

function digestOf(parts: Iterable<string | Buffer>): string {
  const hash = createHash("sha256");
  for (const part of parts) hash.update(part).update("\0");
  return hash.digest("hex").slice(0, 16);
}
