import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { untilLockWaits } from "../../../../test/lock-waits.ts";
import { beforeStatement } from "../../../../test/before-statement.ts";
import { aDatabase } from "../../../../test/database.ts";
import {
  aLane,
  aQueuedJob,
  aRunningJob,
  aWorker,
  leaseFrom,
  present,
} from "../../../../test/engine/a-job.ts";
import { NO_LIMITS } from "../../../../test/engine/no-limits.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { AppError } from "../../../base/errors.ts";
import { ATTEMPT_LIST_MAX } from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { AttemptKey } from "../../jobs/store/fence.ts";
import { jobFinish, jobSucceed } from "../../outcomes/store/job-finish.ts";
import { attemptList, jobGet } from "../../jobs/store/job-read.ts";
import { cancelJob, cancelJobs, redriveJob, redriveJobs } from "./change-jobs.ts";
import { NO_OWNERS } from "../../jobs/transactions/job-owner.ts";

describe("changing jobs", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let laneId: number;
  let workerId: number;
  before(async () => {
    db = await aDatabase(cleanup);
    laneId = await aLane(db);
    workerId = await aWorker(db);
  });
  const aDeadJob = async (lane = laneId, uniqueKey?: string): Promise<string> => {
    const job = await aRunningJob(
      db,
      lane,
      workerId,
      uniqueKey === undefined ? {} : { extra: { uniqueKey } },
    );
    await die(job);
    return job.id;
  };
  const die = (job: AttemptKey): Promise<unknown> =>
    jobFinish(db, [
      {
        jobId: job.id,
        attempt: job.attempt,
        state: "dead",
        outcome: "retry",
        failureCount: 3,
        lostCount: 0,
        error: { code: "Error", message: "no" },
        durationMs: 1,
      },
    ]);

  it("cancels a queued job at once", async () => {
    const id = await aQueuedJob(db, laneId);

    const result = await cancelJob(db, NO_OWNERS, 1, id, "not needed");

    const job = present(await jobGet(db, 1, id));
    assert.deepEqual([result.cancelledIds, result.requestedIds], [[id], []]);
    assert.deepEqual([job.state, job.cancelReason], ["cancelled", "not needed"]);
  });

  it("cancels a scheduled job at once", async () => {
    const id = await aQueuedJob(db, laneId, { extra: { delayMs: 60_000 } });

    await cancelJob(db, NO_OWNERS, 1, id, undefined);

    assert.equal((await jobGet(db, 1, id))?.state, "cancelled");
  });

  it("asks the worker of a running job to stop it, and leaves it running until then", async () => {
    const job = await aRunningJob(db, laneId, workerId);

    const result = await cancelJob(db, NO_OWNERS, 1, job.id, "enough");

    const stored = present(await jobGet(db, 1, job.id));
    assert.deepEqual(result.effects.stops, [
      { jobId: job.id, attempt: 1, workerId, message: "enough" },
    ]);
    assert.deepEqual([stored.state, stored.cancelReason], ["running", "enough"]);
    assert.ok(stored.cancelRequestedAt);
  });

  it("refuses to cancel what is over, and what never was", async () => {
    const job = await aRunningJob(db, laneId, workerId);
    await jobSucceed(db, [{ jobId: job.id, attempt: 1, result: undefined, durationMs: 0 }]);

    await assert.rejects(cancelJob(db, NO_OWNERS, 1, job.id, undefined), { code: "job_finished" });
    await assert.rejects(
      cancelJob(db, NO_OWNERS, 1, "01968d34-5a3e-7000-8a2b-3c4d5e6f7a8b", undefined),
      {
        code: "job_not_found",
      },
    );
  });

  it("cancels a dead job that is redriven while the cancel looks for it", async () => {
    const id = await aDeadJob();
    // Behind the looks for its owner and for the live job.
    const racing = beforeStatement(db, 3, () => redriveJob(db, NO_LIMITS, 1, id));

    const result = await cancelJob(racing, NO_OWNERS, 1, id, undefined);

    assert.deepEqual(result.cancelledIds, [id]);
    assert.equal((await jobGet(db, 1, id))?.state, "cancelled");
  });

  it("redrives a running job that dies while the redrive looks for it", async () => {
    const lane = await aLane(db, "moving");
    const job = await aRunningJob(db, lane, workerId);
    const racing = beforeStatement(db, 2, () => die(job));

    const lanes = await redriveJob(racing, NO_LIMITS, 1, job.id);

    assert.deepEqual(lanes, [lane]);
    assert.equal((await jobGet(db, 1, job.id))?.state, "queued");
  });

  it("cancels by filter, at most as many as asked for, and says whether there are more", async () => {
    const lane = await aLane(db, "many");
    for (let job = 0; job < 3; job += 1) await aQueuedJob(db, lane);

    const first = await cancelJobs(db, NO_OWNERS, 1, { queue: "many" }, 2, undefined);
    const second = await cancelJobs(db, NO_OWNERS, 1, { queue: "many" }, 2, undefined);

    assert.deepEqual(
      [first, second].map(({ cancelledIds, hasMore }) => [cancelledIds.length, hasMore]),
      [
        [2, true],
        [1, false],
      ],
    );
  });

  it("refuses to cancel by a final state, and a limit out of range", async () => {
    await assert.rejects(
      async () => cancelJobs(db, NO_OWNERS, 1, { states: ["dead"] }, 1, undefined),
      {
        code: "invalid_argument",
      },
    );
    await assert.rejects(
      async () => cancelJobs(db, NO_OWNERS, 1, {}, 10_001, undefined),
      /from 1 to 10000, got 10001/,
    );
  });

  it("redrives a dead job: queued with its failures forgiven, attempts kept, attempt number going on", async () => {
    const id = await aDeadJob();

    const lanes = await redriveJob(db, NO_LIMITS, 1, id);

    const job = present(await jobGet(db, 1, id));
    assert.deepEqual(lanes, [laneId]);
    assert.deepEqual([job.state, job.attempt, job.failureCount], ["queued", 1, 0]);
    const [leased] = await leaseFrom(db, [laneId], [workerId]);
    assert.deepEqual([leased?.id, leased?.attempt], [id, 2]);
    assert.deepEqual(
      (await attemptList(db, 1, id, ATTEMPT_LIST_MAX)).map((attempt) => attempt.outcome),
      ["retry", undefined],
    );
  });

  it("refuses to redrive what is not dead", async () => {
    const id = await aQueuedJob(db, laneId);

    await assert.rejects(redriveJob(db, NO_LIMITS, 1, id), { code: "job_not_dead" });
    await cancelJob(db, NO_OWNERS, 1, id, undefined);
    await assert.rejects(redriveJob(db, NO_LIMITS, 1, id), { code: "job_not_dead" });
  });

  it("refuses to redrive a job whose unique key another live job holds, and passes it over by filter", async () => {
    const lane = await aLane(db, "keyed");
    const dead = await aDeadJob(lane, "1:k");
    const holder = await aQueuedJob(db, lane, { extra: { uniqueKey: "1:k" } });

    await assert.rejects(redriveJob(db, NO_LIMITS, 1, dead), {
      code: "unique_conflict",
      details: { jobId: dead, holderId: holder },
    });
    const passedOver = await redriveJobs(db, NO_LIMITS, 1, { queue: "keyed" }, undefined);

    assert.deepEqual(passedOver, { laneIds: [], hasMore: false });
    assert.equal((await jobGet(db, 1, dead))?.state, "dead");
  });

  it("passes over by filter a job whose unique key is taken between the look and the insert", async () => {
    const lane = await aLane(db, "raced");
    const [raced, other] = [await aDeadJob(lane, "1:raced"), await aDeadJob(lane)];
    const racing = beforeStatement(db, 2, () =>
      aQueuedJob(db, lane, { extra: { uniqueKey: "1:raced" } }),
    );

    const result = await redriveJobs(racing, NO_LIMITS, 1, { queue: "raced" }, undefined);

    assert.deepEqual(result, { laneIds: [lane], hasMore: false });
    assert.deepEqual(
      [(await jobGet(db, 1, raced))?.state, (await jobGet(db, 1, other))?.state],
      ["dead", "queued"],
    );
  });

  it("redrives the others when unique keys are taken again and again", async () => {
    const lane = await aLane(db, "busy");
    const keys = ["1:busy", "1:busier"];
    const dead = [await aDeadJob(lane, keys[0]), await aDeadJob(lane, keys[1])];
    const free = await aDeadJob(lane);
    const racing = keys.reduce(
      (on, uniqueKey, index) =>
        beforeStatement(on, 2 + 2 * index, () => aQueuedJob(db, lane, { extra: { uniqueKey } })),
      db,
    );

    const result = await redriveJobs(racing, NO_LIMITS, 1, { queue: "busy" }, undefined);

    assert.deepEqual(result, { laneIds: [lane], hasMore: false });
    const states = [...dead, free].map(async (id) => (await jobGet(db, 1, id))?.state);
    assert.deepEqual(await Promise.all(states), ["dead", "dead", "queued"]);
  });

  it("names the job that took the unique key while a job was redriven", async () => {
    const lane = await aLane(db, "taken");
    const dead = await aDeadJob(lane, "1:taken");
    let holderId = "";
    const racing = beforeStatement(db, 3, async () => {
      holderId = await aQueuedJob(db, lane, { extra: { uniqueKey: "1:taken" } });
    });

    const redriving = redriveJob(racing, NO_LIMITS, 1, dead);

    await assert.rejects(redriving, (error) => {
      assert(error instanceof AppError);
      assert.deepEqual([error.code, error.details], ["unique_conflict", { jobId: dead, holderId }]);
      return true;
    });
  });

  it("redrives many as fast as few, each looked at once", async () => {
    const lane = await aLane(db, "many");
    await db.query(sql`
      insert into baton.job_dead
        (id, created_at, lane_id, attempt, max_attempts, failure_count, lost_count, state, priority, input)
      select gen_random_uuid(), baton.clock(), ${lane}, 1, 1, 1, 0, 'dead', 0, 'null'
        from generate_series(1, 20000)`);

    const { laneIds, hasMore } = await redriveJobs(db, NO_LIMITS, 1, { queue: "many" }, 10_000);

    assert.deepEqual([laneIds.length, hasMore], [10_000, true]);
  });

  it("redrives the oldest of several dead jobs with one unique key", async () => {
    const lane = await aLane(db, "twins");
    const [older, younger] = [await aDeadJob(lane, "1:twin"), await aDeadJob(lane, "1:twin")];

    const result = await redriveJobs(db, NO_LIMITS, 1, { queue: "twins" }, undefined);

    assert.deepEqual(result.laneIds, [lane]);
    assert.equal((await jobGet(db, 1, older))?.state, "queued");
    assert.equal((await jobGet(db, 1, younger))?.state, "dead");
  });

  it("cancels by filter what another call is just changing, too", async () => {
    const lane = await aLane(db, "held");
    const id = await aQueuedJob(db, lane);

    const cancelling = await db.transaction(async (tx) => {
      await tx.query(sql`select from baton.job where id = ${id} for update`);
      const started = cancelJobs(db, NO_OWNERS, 1, { queue: "held" }, undefined, undefined);
      await untilLockWaits(db);
      return { started };
    });

    assert.deepEqual((await cancelling.started).cancelledIds, [id]);
  });

  it("redrives by filter, at most as many as asked for", async () => {
    const lane = await aLane(db, "redrive");
    for (let job = 0; job < 3; job += 1) await aDeadJob(lane);

    const first = await redriveJobs(db, NO_LIMITS, 1, { queue: "redrive" }, 2);
    const second = await redriveJobs(db, NO_LIMITS, 1, { queue: "redrive" }, 2);

    assert.deepEqual(
      [first, second].map(({ laneIds, hasMore }) => [laneIds.length, hasMore]),
      [
        [2, true],
        [1, false],
      ],
    );
  });
});
