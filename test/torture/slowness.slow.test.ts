/** Baton's own slowness never costs a healthy worker its job. Each test runs `baton torture` with one kind of fault. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { haproxyProgram } from "../../packages/server/src/torture/herd/haproxy.ts";
import { runCli } from "../../packages/server/test/cli.ts";
import { TORTURE_SEED } from "../../packages/server/test/seed.ts";

const FAULTS = [
  "stall the database for 8 s",
  "stall the database for 30 s",
  "slow the database to 2 s for each statement",
  "stop a server at 700 ms for each statement",
  "move a herd of workers at 50 ms for each statement",
  "flood a server with bulks",
  "stop a server behind HAProxy",
  "freeze a server behind HAProxy",
];

for (const fault of FAULTS) {
  const skip =
    fault.includes("HAProxy") && haproxyProgram() === undefined && "haproxy is not installed";

  it(`no job runs again when the torture does this: ${fault}`, { skip }, async (t) => {
    // The first fault begins within 3 s, and no second one fits.
    const { exitCode, stdout, stderr } = await runCli(t, [
      "torture",
      `--only=${fault}`,
      "--overlap=1",
      "--duration=10s",
      "--rate=10",
      `--seed=${TORTURE_SEED}`,
    ]);

    t.diagnostic(stdout);
    assert.equal(exitCode, 0, `${stderr}${stdout}`);
    assert.match(stdout, new RegExp(`${fault} +\\| 0 `));
  });
}
