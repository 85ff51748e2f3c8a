/** Runs python/tests, and reports each of pytest's tests as a subtest. */
import assert from "node:assert/strict";
import path from "node:path";
import { it } from "node:test";

import { runTool } from "../../scripts/gates/run-tool.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";

const ROOT = path.join(import.meta.dirname, "../..");

it("passes pytest", { skip: lacksPython() }, async (t) => {
  const flags = ["-rap", "--tb=short", "-p", "no:cacheprovider"];

  const { isOk, output } = await runTool(ROOT, [pythonEnvironment(), "-m", "pytest", ...flags]);

  const results = output.matchAll(/^(PASSED|SKIPPED|FAILED|ERROR) (\S.*)/gm);
  for (const [, outcome, name] of results)
    await t.test(name, { skip: outcome === "SKIPPED" }, () => assert.equal(outcome, "PASSED"));
  assert.ok(isOk, output.replaceAll(/^PASSED .*\n/gm, ""));
});
