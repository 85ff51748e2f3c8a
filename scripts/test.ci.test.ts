/** Plants test files in a copy of the clone: a runner that misses a failure guards nothing. */
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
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
});
after(() => rmSync(clone, { recursive: true, force: true }));

function npmTest(...args: readonly string[]): Promise<ToolResult> {
  const env = ["env", "-u", "NODE_TEST_CONTEXT", "BATON_TEST_COMPLETE=true"] as const;
  return runTool(clone, [...env, "node", "--conditions=source", "scripts/test.ts", ...args]);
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

it("adds each slow file to the CI tier in exactly one of the shards", async () => {
  const list = async (...args: readonly string[]) =>
    (await npmTest("--list", ...args)).output.trim().split("\n");
  const [ci, slow] = [await list("--ci"), await list("--slow")];

  const runs = [await list("--ci", "--slow-shard=1/2"), await list("--ci", "--slow-shard=2/2")];

  assert.deepEqual(runs.flat().toSorted(), [...ci, ...ci, ...slow].toSorted());
  assert.deepEqual(
    runs[0]?.filter((line) => !ci.includes(line)),
    await list("--slow", "--shard=1/2"),
  );
});
