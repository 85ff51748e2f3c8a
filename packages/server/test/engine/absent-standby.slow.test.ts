/** A commit whose session ends while it waits for the standby is visible on the primary, and would be lost with it. */
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { before, describe, it } from "node:test";

import type { Operations } from "../../src/app/operations.ts";
import { openDatabase, type Database } from "../../src/db/db.ts";
import { REPLICATION_SETTINGS } from "../../src/db/embedded/standby.ts";
import { migrate } from "../../src/db/migrate.ts";
import { sql } from "../../src/db/sql.ts";
import { anEngine } from "../an-engine.ts";
import { startTestPostgres } from "../run-postgres.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aLane } from "./a-job.ts";

const JOB = { task: "noop", input: "1" };
const RUN = { definition: { name: "one", steps: { only: { task: "noop" } } }, input: "1" };
const WAITING = sql`from pg_stat_activity where wait_event = 'SyncRep'`;

describe("work that only the primary has is not confirmed before the standby has it", () => {
  const cleanup = suiteCleanup();
  /** Only the commits of the call under test wait for the standby. */
  const call = new AsyncLocalStorage<{ db: Database }>();
  let local: Database;
  let synchronous: Database;
  let operations: Operations;
  before(async () => {
    const postgres = await startTestPostgres({
      ...REPLICATION_SETTINGS,
      synchronous_standby_names: "absent",
      synchronous_commit: "local",
    });
    cleanup.after(() => postgres.stop());
    const open = (commit: string): Database => {
      const connection = { ...postgres.connection, options: `-c synchronous_commit=${commit}` };
      const db = openDatabase({
        connection,
        connectionsMax: 5,
        applicationName: "test",
        onError: () => undefined,
      });
      cleanup.after(() => db.close());
      return db;
    };
    [local, synchronous] = [open("local"), open("on")];
    await migrate(local);
    await aLane(local);
    const db: Database = {
      ...local,
      query: (statement, name) => (call.getStore()?.db ?? local).query(statement, name),
      transaction: (work) => (call.getStore()?.db ?? local).transaction(work),
    };
    ({ operations } = await anEngine(db, cleanup));
    // Lane and program exist from here on, so that each call commits once.
    await operations.runStart(RUN);
    await operations.submit([{ ...JOB, uniqueKey: "taken" }]);
  });

  function sendSynchronously(send: () => Promise<unknown>): Promise<unknown> {
    const context = { db: synchronous };
    // Timers that the call has set inherit its context.
    return call.run(context, send).finally(() => (context.db = local));
  }

  const isWaiting = async (): Promise<boolean> =>
    (await local.query(sql`select ${WAITING}`)).length > 0;

  async function assertWaitsForStandby(answer: Promise<unknown>): Promise<void> {
    let isConfirmed = false;
    const confirmed = answer.then(() => (isConfirmed = true));
    await until(async () => isConfirmed || isWaiting());
    assert.equal(isConfirmed, false);
    // Ends the wait, as the standby would.
    await local.query(sql`select pg_cancel_backend(pid) ${WAITING}`);
    await confirmed;
  }

  const calls: Readonly<Record<string, () => Promise<unknown>>> = {
    "a job": () => operations.submit([JOB]),
    "a job with a unique key": () => operations.submit([{ ...JOB, uniqueKey: "new" }]),
    "a job with an idempotency key": () => operations.submit([{ ...JOB, idempotencyKey: "new" }]),
    "a run": () => operations.runStart(RUN),
    "a run with a limit": () => operations.runStart({ ...RUN, limit: { key: "a", count: 1 } }),
  };
  for (const [name, send] of Object.entries(calls)) {
    it(`${name} whose connection breaks during the commit`, async () => {
      const answer = sendSynchronously(send);
      await until(isWaiting);

      await local.query(sql`select pg_terminate_backend(pid, 10000) ${WAITING}`);

      await assertWaitsForStandby(answer);
    });
  }

  it("a job that is found by its unique key", async () => {
    const send = () => operations.submit([{ ...JOB, uniqueKey: "taken" }]);

    await assertWaitsForStandby(sendSynchronously(send));
  });
});
