import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import {
  seenWorker,
  aLane,
  aQueuedJob,
  aRunningJob,
  aWorker,
  leaseFrom,
  present,
} from "../../../../test/engine/a-job.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { ATTEMPT_LIST_MAX, LOST_ATTEMPTS_MAX } from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { attemptList, jobGet } from "../../jobs/store/job-read.ts";
import { workerDetach } from "../../workers/store/worker.ts";
import { cancelJob } from "../../changes/transactions/change-jobs.ts";
import { NO_OWNERS } from "../../jobs/transactions/job-owner.ts";
import { expireJobs, reapGoneWorker, reapWorker, releaseWorker } from "./sweep.ts";

describe("what the clock brings about", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let laneId: number;
  before(async () => {
    db = await aDatabase(cleanup);
    laneId = await aLane(db);
  });
  /** Takes back what a worker holds that has lost its only connection. */
  const reapDetached = async (id: number) => {
    await workerDetach(db, [{ id, connection: 1 }]);
    return reapWorker(db, NO_OWNERS, await seenWorker(db, id));
  };

  it("ends a job that no worker started within its queue timeout", async () => {
    const id = await aQueuedJob(db, laneId, { extra: { queueTimeoutMs: 1 } });
    await db.query(
      sql`update baton.job set start_by = baton.clock() - interval '1 ms' where id = ${id}`,
    );

    const { endedIds } = await expireJobs(db, NO_OWNERS, 10);

    const job = present(await jobGet(db, 1, id));
    assert.deepEqual(endedIds, [id]);
    assert.deepEqual([job.state, job.error?.code], ["dead", "queue_timed_out"]);
  });

  it("ends a waiting job behind its total deadline", async () => {
    const id = await aQueuedJob(db, laneId, { extra: { delayMs: 60_000, deadlineMs: 1 } });
    await db.query(
      sql`update baton.job set finish_by = baton.clock() - interval '1 ms' where id = ${id}`,
    );

    await expireJobs(db, NO_OWNERS, 10);

    assert.equal((await jobGet(db, 1, id))?.error?.code, "deadline_exceeded");
  });

  it("takes back what a worker held whose lease is over: queued at once, the attempt kept as lost", async () => {
    const workerId = await aWorker(db);
    const job = await aRunningJob(db, laneId, workerId);

    const report = await reapDetached(workerId);

    const stored = present(await jobGet(db, 1, job.id));
    assert.deepEqual(
      report.workers.map((worker) => worker.id),
      [workerId],
    );
    assert.deepEqual(report.effects.requeuedLaneIds, [laneId]);
    assert.deepEqual([stored.state, stored.failureCount], ["queued", 0]);
    assert.deepEqual(
      (await attemptList(db, 1, job.id, ATTEMPT_LIST_MAX)).map(({ attempt, outcome, error }) => [
        attempt,
        outcome,
        error?.code,
      ]),
      [[1, "lost", "worker_lost"]],
    );
  });

  for (const [what, connection] of [
    ["is connected", 1],
    ["has connected again and was lost again since", 2],
  ] as const) {
    it(`leaves a worker alone that ${what}`, async () => {
      const id = await aWorker(db);
      const job = await aRunningJob(db, laneId, id);
      const seen = await seenWorker(db, id);
      await db.query(sql`update baton.worker set connection = ${connection} where id = ${id}`);
      await workerDetach(db, [{ id, connection: 2 }]);

      const report = await reapWorker(db, NO_OWNERS, seen);

      assert.deepEqual(report.workers, []);
      assert.equal((await jobGet(db, 1, job.id))?.state, "running");
    });
  }

  it("cancels instead when that was asked for, and gives up on a job that was lost too often", async () => {
    const workerId = await aWorker(db);
    const [cancelled, lost] = [
      await aRunningJob(db, laneId, workerId),
      await aRunningJob(db, laneId, workerId),
    ];
    await cancelJob(db, NO_OWNERS, 1, cancelled.id, undefined);
    await db.query(
      sql`update baton.job set lost_count = ${LOST_ATTEMPTS_MAX - 1} where id = ${lost.id}`,
    );

    await reapDetached(workerId);

    assert.equal((await jobGet(db, 1, cancelled.id))?.state, "cancelled");
    assert.equal((await jobGet(db, 1, lost.id))?.state, "dead");
  });

  it("puts a lost job before those that were accepted later", async () => {
    const lane = await aLane(db, "front");
    const workerId = await aWorker(db);
    const job = await aRunningJob(db, lane, workerId);
    await aQueuedJob(db, lane, { priority: 100 });
    await reapDetached(workerId);

    const [next] = await leaseFrom(db, [lane], [await aWorker(db)]);

    assert.deepEqual([next?.id, next?.attempt], [job.id, 2]);
  });

  it("gives back at once what was on its way to a worker that took its leave", async () => {
    const id = await aWorker(db);
    const job = await aRunningJob(db, laneId, id);

    const report = await releaseWorker(db, NO_OWNERS, { id, connection: 1 });

    assert.deepEqual(report.jobIds, [job.id]);
    assert.deepEqual(report.effects.requeuedLaneIds, [laneId]);
    assert.equal((await jobGet(db, 1, job.id))?.state, "queued");
    assert.deepEqual(
      (await attemptList(db, 1, job.id, ATTEMPT_LIST_MAX)).map(({ attempt, outcome }) => [
        attempt,
        outcome,
      ]),
      [[1, "snoozed"]],
    );
  });

  it("leaves a worker alone that connected anew before its former connection took its leave", async () => {
    const id = await aWorker(db);
    await db.query(sql`update baton.worker set connection = 2 where id = ${id}`);
    const job = await aRunningJob(db, laneId, id);

    const report = await releaseWorker(db, NO_OWNERS, { id, connection: 1 });

    assert.deepEqual(report.workers, []);
    assert.equal((await jobGet(db, 1, job.id))?.state, "running");
  });

  it("gives back what a worker was leased after it was gone", async () => {
    const id = await aWorker(db);
    await releaseWorker(db, NO_OWNERS, { id, connection: 1 });
    const job = await aRunningJob(db, laneId, id);

    const report = await reapGoneWorker(db, NO_OWNERS);

    assert.deepEqual(report.jobIds, [job.id]);
    assert.deepEqual(
      (await attemptList(db, 1, job.id, ATTEMPT_LIST_MAX)).map(({ attempt, outcome }) => [
        attempt,
        outcome,
      ]),
      [[1, "snoozed"]],
    );
    assert.deepEqual((await reapGoneWorker(db, NO_OWNERS)).workers, []);
  });
});
