/** What a start does when an unfinished run has its unique key. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import type { Database } from "../../src/db/db.ts";
import { runLock } from "../../src/workflows/runs/store/run.ts";
import { anEngine, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { untilLockWaits } from "../lock-waits.ts";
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

  it("fails with start_after while the old run has an unread message with start", async () => {
    const old = await hold("d");
    const to = { workflow: "plan", key: "d", start: { input: "null" } };
    await operations.messageSend({ to, name: "deposit", payload: "1" });

    await assert.rejects(startAfter("d"), { code: "unique_conflict", message: /unread message/ });

    assert.equal(await hold("d"), old);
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
  const deposit = (key: string) =>
    operations.messageSend({
      to: { workflow: "gate", key, start: { input: "null" } },
      name: "deposit",
      payload: "1",
    });
  const finishGate = async (runId: string) => {
    await operations.messageSend({ to: runId, name: "go", payload: "null" });
    await until(async () => (await stateOf(runId)) === "succeeded");
  };

  it("gives the new run a message with start that was waiting for the old run's lock", async () => {
    const old = await startGate("e");

    const { sending, next } = await database.transaction(async (tx) => {
      await runLock(tx, [old]);
      const blocked = deposit("e");
      await untilLockWaits(database);
      return { sending: blocked, next: await startGate("e") };
    });

    assert.equal((await sending).runId, next);
  });

  it("fails with start_after while a successor has not read the messages that moved to it", async () => {
    const old = await startGate("f");
    await deposit("f");
    await finishGate(old);

    await assert.rejects(startGate("f"), { code: "unique_conflict", message: /unread message/ });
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
