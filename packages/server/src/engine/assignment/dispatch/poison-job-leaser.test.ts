import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import { aDispatch } from "../../../../test/engine/a-dispatch.ts";
import { aNewJob } from "../../../../test/engine/a-job.ts";
import { until } from "../../../../test/until.ts";
import { sql } from "../../../db/sql.ts";
import { jobInsert } from "../../submit/store/job-insert.ts";
import type { WorkerSession } from "../../workers/dispatch/worker-session.ts";

async function aFleet(t: TestContext) {
  const stops: (() => unknown)[] = [];
  const cleanup = { after: (stop: () => unknown) => void stops.unshift(stop) };
  t.after(async () => {
    for (const stop of stops) await stop();
  });
  const db = await aDatabase(cleanup);
  const clock = { nowMs: 0 };
  const dispatch = await aDispatch(db, cleanup, { now: () => clock.nowMs });
  const lane = await dispatch.lane("default");
  /** Queues a job with so many crashes, and has the server look for it. */
  const queue = async (crashCount: number): Promise<string> => {
    const job = aNewJob(lane.id);
    await db.transaction(async (tx) => {
      await jobInsert(tx, [job], false);
      await tx.query(sql`update baton.job set crash_count = ${crashCount} where id = ${job.id}`);
    });
    dispatch.leaser.wakeLanes([lane]);
    await dispatch.leaser.pollPauses();
    return job.id;
  };
  const pass = (ms: number): Promise<void> => {
    clock.nowMs += ms;
    return dispatch.leaser.pollPauses();
  };
  return { clock, db, dispatch, queue, pass };
}

/** A lease that began before the worker was reserved may still take a new job. */
const untilClosed = (session: WorkerSession) =>
  until(() => session.isReserved && session.loadCount === 1);

describe("a suspect", () => {
  it("waits a minute for a long job, and keeps new jobs away for a bounded time", async (t) => {
    const { clock, dispatch, queue, pass } = await aFleet(t);
    const { session, jobs } = await dispatch.join({ slots: 10 });
    const long = await queue(0);
    await until(() => jobs.length === 1);
    const suspect = await queue(4);
    await untilClosed(session);
    const fresh = await queue(0);

    await until(async () => {
      if (session.loadCount === 1) await pass(10_000);
      return jobs.length === 2;
    });
    assert.ok(clock.nowMs >= 60_000, `it started after ${clock.nowMs} ms`);
    const wasReserved = session.isReserved;
    await pass(120_000);
    await until(() => jobs.length === 3);

    assert.ok(wasReserved);
    assert.deepEqual(
      jobs.map(({ id }) => id),
      [long, suspect, fresh],
    );
  });

  it("frees its worker when it is gone before it has started", async (t) => {
    const { db, dispatch, queue, pass } = await aFleet(t);
    const { session, jobs } = await dispatch.join({ slots: 10 });
    await queue(0);
    await until(() => jobs.length === 1);
    const suspect = await queue(4);
    await untilClosed(session);
    const fresh = await queue(0);

    await db.query(sql`delete from baton.job where id = ${suspect}`);
    await pass(0);
    await until(() => jobs.length === 2);

    assert.equal(jobs[1]?.id, fresh);
  });

  it("is leased like any job by a worker that polls", async (t) => {
    const { dispatch, queue } = await aFleet(t);
    const { session, jobs } = await dispatch.join({ isPolling: true });
    const ids = [await queue(4), await queue(4)];

    session.openSlots(2);
    await until(() => jobs.length === 2);

    assert.deepEqual(
      jobs.map(({ id }) => id),
      ids,
    );
  });
});
