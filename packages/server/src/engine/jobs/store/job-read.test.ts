import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import { aLane, aQueuedJob, aRunningJob, aWorker, present } from "../../../../test/engine/a-job.ts";
import { NO_LIMITS } from "../../../../test/engine/no-limits.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import type { Database, Db } from "../../../db/db.ts";
import { cancelJob, redriveJob } from "../../changes/transactions/change-jobs.ts";
import { NO_OWNERS } from "../transactions/job-owner.ts";
import { jobFinish } from "../../outcomes/store/job-finish.ts";
import {
  finishedJobBelow,
  historyOf,
  isRareTag,
  jobGet,
  jobList,
  type JobListQuery,
} from "./job-read.ts";

describe("jobGet", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let laneId: number;
  before(async () => {
    db = await aDatabase(cleanup);
    laneId = await aLane(db);
  });
  const aDeadJob = async (): Promise<string> => {
    const { id: jobId, attempt } = await aRunningJob(db, laneId, await aWorker(db));
    await jobFinish(db, [
      {
        jobId,
        attempt,
        state: "dead",
        outcome: "retry",
        failureCount: 3,
        lostCount: 0,
        error: { code: "Error", message: "no" },
        durationMs: 1,
      },
    ]);
    return jobId;
  };

  it("shows a live job, a finished one, and nothing of one that never was", async () => {
    const live = await aQueuedJob(db, laneId, { input: '"live"' });
    const finished = await aQueuedJob(db, laneId, { input: '"over"' });
    await cancelJob(db, NO_OWNERS, 1, finished, undefined);

    const shown = [await jobGet(db, 1, live), await jobGet(db, 1, finished)].map(present);

    assert.deepEqual(
      shown.map(({ id, state, input, queue, task }) => [id, state, input, queue, task]),
      [
        [live, "queued", '"live"', "default", "noop"],
        [finished, "cancelled", '"over"', "default", "noop"],
      ],
    );
    assert.equal(await jobGet(db, 1, "01968d34-5a3e-7000-8a2b-3c4d5e6f7a8b"), undefined);
  });

  it("finds a job that is redriven while it is looked for", async () => {
    const id = await aDeadJob();

    const job = await jobGet(
      afterFirstStatement(db, () => redriveJob(db, NO_LIMITS, 1, id)),
      1,
      id,
    );

    assert.equal(job?.id, id);
  });
});

describe("jobList", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let laneId: number;
  before(async () => {
    db = await aDatabase(cleanup);
    laneId = await aLane(db);
  });
  const idsOf = async (options: Partial<JobListQuery>): Promise<readonly string[]> => {
    const all = { filter: {}, limit: 50, beforeId: undefined, includePayloads: false };
    return (await jobList(db, 1, { ...all, ...options })).map(({ id }) => id);
  };

  it("finds jobs by the start of their ids, live or finished", async () => {
    const live = await aQueuedJob(db, laneId);
    const finished = await aQueuedJob(db, laneId);
    await cancelJob(db, NO_OWNERS, 1, finished, undefined);

    assert.deepEqual(await idsOf({ filter: { idPrefix: live.slice(0, 30) } }), [live]);
    assert.deepEqual(await idsOf({ filter: { idPrefix: finished.slice(0, 30) } }), [finished]);
  });

  it("reads jobs of a rare tag by its index, in the same order", async () => {
    const ids: string[] = [];
    for (const tags of [["rare"], [], ["rare"]]) {
      const id = await aQueuedJob(db, laneId, { extra: { tags } });
      await cancelJob(db, NO_OWNERS, 1, id, undefined);
      if (tags.length > 0) ids.push(id);
    }
    const filter = { tag: "rare" };

    assert.deepEqual(await idsOf({ filter, isTagRare: true }), ids.toSorted().reverse());
    assert.deepEqual(await idsOf({ filter, isTagRare: false }), ids.toSorted().reverse());
    assert.deepEqual(
      [await isRareTag(db, "rare", 3), await isRareTag(db, "rare", 2)],
      [true, false],
    );
  });

  it("searches only dead jobs when no others are asked for", async () => {
    assert.equal(historyOf(["queued", "dead"]), "job_dead");
    assert.equal(historyOf(["succeeded", "dead"]), "job_finished");
    assert.equal(historyOf([]), "job_finished");
    assert.equal(await finishedJobBelow(db, 1, undefined, 1, "job_dead"), undefined);
  });
});

/** A database where something happens once, when the first statement has run and before its answer is there. */
function afterFirstStatement(db: Db, happen: () => Promise<unknown>): Db {
  let statements = 0;
  return {
    query: async (statement, name) => {
      const rows = await db.query<never>(statement, name);
      statements += 1;
      if (statements === 1) await happen();
      return rows;
    },
  };
}
