/** What a start does when an unfinished run has its unique key. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { anEngine, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

describe("a start whose unique key is taken", () => {
  const cleanup = suiteCleanup();
  let database: Database;
  let operations: StartedEngine["operations"];
  before(async () => {
    database = await aDatabase(cleanup);
    ({ operations } = await anEngine(database, cleanup));
    await operations.workflowPut({ name: "gate", steps: { only: { wait: { signal: "go" } } } });
    await operations.workflowPut({ name: "plan", steps: { only: { pass: 1 } } });
  });
  const plan = { workflow: "plan", input: "null" };
  /** The run stays unfinished until it is cancelled. */
  const hold = async (uniqueKey: string) =>
    (await operations.runStart({ ...plan, uniqueKey, delayMs: 3_600_000 })).runId;
  const startAfter = async (uniqueKey: string) =>
    (await operations.runStart({ ...plan, uniqueKey, onConflict: "start_after" })).runId;
  const stateOf = async (runId: string) => (await operations.runGet(runId)).state;

  it("fails with reject", async () => {
    await hold("a");

    await assert.rejects(operations.runStart({ ...plan, uniqueKey: "a", onConflict: "reject" }), {
      code: "unique_conflict",
    });
  });

  it("takes the key with start_after, and runs when the old run has ended", async () => {
    const old = await hold("b");

    const next = await startAfter("b");

    assert.notEqual(next, old);
    assert.equal(await hold("b"), next);
    assert.equal(await stateOf(next), "running");
    await operations.runCancel(old, undefined);
    await until(async () => (await stateOf(next)) === "succeeded");
  });

  it("gives the key back if the waiting run is cancelled", async () => {
    const old = await hold("c");
    const next = await startAfter("c");

    await operations.runCancel(next, undefined);
    await until(async () => (await stateOf(next)) === "cancelled");

    assert.equal(await hold("c"), old);
  });

  const startGate = async (uniqueKey: string) => {
    const request = { workflow: "gate", input: "null", uniqueKey };
    return (await operations.runStart({ ...request, onConflict: "start_after" })).runId;
  };
  /** No run of `gate` reads this message. */
  const deposit = (key: string, payload = "1") =>
    operations.messageSend({
      to: { workflow: "gate", key, start: { input: "null" } },
      name: "deposit",
      payload,
    });
  const finishGate = async (runId: string) => {
    await operations.messageSend({ to: runId, name: "go", payload: "null" });
    await until(async () => (await stateOf(runId)) === "succeeded");
  };

  /** The unread messages of a run, in the order in which it would read them. */
  const unreadOf = async (runId: string) =>
    (
      await database.query<{ payload: string }>(
        sql`select payload from baton.run_message where run_id = ${runId} and read_in is null order by arrival`,
      )
    ).map(({ payload }) => payload);

  it("moves an unread message with start to the next waiting run, ahead of its own", async () => {
    const old = await startGate("e");
    await deposit("e", "1");
    const next = await startGate("e");
    await deposit("e", "2");
    const last = await startGate("e");

    await finishGate(old);

    assert.deepEqual(await unreadOf(old), []);
    assert.deepEqual(await unreadOf(next), ["1", "2"]);
    assert.deepEqual(await unreadOf(last), []);
  });

  it("lets the waiting run read a message that has moved to it", async () => {
    const old = await startGate("f");
    const to = { workflow: "gate", key: "f", start: { input: "null" } };
    await operations.workflowPut({ name: "gate", steps: { only: { wait: { signal: "pay" } } } });
    await operations.messageSend({ to, name: "pay", payload: "1" });
    const next = await startGate("f");
    await operations.workflowPut({ name: "gate", steps: { only: { wait: { signal: "go" } } } });

    await finishGate(old);

    await until(async () => (await stateOf(next)) === "succeeded");
  });

  it("starts a successor for an unread message if the waiting run was cancelled", async () => {
    const old = await startGate("h");
    await deposit("h");
    const cancelled = await startGate("h");
    await operations.runCancel(cancelled, undefined);
    await until(async () => (await stateOf(cancelled)) === "cancelled");

    await finishGate(old);

    const { runId } = await deposit("h", "2");
    assert.deepEqual(await unreadOf(runId), ["1", "2"]);
  });

  it("lets a run that has got its key back pass an unread message to a successor", async () => {
    const old = await startGate("g");
    const cancelled = await startGate("g");
    await operations.runCancel(cancelled, undefined);
    await until(async () => (await stateOf(cancelled)) === "cancelled");
    await deposit("g");

    await finishGate(old);

    const { state } = await operations.stateGet({ workflow: "gate", key: "g" });
    assert.equal(state, "running");
  });
});
