/** Tells a deployment from a restart. A run pauses for an error of its code only if that code has another version. */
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

/** Lock files stand for the dependencies. */
const SOURCE = /\.[cm]?[jt]sx?$|^(package-lock\.json|pnpm-lock\.yaml|(yarn|bun|deno)\.lock)$/;
/** Hidden folders are caches, except the build of Next.js. */
const SKIPPED_FOLDER = /^node_modules$|^\.(?!next$)/;
/** They are read while a worker starts: about a second at most. */
const ENTRIES_MAX = 30_000;
const BYTES_MAX = 128 * 1024 * 1024;
const VERSION = /^\P{C}{1,128}$/u;

/** By folder. Files that change later are not the code of this process. */
const digests = new Map<string, string>();

/**
 * @param given the setting
 * @param warn is called if the sources cannot be read
 * @returns gives the version of a function. A digest also has its text, since one process can have several of one name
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

/** Of all the code. Without functions it is only what was declared, which saves reading the sources. */
export function projectVersion(given: unknown, hasFunctions: boolean): string {
  // `codeVersions` has warned.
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

/** Of the projects that have these files. If they cannot be read, it is that of this process alone. */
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

/** Relative paths and contents, in an order that is the same on every machine. */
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

/** A folder that this process may not read, such as that of a database, has none of its code. */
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
