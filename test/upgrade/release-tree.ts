/** The runnable tree of a release. It is extracted once for all processes of a test run, which also share its compiled code. */
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { chmod, cp } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";

import { extractTree, installRuntime, type ReleaseCommit } from "../../scripts/revisions.ts";
import { until } from "../until.ts";

/** The working tree. */
export const TODAY = path.resolve(import.meta.dirname, "../..");
/** Where a tree has the programs of this folder. */
export const PROGRAMS = "test/upgrade";
/** A release whose packages differ from today's installs its own. */
const BUILD_MS_MAX = 20 * 60_000;

let ownFolder: string | undefined;

export function releaseTree(commit: ReleaseCommit): Promise<string> {
  const tree = path.join(process.env["BATON_TEST_RUN_FOLDER"] ?? (ownFolder ??= aFolder()), commit);
  const built = path.join(tree, "built");
  return until(`release ${commit} to be built`, BUILD_MS_MAX, async () => {
    // Making the folder takes the lock.
    if (mkdirSync(tree, { recursive: true }) !== undefined) {
      await build(commit, tree);
      writeFileSync(built, "");
    }
    return existsSync(built) ? tree : undefined;
  });
}

async function build(commit: ReleaseCommit, tree: string): Promise<void> {
  try {
    // As root, PostgreSQL's account must be able to pass.
    await Promise.all([chmod(path.dirname(tree), 0o711), chmod(tree, 0o711)]);
    await extractTree(TODAY, commit, tree);
    await installRuntime(TODAY, tree);
    // There, `@baton/sdk` is that of the release.
    await cp(import.meta.dirname, path.join(tree, PROGRAMS), { recursive: true });
  } catch (error) {
    rmSync(tree, { recursive: true, force: true });
    throw error;
  }
}

/** For a file that is run without the runner. */
function aFolder(): string {
  const folder = mkdtempSync(path.join(tmpdir(), "baton-releases-"));
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  return folder;
}
