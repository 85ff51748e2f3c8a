/** Runs python/tests. Django 6 needs a new Python, and the SDK promises an old one. */
import assert from "node:assert/strict";
import path from "node:path";
import type { TestContext } from "node:test";

import { runTool } from "../../scripts/gates/run-tool.ts";
import { pythonEnvironment, type PythonWanted } from "../python-environment.ts";

const ROOT = path.join(import.meta.dirname, "../..");

/** Reports each of pytest's tests as a subtest. @param selected an expression of `pytest -k` */
export async function runPytest(
  t: TestContext,
  version: NonNullable<PythonWanted["version"]>,
  selected = "",
): Promise<void> {
  const python = pythonEnvironment({ version });
  const flags = ["-rap", "--tb=short", "-p", "no:cacheprovider", "-k", selected];

  const { isOk, output } = await runTool(ROOT, [python, "-m", "pytest", ...flags]);

  const results = output.matchAll(/^(PASSED|SKIPPED|FAILED|ERROR) (\S.*)/gm);
  for (const [, outcome, name] of results)
    await t.test(name, { skip: outcome === "SKIPPED" }, () => assert.equal(outcome, "PASSED"));
  assert.ok(isOk, output.replaceAll(/^PASSED .*\n/gm, ""));
}
