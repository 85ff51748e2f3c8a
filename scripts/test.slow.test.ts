/** Plants test files in a copy of the clone: a runner that misses a failure guards nothing. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { after, before, describe, it } from "node:test";

import { runTool, type ToolResult } from "./gates/run-tool.ts";
import { copyWorkingTree } from "./working-copy.ts";

const IMPORTS = 'import { beforeEach, describe, it } from "node:test";\n';
/** Each slow file has a process of its own. */
const FAULTS: Readonly<Record<string, readonly [text: string, says: RegExp]>> = {
  "throws.slow": [
    'it("pays", () => { throw new Error("boom"); });',
    /pays\n.*boom.*\n.*Repeat: BATON_TEST_SEED=\d+ .*npm test -- test\/zz-bad-throws/,
  ],
  "exits.slow": [
    'it("a", () => {}); it("quits", () => new Promise(() => setTimeout(process.exit, 200, 0)));',
    /did not run to its end\n.*quits/,
  ],
  "uncaught.slow": [
    'it("leaks", async () => { await 1; await new Promise(() => setTimeout(() => { throw new Error("stray"); })); });',
    /leaks\n.*stray/,
  ],
  "late.slow": [
    'it("leaks", async () => { await 1; setTimeout(() => Promise.reject(new Error("stray")), 50); });',
    /.*\n?.*leaks[^]*stray/,
  ],
  "unloadable.slow": ['import "./missing.ts";', /failed outside its tests\n.*missing\.ts/],
  "half-loaded.slow": [
    'it("a", () => {}); throw new Error("boom");',
    /failed outside its tests\n.*boom/,
  ],
  "exit-code.slow": ['it("a", () => { process.exitCode = 3; });', /failed outside its tests/],
  "skips.slow": ['describe("a", { skip: "needs b" }, () => {});', /a \(needs b\).*must not skip/],
  "empty.ci": ["", /no test ran/],
  shared: [
    'it("pays", () => { throw new Error("boom"); });',
    /pays\n.*\n.*\n.*npm test -- fast:other/,
  ],
};
const GOOD = {
  hooks:
    'beforeEach(() => { globalThis.count = (globalThis.count ?? 0) + 1; }); it("first", () => {});',
  neighbour:
    'await 1; it("has no hooks of others", () => { if (globalThis.count > 1) throw new Error("hook"); });',
};

let clone: string;
before(() => {
  clone = copyWorkingTree(dirname(import.meta.dirname));
  const plant = (name: string, text: string) =>
    writeFileSync(join(clone, `test/zz-${name}.test.ts`), IMPORTS + text);
  for (const [name, [text]] of Object.entries(FAULTS)) plant(`bad-${name}`, text);
  for (const [name, text] of Object.entries(GOOD)) plant(`good-${name}`, text);
  const hangs = 'it("hangs", () => new Promise(() => setInterval(() => {}, 1_000)));';
  writeFileSync(join(clone, "test/yy-hangs.slow.test.ts"), IMPORTS + hangs);
});
after(() => rmSync(clone, { recursive: true, force: true }));

const ENV = ["env", "-u", "NODE_TEST_CONTEXT", "BATON_TEST_COMPLETE=true"] as const;
const RUNNER = [...ENV, "node", "--conditions=source", "scripts/test.ts"] as const;

function npmTest(...args: readonly string[]): Promise<ToolResult> {
  return runTool(clone, [...RUNNER, ...args]);
}

describe("a run with faults", () => {
  let result: ToolResult;
  before(async () => {
    result = await npmTest("zz-");
  });

  it("fails", () => assert.equal(result.isOk, false));
  for (const [name, [, says]] of Object.entries(FAULTS)) {
    it(`names the fault of ${name}`, () => {
      const [, failed = ""] = result.output.split("\nFailed:\n");

      assert.match(failed, new RegExp(`zz-bad-${name}.test.ts: ${says.source}`));
    });
  }
  it("keeps a file's hooks from its neighbours", () => {
    assert.doesNotMatch(result.output, /zz-good.*: /);
  });
});

it("matches --name with the names of tests, not of files", async () => {
  const { isOk, output } = await npmTest("zz-good", "--name=hooks");

  assert.match(output, /^1 passed, 0 failed/m);
  assert.ok(isOk);
});

it("fails for a path that matches no file", async () => {
  assert.deepEqual(await npmTest("zz-good", "zz-none"), {
    isOk: false,
    output: "No test file matches zz-none.\n",
  });
});

it("has each slow file in exactly one of the shards", async () => {
  const list = async (...args: readonly string[]) =>
    (await npmTest("--list", "--slow", ...args)).output.trim().split("\n");

  const shards = [await list("--shard=1/2"), await list("--shard=2/2")];

  assert.deepEqual(shards.flat().toSorted(), (await list()).toSorted());
});

describe("a run that is stopped early", () => {
  const run = (...args: readonly string[]) =>
    spawnSync(RUNNER[0], [...RUNNER.slice(1), ...args], { cwd: clone, encoding: "utf8" });

  it("names what it has not finished in its time", () => {
    const { status, stdout } = run("yy-hangs", "--seconds-max=1");

    assert.match(stdout, /^Unfinished:\n {2}test\/yy-hangs.slow.test.ts$/m);
    assert.equal(status, 124);
  });

  it("fails if a test has failed until then", async () => {
    const runner = spawn(RUNNER[0], [...RUNNER.slice(1), "yy-hangs", "zz-bad-throws"], {
      cwd: clone,
    });
    const exit = once(runner, "exit");
    const lines: string[] = [];

    for await (const line of createInterface(runner.stdout)) {
      lines.push(line);
      if (/^✖ .*\([\d.]+ s\)$/.test(line)) runner.kill("SIGTERM");
    }

    assert.match(lines.join("\n"), /^Failed:\n.*zz-bad-throws[^]*^Unfinished:\n.*yy-hangs.*$/m);
    assert.deepEqual(await exit, [1, null]);
  });
});
