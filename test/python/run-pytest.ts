/** Runs one tier's part of python/tests, and reports each of pytest's tests as a subtest. */
import assert from "node:assert/strict";
import path from "node:path";
import type { TestContext } from "node:test";

import { runTool } from "../../scripts/gates/run-tool.ts";
import { pythonEnvironment } from "../python-environment.ts";

const ROOT = path.join(import.meta.dirname, "../..");
/** These mostly start, kill and wait for processes, or generate their inputs. */
const SLOW = [
  "embedded",
  ...["fixture", "memory", "network", "tls"].map((name) => `clients/test_${name}.py`),
  "values/test_law.py",
  ...["leases", "neighbours", "processes"].map((name) => `worker/test_${name}.py`),
].map((name) => `python/tests/${name}`);

export async function runPytest(t: TestContext, tier: "ci" | "slow"): Promise<void> {
  const chosen = tier === "slow" ? SLOW : SLOW.map((one) => `--ignore=${one}`);
  const flags = ["-rap", "--tb=short", "-p", "no:cacheprovider", ...chosen];

  const { isOk, output } = await runTool(ROOT, [pythonEnvironment(), "-m", "pytest", ...flags]);

  const results = output.matchAll(/^(PASSED|SKIPPED|FAILED|ERROR) (\S.*)/gm);
  for (const [, outcome, name] of results)
    await t.test(name, { skip: outcome === "SKIPPED" }, () => assert.equal(outcome, "PASSED"));
  assert.ok(isOk, output.replaceAll(/^PASSED .*\n/gm, ""));
}
