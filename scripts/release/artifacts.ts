/** The folder of a release. Two builds of an image never have the same bytes, so a repeated release publishes the files of the first. */
import { hash } from "node:crypto";
import { existsSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export interface Release {
  readonly version: string;
  readonly commit: string;
  /** Of each artifact, by the name of its file. */
  readonly sha256: Readonly<Record<string, string>>;
}

/** Below `@baton`. None depends on a later one. */
export const NPM_PACKAGES = ["sdk", "tasks", "server", "torture", "server-light"];
export const IMAGE_FILE = "image.tar";
/** Written last, so a build that failed or was interrupted has none. */
const SEAL = "release.json";

export function tarballName(name: string, version: string): string {
  return `baton-${name}-${version}.tgz`;
}

/** Records that the files are complete and tested. */
export function sealRelease(folder: string, facts: Omit<Release, "sha256">): Release {
  const files = globSync("*.{tgz,whl,tar}", { cwd: folder }).sort();
  const sha256 = Object.fromEntries(files.map((file) => [file, digestOf(folder, file)]));
  writeFileSync(join(folder, SEAL), JSON.stringify({ ...facts, sha256 }, null, 2));
  return { ...facts, sha256 };
}

/** @returns undefined unless it was sealed for this commit @throws Error when a file has changed since */
export function readRelease(folder: string, commit: string): Release | undefined {
  if (!existsSync(join(folder, SEAL))) return undefined;
  const release: Release = JSON.parse(readFileSync(join(folder, SEAL), "utf8"));
  if (release.commit !== commit) return undefined;
  for (const [file, digest] of Object.entries(release.sha256)) {
    if (digestOf(folder, file) !== digest)
      throw new Error(`${file} has changed since it was tested. Restore it, or delete ${folder}.`);
  }
  return release;
}

function digestOf(folder: string, file: string): string {
  return hash("sha256", readFileSync(join(folder, file)));
}
