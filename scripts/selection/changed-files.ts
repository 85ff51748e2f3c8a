/** The files that have changed since a revision. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

import { git } from "../revisions.ts";

const LOCK_FILE = "package-lock.json";

/**
 * Compares the working tree, untracked files included, with the commit at which HEAD has branched off from a revision.
 *
 * @returns paths relative to the root; for a dependency that was added, removed or updated, its folder, such as `node_modules/pg`
 * @throws LaunchError if the revision is unknown or shares no history with HEAD
 */
export async function changedFiles(root: string, since: string): Promise<readonly string[]> {
  const base = await git(root, "merge-base", since, "HEAD");
  const lists = [
    await git(root, "diff", "--name-only", "--no-renames", "-z", base, "--"),
    await git(root, "ls-files", "--others", "--exclude-standard", "-z"),
  ];
  const files = lists.flatMap((list) => list.split("\0")).filter((file) => file !== "");
  const packages = files.includes(LOCK_FILE) ? await changedPackages(root, base) : [];
  return [...files, ...packages];
}

async function changedPackages(root: string, base: string): Promise<readonly string[]> {
  const hadLock = (await git(root, "ls-tree", base, LOCK_FILE)) !== "";
  const before = versionsOf(hadLock ? await git(root, "show", `${base}:${LOCK_FILE}`) : "{}");
  const after = versionsOf(readFileSync(join(root, LOCK_FILE), "utf8"));
  return [...new Set([...before.keys(), ...after.keys()])].filter(
    (path) => path.includes("node_modules/") && before.get(path) !== after.get(path),
  );
}

function versionsOf(lock: string): ReadonlyMap<string, string | undefined> {
  const { packages = {} }: { readonly packages?: Record<string, { readonly version?: string }> } =
    JSON.parse(lock);
  return new Map(Object.entries(packages).map(([path, { version }]) => [path, version]));
}
