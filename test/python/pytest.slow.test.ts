/** Runs python/tests. Django 6 needs a new Python, and the SDK promises an old one. */
import assert from "node:assert/strict";
import path from "node:path";
import { describe, it } from "node:test";

import { runTool } from "../../scripts/gates/run-tool.ts";
import { lacksLastPython, lacksPython, pythonEnvironment } from "../python-environment.ts";

const ROOT = path.join(import.meta.dirname, "../..");
/** One Python is enough for the tests that spend their time starting Node. */
const SELECTED = {
  last: "",
  oldest: "not (test_fixture or either_relay or typescript or test_web_servers or test_dev_)",
};

describe("pytest", { skip: lacksPython(), concurrency: true }, () => {
  for (const version of ["last", "oldest"] as const) {
    const skip = version === "last" && lacksLastPython();

    it(`passes on the ${version} Python`, { skip }, async (t) => {
      const python = pythonEnvironment({ version });
      const flags = ["-rap", "--tb=short", "-p", "no:cacheprovider", "-k", SELECTED[version]];

      const { isOk, output } = await runTool(ROOT, [python, "-m", "pytest", ...flags]);

      assert.ok(isOk, output);
      // So that the report counts them, and shows what was skipped.
      for (const [, outcome, name] of output.matchAll(/^(PASSED|SKIPPED) (.*)/gm))
        await t.test(`${version}: ${name}`, { skip: outcome === "SKIPPED" }, () => undefined);
    });
  }
});
