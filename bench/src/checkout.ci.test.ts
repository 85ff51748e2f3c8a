import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, it } from "node:test";

import { checkOut } from "./checkout.ts";

const SERVER = "packages/server/src/cli/baton.ts";
const DAY_MS = 24 * 3_600_000;

let root: string;
/** A clone with its packages, and two commits: `old` and `new`. */
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "baton-checkout-"));
  git("init", "--quiet");
  write(".gitignore", "node_modules/\n.baton/\n");
  write("package-lock.json", lockOf({ "node_modules/left": { version: "1.0.0" } }));
  write("node_modules/.package-lock.json", lockOf({ "node_modules/left": { version: "1.0.0" } }));
  write("node_modules/left/index.js", "");
  mkdirSync(join(root, "node_modules/@baton"));
  symlinkSync("../../packages/server", join(root, "node_modules/@baton/server"));
  write("bench/src/bench.ts", "old benchmark");
  write(SERVER, "old server");
  commit("old");
  write(SERVER, "new server");
  commit("new");
  write("bench/src/bench.ts", "benchmark of the working tree");
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

function write(file: string, text: string): void {
  mkdirSync(dirname(join(root, file)), { recursive: true });
  writeFileSync(join(root, file), text);
}

function lockOf(packages: object): string {
  return JSON.stringify({ packages });
}

function git(...args: readonly string[]): void {
  execFileSync("git", ["-c", "user.name=test", "-c", "user.email=test@localhost", ...args], {
    cwd: root,
  });
}

function commit(tag: string): void {
  git("add", ".");
  git("commit", "--quiet", "--message", tag);
  git("tag", tag);
}

describe("a checkout of another revision", () => {
  it("has the revision's server and the working tree's benchmark", async () => {
    const { directory } = await checkOut(root, "old");

    const read = (file: string): string => readFileSync(join(directory, file), "utf8");
    assert.equal(read(SERVER), "old server");
    assert.equal(read("bench/src/bench.ts"), "benchmark of the working tree");
  });

  it("imports its own Baton packages and shares the others", async () => {
    const { directory } = await checkOut(root, "old");

    const linked = join(directory, "node_modules/@baton/server/src/cli/baton.ts");
    assert.equal(readFileSync(linked, "utf8"), "old server");
    assert.ok(existsSync(join(directory, "node_modules/left/index.js")));
  });

  it("is used again", async () => {
    const first = await checkOut(root, "old");

    assert.deepEqual(await checkOut(root, "old"), first);
  });

  it("is made again after its folder was deleted", async () => {
    const { directory } = await checkOut(root, "old");
    rmSync(directory, { recursive: true });

    await checkOut(root, "old");

    assert.ok(existsSync(join(directory, SERVER)));
  });

  it("is removed when it was not used for a day", async () => {
    const { directory } = await checkOut(root, "old");
    const twoDaysAgo = new Date(Date.now() - 2 * DAY_MS);
    utimesSync(directory, twoDaysAgo, twoDaysAgo);

    await checkOut(root, "new");

    assert.equal(existsSync(directory), false);
  });

  it("is refused when the revision does not exist", async () => {
    await assert.rejects(checkOut(root, "none"), /Cannot find the revision "none"/);
  });

  it("is refused when its code was edited", async () => {
    const { directory } = await checkOut(root, "old");
    writeFileSync(join(directory, SERVER), "edited");

    await assert.rejects(checkOut(root, "old"), /local changes[^]*packages\/server/);
  });

  it("is refused when the revision has no server", async () => {
    git("rm", "--quiet", SERVER);
    commit("without-server");

    await assert.rejects(checkOut(root, "without-server"), /too old/);
  });
});
