import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";

import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { changedFiles } from "./changed-files.ts";

const IDENTITY = ["-c", "user.name=test", "-c", "user.email=test@example.invalid"];
const { PATH } = process.env;

const dateOf = (hour: number): string => `${1_700_000_000 + hour * 3_600} +0000`;

/** Ten commits in one hour, each with a file such as `new-3`. */
const tenAt = (hour: number, name: string): Record<string, number> =>
  Object.fromEntries(Array.from({ length: 10 }, (_, index) => [`${name}-${index}`, hour]));

/** @param hours the commits, oldest first: the file that each adds, and when */
function aRepository(t: TestContext, hours: Readonly<Record<string, number>>) {
  const root = aDirectory(t);
  const git = (hour: number, ...args: readonly string[]): void => {
    const env = { PATH, GIT_COMMITTER_DATE: dateOf(hour) };
    execFileSync("git", [...IDENTITY, ...args], { cwd: root, env, stdio: "pipe" });
  };
  const commit = (more: Readonly<Record<string, number>>): void => {
    // One shell for all: starting a process from this large one is slow.
    const script = Object.entries(more).map(
      ([file, hour]) =>
        `echo ${file} >${file} && git add ${file} && GIT_COMMITTER_DATE='${dateOf(hour)}' git ${IDENTITY.join(" ")} commit -m ${file}`,
    );
    execFileSync("sh", ["-c", script.join(" && ")], { cwd: root, env: { PATH }, stdio: "pipe" });
  };
  git(0, "init", "--initial-branch=main");
  commit(hours);
  /** Without the files of {@link tenAt}. */
  const changed = async (since?: string): Promise<readonly string[]> => {
    const changes = await changedFiles(root, since);
    assert.equal(changes.kind, "known");
    return changes.files.filter((file) => !/-\d$/.test(file)).toSorted();
  };
  return { root, git, commit, changed };
}

describe("recent changes", () => {
  it("reach back four hours from the tenth newest commit", async (t) => {
    const { changed } = aRepository(t, { first: 0, old: 5, recent: 6, ...tenAt(10, "new") });

    assert.deepEqual(await changed(), ["recent"]);
  });

  it("still include a submission after a fix that comes days later", async (t) => {
    const { changed } = aRepository(t, { old: 0, start: 7, ...tenAt(10, "new"), fix: 100 });

    assert.deepEqual(await changed(), ["fix", "start"]);
  });

  it("are not cut short by a commit with a wrong date", async (t) => {
    const { changed } = aRepository(t, { old: 1, start: 9, wrong: 0, ...tenAt(10, "new") });

    assert.deepEqual(await changed(), ["start", "wrong"]);
  });

  it("include an old branch that was merged lately", async (t) => {
    const { git, commit, changed } = aRepository(t, { first: 0 });
    git(0, "switch", "--create", "side");
    commit({ branched: 1 });
    git(0, "switch", "main");
    commit({ old: 2, ...tenAt(10, "new") });
    git(10, "merge", "--no-edit", "side");

    assert.deepEqual(await changed(), ["branched"]);
  });

  it("include edited and untracked files, and both names of a renamed one", async (t) => {
    const { root, git, changed } = aRepository(t, { edited: 0, from: 0, ...tenAt(10, "new") });
    writeFileSync(join(root, "edited"), "more");
    writeFileSync(join(root, "untracked é"), "");
    git(10, "mv", "from", "to");

    assert.deepEqual(await changed(), ["edited", "from", "to", "untracked é"]);
  });

  it("include the dependencies whose locked version has changed", async (t) => {
    const { root, git, changed } = aRepository(t, { first: 0 });
    const lock = (versions: Readonly<Record<string, string>>): void => {
      const entries = Object.entries(versions).map(([name, version]) => [
        `node_modules/${name}`,
        { version },
      ]);
      const packages: unknown = Object.fromEntries(entries);
      writeFileSync(join(root, "package-lock.json"), JSON.stringify({ packages }));
    };
    lock({ same: "1", updated: "1", removed: "1" });
    git(0, "add", "--all");
    git(0, "commit", "--message=lock");
    lock({ same: "1", updated: "2", added: "1" });

    assert.deepEqual(await changed("HEAD"), [
      "node_modules/added",
      "node_modules/removed",
      "node_modules/updated",
      "package-lock.json",
    ]);
  });

  it("are those that the upstream lacks, once the clone has any", async (t) => {
    const { root, git, commit, changed } = aRepository(t, {
      old: 0,
      pushed: 9,
      ...tenAt(10, "new"),
    });
    git(10, "branch", "upstream");
    git(10, "branch", "--set-upstream-to=upstream");
    writeFileSync(join(root, "untracked"), "");
    assert.deepEqual(await changed(), ["pushed", "untracked"]);

    writeFileSync(join(root, "old"), "edited");
    assert.deepEqual(await changed(), ["old", "untracked"]);

    git(10, "restore", "old");
    commit({ local: 11 });
    assert.deepEqual(await changed(), ["local", "untracked"]);
  });

  it("start at a given revision, which must exist", async (t) => {
    const { changed } = aRepository(t, { first: 0, second: 0, third: 0 });

    assert.deepEqual(await changed("HEAD~1"), ["third"]);
    await assert.rejects(changed("missing"), /missing/);
  });

  it("are unknown in a young repository, a shallow clone, a subfolder and outside git", async (t) => {
    const young = aRepository(t, { first: 0, second: 1 });
    const shallow = join(aDirectory(t), "clone");
    young.git(0, "clone", "--depth=1", pathToFileURL(young.root).href, shallow);
    const inner = join(young.root, "inner");
    mkdirSync(inner);

    const answers = await Promise.all(
      [young.root, shallow, inner, aDirectory(t)].map((root) => changedFiles(root)),
    );

    assert.deepEqual(answers, [
      { kind: "unknown", reason: "all commits are recent" },
      { kind: "unknown", reason: "the clone is shallow" },
      { kind: "unknown", reason: "this is not a git clone" },
      { kind: "unknown", reason: "this is not a git clone" },
    ]);
  });
});
