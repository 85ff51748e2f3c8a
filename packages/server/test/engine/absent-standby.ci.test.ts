/** A commit whose session ends while it waits for the standby is visible on the primary, and would be lost with it. */
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { before, describe, it } from "node:test";

import type { Operations } from "../../src/app/operations.ts";
import { openDatabase, type Database } from "../../src/db/db.ts";
import { REPLICATION_SETTINGS } from "../../src/db/embedded/standby.ts";
import { migrate } from "../../src/db/migrate.ts";
import { sql, Statement } from "../../src/db/sql.ts";
import { anEngine, aPlayedWorker, type StartedEngine } from "../an-engine.ts";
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
  let engine: StartedEngine;
  let operations: Operations;
  before(async () => {
    const postgres = await startTestPostgres({
      ...REPLICATION_SETTINGS,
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
    await nameStandby("absent");
    await aLane(local);
    const db: Database = {
      ...local,
      query: (statement, name) => (call.getStore()?.db ?? local).query(statement, name),
      transaction: (work) => (call.getStore()?.db ?? local).transaction(work),
    };
    engine = await anEngine(db, cleanup);
    ({ operations } = engine);
    // Lane and program exist from here on, so that each call commits once.
    await operations.runStart({ ...RUN, idempotencyKey: "taken" });
    await operations.submit([{ ...JOB, uniqueKey: "taken" }]);
  });

  function sendSynchronously(send: () => Promise<unknown>): Promise<unknown> {
    const context = { db: synchronous };
    // Timers that the call has set inherit its context.
    return call.run(context, send).finally(() => (context.db = local));
  }

  const isWaiting = async (): Promise<boolean> =>
    (await local.query(sql`select ${WAITING}`)).length > 0;

  async function nameStandby(name: string): Promise<void> {
    await local.query(
      new Statement([`alter system set synchronous_standby_names = '${name}'`], []),
    );
    await local.query(sql`select pg_reload_conf()`);
    const named = sql`select where current_setting('synchronous_standby_names') = ${name}`;
    await until(async () => (await local.query(named)).length > 0);
    // The checkpointer tells the other processes whether to wait.
    await local.query(sql`checkpoint`);
  }

  async function assertWaitsForStandby(answer: Promise<unknown>): Promise<void> {
    let isConfirmed = false;
    const confirmed = answer.then(() => (isConfirmed = true));
    await until(async () => isConfirmed || isWaiting());
    assert.equal(isConfirmed, false);
    // Ends the wait, as the standby would.
    await nameStandby("");
    await confirmed;
    await nameStandby("absent");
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

  it("a job whose wait is cancelled", async () => {
    let isConfirmed = false;
    const answer = sendSynchronously(() => operations.submit([JOB])).then(
      () => (isConfirmed = true),
    );
    await until(isWaiting);

    const [cancelled] = await local.query<{ xid: string }>(
      sql`select pg_cancel_backend(pid), backend_xid::text as xid ${WAITING}`,
    );

    const same = sql`select ${WAITING} and backend_xid::text = ${cancelled?.xid}`;
    await until(async () => isConfirmed || (await local.query(same)).length === 0);
    await assertWaitsForStandby(answer);
  });

  /** Each makes a write that only the primary has, and returns its repeat. */
  const repeats: Readonly<Record<string, () => Promise<() => Promise<unknown>>>> = {
    "a job that is found by its unique key": async () => () =>
      operations.submit([{ ...JOB, uniqueKey: "taken" }]),
    "a run that is found by its idempotency key": async () => () =>
      operations.runStart({ ...RUN, idempotencyKey: "taken" }),
    "a repeated cancel": async () => {
      const [job] = await operations.submit([JOB]);
      const send = () => operations.cancel(job?.jobId ?? "", "");
      await send();
      return () => assert.rejects(send(), { code: "job_finished" });
    },
    "a repeated delete, which finds nothing": async () => () =>
      assert.rejects(operations.scheduleDelete("deleted"), { code: "schedule_not_found" }),
    "a repeated outcome": async () => {
      const worker = await aPlayedWorker(engine, { queues: ["outcomes"] });
      await operations.submit([{ ...JOB, queue: "outcomes" }]);
      const job = await worker.job();
      await worker.succeed(job);
      return () => worker.succeed(job);
    },
  };
  for (const [name, prepare] of Object.entries(repeats)) {
    it(name, async () => assertWaitsForStandby(sendSynchronously(await prepare())));
  }
});
