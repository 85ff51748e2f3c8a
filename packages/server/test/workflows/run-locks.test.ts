/** Transactions that change runs take their locks in one order: else PostgreSQL ends one of them, again and again under load. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { DEFAULT_NAMESPACE } from "../../src/base/scope.ts";
import type { Database, Db } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { locksOf } from "../../src/engine/limits/transactions/key-locks.ts";
import { scheduleLock } from "../../src/schedules/store/schedule.ts";
import { runLimitLock } from "../../src/workflows/limits/store/run-limit.ts";
import { runLock } from "../../src/workflows/runs/store/run.ts";
import { nameOf } from "../../src/workflows/limits/transactions/run-limits.ts";
import { anEngine, aPlayedWorker, type PlayedWorker, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { untilLockWaits } from "../lock-waits.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const WAITING = { name: "x", steps: { pause: { wait: { forMs: 3_600_000 } } } };

describe("a run that ends while another one starts that waited for a limit", () => {
  const cleanup = suiteCleanup();
  let database: Database;
  let engine: StartedEngine;
  let worker: PlayedWorker;
  before(async () => {
    database = await aDatabase(cleanup);
    engine = await anEngine(database, cleanup);
    worker = await aPlayedWorker(engine, { tasks: [{ name: "a" }] });
  });

  const lockOf = (key: string): number => {
    const [lock] = locksOf([nameOf({ ...DEFAULT_NAMESPACE, key })]);
    assert(lock !== undefined);
    return lock;
  };
  const lockKey = (db: Db, key: string) => runLimitLock(db, [lockOf(key)]);
  /** In the order in which they are locked. */
  const [earlier = "", later = ""] = ["one", "other"].sort((a, b) => lockOf(a) - lockOf(b));

  /**
   * Lets a run end by its timer in the transaction in which another one starts whose limit has the later key.
   *
   * @param hold locks what the end needs
   * @returns when both are over
   */
  const endWith = async (endingId: string, hold: (tx: Db) => Promise<unknown>): Promise<void> => {
    const { operations } = engine;
    const definition = { name: "x", steps: { only: { task: "a" } } };
    const limit = { key: later, count: 1 };
    await operations.runStart({ definition, input: "1", limit });
    const { runId: startingId } = await operations.runStart({ definition, input: "2", limit });
    const job = await worker.job();
    await database.transaction(async (other) => {
      await hold(other);
      await database.transaction(async (tx) => {
        await runLock(tx, [endingId, startingId]);
        await worker.succeed(job);
        await database.query(
          sql`update baton.timer set due_at = baton.clock() where run_id = ${endingId}`,
        );
      });
      await untilLockWaits(database);
      // Shorter than PostgreSQL needs to find a deadlock.
      await other.query(sql`set local lock_timeout = '500ms'`);
      await lockKey(other, later);
    });
    await worker.succeed(await worker.job());
    for (const id of [endingId, startingId]) {
      await until(async () => (await operations.runGet(id)).state === "succeeded");
    }
  };

  it("locks the keys of both in their order", async () => {
    const limit = { key: earlier, count: 1 };
    const { runId } = await engine.operations.runStart({ definition: WAITING, input: "1", limit });

    await assert.doesNotReject(endWith(runId, (tx) => lockKey(tx, earlier)));
  });

  it("locks its schedule before the keys, as the ticks of schedules do", async () => {
    const { operations } = engine;
    await operations.workflowPut({ ...WAITING, name: "ticking" });
    const job = { task: "workflow:ticking", input: "1" };
    await operations.schedulePut({ name: "ticking", rule: { cron: "0 0 1 1 *" }, job });
    const { jobId: runId } = await operations.scheduleRun("ticking");
    const [schedule] = await database.query<{ readonly id: string }>(
      sql`select schedule_id as id from baton.run where id = ${runId}`,
    );

    await assert.doesNotReject(endWith(runId, (tx) => scheduleLock(tx, [schedule?.id ?? ""])));
  });
});
