import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";

import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { changedFiles } from "./changed-files.ts";

const IDENTITY = ["-c", "user.name=test", "-c", "user.email=test@example.invalid"];
const { PATH } = process.env;

/** @param files each is added by a commit of its own */
function aRepository(t: TestContext, ...files: readonly string[]) {
  const root = aDirectory(t);
  const git = (...args: readonly string[]): void => {
    execFileSync("git", [...IDENTITY, ...args], { cwd: root, env: { PATH }, stdio: "pipe" });
  };
  git("init", "--initial-branch=main");
  for (const file of files) {
    writeFileSync(join(root, file), file);
    git("add", file);
    git("commit", "--message", file);
  }
  const changed = async (since = "HEAD") => (await changedFiles(root, since)).toSorted();
  return { root, git, changed };
}

describe("changes since a revision", () => {
  it("include edited and untracked files, and both names of a renamed one", async (t) => {
    const { root, git, changed } = aRepository(t, "edited", "from");
    writeFileSync(join(root, "edited"), "more");
    writeFileSync(join(root, "untracked é"), "");
    git("mv", "from", "to");

    assert.deepEqual(await changed(), ["edited", "from", "to", "untracked é"]);
  });

  it("include the dependencies whose locked version has changed", async (t) => {
    const { root, git, changed } = aRepository(t, "first");
    const lock = (versions: Readonly<Record<string, string>>): void => {
      const entries = Object.entries(versions).map(([name, version]) => [
        `node_modules/${name}`,
        { version },
      ]);
      const packages: unknown = Object.fromEntries(entries);
      writeFileSync(join(root, "package-lock.json"), JSON.stringify({ packages }));
    };
    lock({ same: "1", updated: "1", removed: "1" });
    git("add", "--all");
    git("commit", "--message=lock");
    lock({ same: "1", updated: "2", added: "1" });

    assert.deepEqual(await changed("HEAD"), [
      "node_modules/added",
      "node_modules/removed",
      "node_modules/updated",
      "package-lock.json",
    ]);
  });

  it("start at a given revision, which must exist", async (t) => {
    const { changed } = aRepository(t, "first", "second", "third");

    assert.deepEqual(await changed("HEAD~1"), ["third"]);
    await assert.rejects(changed("missing"), /missing/);
  });
});
