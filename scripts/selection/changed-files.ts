/** The files that have changed lately. CI is not told what was submitted, so "lately" is read from the history alone. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

import { git } from "../revisions.ts";

/** A few late commits, such as the fix after a red run, must not hide the work before them. */
const COMMITS_MIN = 10;
/** Longer than the work on one submission. */
const WINDOW_SECONDS = 4 * 60 * 60;
const LOCK_FILE = "package-lock.json";

export type Changes =
  | {
      readonly kind: "known";
      readonly base: string;
      readonly head: string;
      /** Relative to the root. A dependency that was added, removed or updated is here as its folder, such as `node_modules/pg`. */
      readonly files: readonly string[];
    }
  | { readonly kind: "unknown"; readonly reason: string };

/**
 * Compares the working tree, untracked files included, with a base. By default that is the upstream branch, if the clone has work that
 * the upstream lacks. Otherwise, as in CI, it is the last commit that is more than four hours older than each of the ten newest. The
 * current time plays no part, so a commit always gets the same answer.
 *
 * @param since a revision; the base is then where HEAD has branched off from it
 * @throws LaunchError if `since` is unknown or shares no history with HEAD
 */
export async function changedFiles(root: string, since?: string): Promise<Changes> {
  // The prefix is empty at the top of a clone, and not in a copy inside another repository.
  const place = await git(root, "rev-parse", "--is-shallow-repository", "--show-prefix").catch(
    () => undefined,
  );
  if (place === "true") return { kind: "unknown", reason: "the clone is shallow" };
  if (place !== "false") return { kind: "unknown", reason: "this is not a git clone" };
  const head = await git(root, "rev-parse", "HEAD");
  const base =
    since === undefined
      ? ((await upstreamBase(root, head)) ?? (await recentBase(root)))
      : await git(root, "merge-base", since, "HEAD");
  if (base === undefined) return { kind: "unknown", reason: "all commits are recent" };
  const lists = [
    await git(root, "diff", "--name-only", "--no-renames", "-z", base, "--"),
    await git(root, "ls-files", "--others", "--exclude-standard", "-z"),
  ];
  const files = lists.flatMap((list) => list.split("\0")).filter((file) => file !== "");
  const packages = files.includes(LOCK_FILE) ? await changedPackages(root, base) : [];
  return { kind: "known", base, head, files: [...files, ...packages] };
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

async function upstreamBase(root: string, head: string): Promise<string | undefined> {
  const base = await git(root, "merge-base", "@{upstream}", "HEAD").catch(() => undefined);
  // Without untracked files: one that a tool has left in CI must not hide the submitted commits.
  const isEdited = (await git(root, "status", "--porcelain", "--untracked-files=no")) !== "";
  return base !== head || isEdited ? base : undefined;
}

async function recentBase(root: string): Promise<string | undefined> {
  // First parents only: a merged branch is as recent as its merge.
  const log = await git(root, "log", "--first-parent", "--format=%H %ct");
  const commits = log.split("\n").map((line) => {
    const [hash = "", seconds] = line.split(" ");
    return { hash, seconds: Number(seconds) };
  });
  const newest = commits.slice(0, COMMITS_MIN).map(({ seconds }) => seconds);
  const startSeconds = Math.min(...newest) - WINDOW_SECONDS;
  // From the old end, so that one commit with a wrong date does not cut the window short.
  return commits[commits.findLastIndex(({ seconds }) => seconds >= startSeconds) + 1]?.hash;
}
