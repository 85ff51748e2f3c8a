/** Checkouts of other revisions, cached by commit id below `bench/.baton`, which git and every check ignore. */
import { existsSync } from "node:fs";
import { cp, readdir, rm, stat, utimes } from "node:fs/promises";
import { join } from "node:path";

import { missingDependencies } from "../../scripts/launch/dependencies.mjs";
import { ensureInstalled, LaunchError } from "../../scripts/launch/install.mjs";
import { git } from "../../scripts/revisions.ts";
import { linkPackages, unlinkPackages } from "../../scripts/working-copy.ts";

const BENCH = "bench/src";
const SERVER = "packages/server/src/cli/baton.ts";
/** A checkout may belong to another run, which takes hours at most. */
const UNUSED_MS_MAX = 24 * 3_600_000;

export interface Checkout {
  readonly directory: string;
  /** Such as "3ad186d". */
  readonly shortId: string;
}

/**
 * Checks out a revision with its packages and with this tree's `bench/src`. Removes checkouts unused for a day.
 *
 * @param root the clone
 * @param revision anything that git resolves to a commit
 * @throws LaunchError the revision does not exist, is too old, or its checkout was edited
 */
export async function checkOut(root: string, revision: string): Promise<Checkout> {
  const id = await git(root, "rev-parse", "--verify", `${revision}^{commit}`).catch(() => {
    throw new LaunchError(`Cannot find the revision "${revision}" in ${root}.`);
  });
  const shortId = id.slice(0, 7);
  const cache = join(root, "bench/.baton/revisions");
  const directory = join(cache, id);
  if (!existsSync(directory)) {
    // Forced twice: git still lists a worktree whose folder was deleted.
    await git(root, "worktree", "add", "--detach", "--force", "--force", directory, id);
  }
  // Installed packages can be links, which `node_modules/` in .gitignore does not match.
  const own = [`:!${BENCH}`, ":!*node_modules"];
  const changes = await git(directory, "status", "--porcelain", "--", ".", ...own);
  if (changes !== "") {
    throw new LaunchError(
      `Cannot measure ${shortId}: its checkout has local changes. Delete ${directory} and start again.\n${changes}`,
    );
  }
  if (!existsSync(join(directory, SERVER))) {
    throw new LaunchError(`Cannot measure ${shortId}: it is too old, it has no ${SERVER}.`);
  }
  await rm(join(directory, BENCH), { recursive: true, force: true });
  await cp(join(root, BENCH), join(directory, BENCH), { recursive: true });
  await installPackages(root, directory);
  await utimes(directory, new Date(), new Date());
  await removeUnused(root, cache);
  return { directory, shortId };
}

/** Links this tree's packages; npm installs the revision's own when its lock file asks for others. */
async function installPackages(root: string, directory: string): Promise<void> {
  if (missingDependencies(directory).length === 0) return;
  unlinkPackages(directory);
  linkPackages(root, directory);
  await ensureInstalled(directory);
}

async function removeUnused(root: string, cache: string): Promise<void> {
  for (const name of await readdir(cache)) {
    const directory = join(cache, name);
    const { mtimeMs } = await stat(directory);
    if (Date.now() - mtimeMs < UNUSED_MS_MAX) continue;
    await git(root, "worktree", "remove", "--force", "--force", directory);
  }
}
