import assert from "node:assert/strict";
import { it } from "node:test";

import { LoopTally, STALLED_MS } from "../../src/base/loop-tally.ts";
import { sql } from "../../src/db/sql.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";

it("a loop lags while its passes fail or hang, until one succeeds", async () => {
  let nowMs = 0;
  const tally = new LoopTally(() => nowMs);
  let next = Promise.withResolvers<void>();
  const pass = tally.measured("loop", () => next.promise, 1_000);
  const state = () => tally.figures().map(({ lagMs, error }) => [lagMs, error]);

  const failing = pass();
  nowMs = 5_000;
  assert.deepEqual(state(), [[4_000, undefined]]);
  next.reject(new Error("no"));
  await assert.rejects(failing);
  assert.deepEqual(state(), [[4_000, "no"]]);
  next = Promise.withResolvers();
  next.resolve();
  await pass();
  assert.deepEqual([state(), tally.isAnyStalled], [[[0, undefined]], false]);
  tally.lags("loop", STALLED_MS + 1);
  assert.ok(tally.isAnyStalled);
});

it("any server tells of the stalled loops of all", async (t) => {
  const cleanup = testCleanup(t);
  const db = await aDatabase(cleanup);
  const [one, two] = [
    await anEngine(db, cleanup, { name: "one" }),
    await anEngine(db, cleanup, { name: "two" }),
  ];
  const stalled = async () =>
    (await one.operations.loopList()).filter(({ isStalled }) => isStalled);
  await until(async () => (await one.operations.loopList()).some(({ server }) => server === "two"));
  assert.deepEqual(await stalled(), []);

  one.counting.loops.lags("prune", STALLED_MS + 1_000);
  assert.deepEqual(
    (await stalled()).map(({ server, name }) => [server, name]),
    [["one", "prune"]],
  );
  const { findings } = await one.operations.diagnose();
  assert.deepEqual(
    findings
      .filter(({ check }) => check.startsWith("risk: loop_"))
      .map(({ severity, message }) => [severity, message]),
    [["error", "The loop prune on one is 121 s behind."]],
  );

  await until(async () => {
    await db.query(
      sql`update baton.loop_report set at = at - interval '1 hour' where server_id = ${two.serverId()}`,
    );
    return (await stalled()).some(({ server }) => server === "two");
  });
});
