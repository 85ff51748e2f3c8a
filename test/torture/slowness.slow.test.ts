/** Baton's own slowness, and the work of its operators, never cost a healthy worker its job. Each test runs `baton torture` with one kind of fault. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { runCli } from "../../packages/server/test/cli.ts";
import { TORTURE_SEED } from "../../packages/server/test/seed.ts";
import { BUSY_FAULTS, lacksProgramFor, ONCE } from "./worker-program-tests.ts";

const FAULTS = [
  "stall the database for 8 s",
  "stall the database for 30 s",
  "slow the database to 2 s for each statement",
  "stop a server at 700 ms for each statement",
  "move a herd of workers at 50 ms for each statement",
  "flood a server with bulks",
  "stop a server behind HAProxy",
  "freeze a server behind HAProxy",
  ...BUSY_FAULTS,
];

for (const fault of FAULTS) {
  const skip = lacksProgramFor(fault);
  // The job of the killed worker must run again.
  const repeatCount = fault.startsWith("kill busy workers") ? 1 : 0;

  it(`no healthy worker loses a job when the torture does this: ${fault}`, { skip }, async (t) => {
    const { exitCode, stdout, stderr } = await runCli(t, [
      "torture",
      `--only=${fault}`,
      ...ONCE,
      `--seed=${TORTURE_SEED}`,
    ]);

    t.diagnostic(stdout);
    assert.equal(exitCode, 0, `${stderr}${stdout}`);
    assert.match(stdout, new RegExp(`${fault} +\\| ${repeatCount} `));
  });
}
