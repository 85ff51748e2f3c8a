/** A job with an owner never ends without it, whichever way it ends. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { LOST_ATTEMPTS_MAX, STOP_SLACK_MS } from "../../src/base/limits.ts";
import { sql } from "../../src/db/sql.ts";
import type { Lane } from "../../src/engine/queues/dispatch/lane.ts";
import type { AttemptOutcome } from "../../src/engine/outcomes/dispatch/outcomes.ts";
import type { FinalState, Owner } from "../../src/engine/jobs/domain/job.ts";
import type { NewJobExtra } from "../../src/engine/jobs/domain/new-job.ts";
import { jobSucceed } from "../../src/engine/outcomes/store/job-finish.ts";
import { jobGet } from "../../src/engine/jobs/store/job-read.ts";
import { workerDetach } from "../../src/engine/workers/store/worker.ts";
import { cancelJob, cancelJobs } from "../../src/engine/changes/transactions/change-jobs.ts";
import { endAttempts } from "../../src/engine/outcomes/transactions/end-jobs.ts";
import type { JobOwners } from "../../src/engine/jobs/transactions/job-owner.ts";
import {
  expireJobs,
  reapGoneWorker,
  reapWorker,
  releaseWorker,
} from "../../src/engine/outcomes/transactions/sweep.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import {
  aDispatch,
  aTroubledDatabase,
  brokenConnection,
  type Dispatch,
  type TroubledDatabase,
} from "./a-dispatch.ts";
import { aJobOwner, type PlayedOwner } from "./a-job-owner.ts";
import { seenWorker, aQueuedJob, aWorker, present } from "./a-job.ts";

describe("a job with an owner", () => {
  const cleanup = suiteCleanup();
  let db: TroubledDatabase;
  let dispatch: Dispatch;
  let owner: PlayedOwner;
  let owners: JobOwners;
  let nowMs = 0;
  let queues = 0;
  before(async () => {
    db = aTroubledDatabase(await aDatabase(cleanup));
    owner = await aJobOwner(db);
    owners = { run: owner };
    // Faulty owners break the fast path on purpose.
    const onError = (error: unknown): void => assert.match(String(error), /fell back/);
    dispatch = await aDispatch(db, cleanup, { owners, onError, now: () => nowMs });
  });
  const aLane = (): Promise<Lane> => {
    queues += 1;
    return dispatch.lane(`owned-${queues}`);
  };
  /** A worker that holds owned jobs, one for each owner. */
  const aHolder = async (jobOwners: readonly Owner[], extra: NewJobExtra = {}) => {
    const [id, lane] = [await aWorker(db), await aLane()];
    const jobIds: string[] = [];
    for (const jobOwner of jobOwners) {
      jobIds.push(await dispatch.holds(id, lane, { extra: { ...extra, owner: jobOwner } }));
    }
    const { session } = await dispatch.join({ id, queues: [lane.queue], slots: 100 });
    return { id, session, jobIds, jobId: present(jobIds[0]) };
  };
  const succeeded = (jobId: string): AttemptOutcome => ({
    jobId,
    attempt: 1,
    kind: "succeeded",
    result: "1",
    durationMs: 1,
  });
  const set = (jobId: string, column: "cancel" | "lost" | "start" | "finish") => {
    const values = {
      cancel: sql`cancel_requested_at = baton.clock()`,
      lost: sql`lost_count = ${LOST_ATTEMPTS_MAX - 1}`,
      start: sql`start_by = baton.clock() - interval '1 ms'`,
      finish: sql`finish_by = baton.clock() - interval '1 ms'`,
    };
    return db.query(sql`update baton.job set ${values[column]} where id = ${jobId}`);
  };

  interface Path {
    readonly state: FinalState;
    /** Brings a job of this owner to its end. @returns its id */
    readonly end: (jobOwner: Owner) => Promise<string>;
  }
  const paths: Readonly<Record<string, Path>> = {
    succeeds: {
      state: "succeeded",
      end: async (jobOwner) => {
        const { session, jobId } = await aHolder([jobOwner]);
        await dispatch.outcomes.report(session, [succeeded(jobId)]);
        return jobId;
      },
    },
    "fails for the last time": {
      state: "dead",
      end: async (jobOwner) => {
        const { session, jobId } = await aHolder([jobOwner]);
        await db.query(sql`update baton.job set failure_count = 2 where id = ${jobId}`);
        // What its session knows is older: the table decides once the worker has connected again.
        const again = await dispatch.join({ id: session.id });
        await dispatch.outcomes.report(again.session, [{ jobId, attempt: 1, kind: "retry" }]);
        return jobId;
      },
    },
    "is to be tried again, but was cancelled meanwhile": {
      state: "cancelled",
      end: async (jobOwner) => {
        const { session, jobId } = await aHolder([jobOwner]);
        await set(jobId, "cancel");
        await dispatch.outcomes.report(session, [{ jobId, attempt: 1, kind: "retry" }]);
        return jobId;
      },
    },
    "takes longer than its last attempt may": {
      state: "dead",
      end: async (jobOwner) => {
        const { id, jobId } = await aHolder([jobOwner], { options: { cancelGraceMs: 0 } });
        await db.query(sql`update baton.job set max_attempts = 1 where id = ${jobId}`);
        await dispatch.join({ id });
        for (const afterMs of [3_600_001, STOP_SLACK_MS]) {
          nowMs += afterMs;
          dispatch.stops.passOnce();
        }
        await dispatch.outcomes.idle();
        return jobId;
      },
    },
    "waits past its queue timeout": {
      state: "dead",
      end: async (jobOwner) => {
        const jobId = await aQueuedJob(db, (await aLane()).id, { extra: { owner: jobOwner } });
        await set(jobId, "start");
        await expireJobs(db, owners, 10);
        return jobId;
      },
    },
    "is lost with its worker too often": {
      state: "dead",
      end: async (jobOwner) => {
        const { session, jobId } = await aHolder([jobOwner]);
        await set(jobId, "lost");
        await workerDetach(db, [session.key]);
        await reapWorker(db, owners, await seenWorker(db, session.id));
        return jobId;
      },
    },
    "is cancelled, and its worker leaves": {
      state: "cancelled",
      end: async (jobOwner) => {
        const { session, jobId } = await aHolder([jobOwner]);
        await set(jobId, "cancel");
        await releaseWorker(db, owners, session.key);
        return jobId;
      },
    },
    "is past its deadline with a worker that was gone before": {
      state: "dead",
      end: async (jobOwner) => {
        const { id, jobId } = await aHolder([jobOwner]);
        await set(jobId, "finish");
        await db.query(sql`update baton.worker set gone_at = baton.clock() where id = ${id}`);
        await reapGoneWorker(db, owners);
        return jobId;
      },
    },
    "is cancelled by its id": {
      state: "cancelled",
      end: async (jobOwner) => {
        const jobId = await aQueuedJob(db, (await aLane()).id, { extra: { owner: jobOwner } });
        await cancelJob(db, owners, 1, jobId, undefined);
        return jobId;
      },
    },
    "is cancelled by a filter": {
      state: "cancelled",
      end: async (jobOwner) => {
        const { id, queue } = await aLane();
        const jobId = await aQueuedJob(db, id, { extra: { owner: jobOwner } });
        await cancelJobs(db, owners, 1, { queue }, undefined, undefined);
        return jobId;
      },
    },
    "succeeds, and only the table knows its owner": {
      state: "succeeded",
      end: async (jobOwner) => {
        const { jobId } = await aHolder([jobOwner]);
        const end = { ...succeeded(jobId), durationMs: 1, failureCount: 0, lostCount: 0 };
        await endAttempts(db, owners, [
          {
            ...end,
            laneId: 1,
            kind: "finish",
            state: "succeeded",
            outcome: "succeeded",
            error: undefined,
          },
        ]);
        return jobId;
      },
    },
  };
  for (const [name, { state, end }] of Object.entries(paths)) {
    it(`that ${name} ends together with its owner's reaction`, async () => {
      const jobId = await end(await owner.anOwner());

      assert.deepEqual(await owner.heardOf(jobId), [{ state, failure: null, is_together: true }]);
      assert.equal((await jobGet(db, 1, jobId))?.state, state);
    });

    it(`that ${name} ends all the same when the reaction throws, of which the owner hears instead`, async () => {
      const jobId = await end(await owner.anOwner(true));

      const heard = { state, failure: "owner_failed", is_together: true };
      assert.deepEqual(await owner.heardOf(jobId), [heard]);
      assert.equal((await jobGet(db, 1, jobId))?.state, state);
    });
  }

  it("is not held up by a faulty owner of another job that ends with it", async () => {
    const jobOwners = [await owner.anOwner(), await owner.anOwner(true), await owner.anOwner()];
    const { session, jobIds } = await aHolder(jobOwners);

    await dispatch.outcomes.report(session, jobIds.map(succeeded));

    const heard = await Promise.all(jobIds.map((jobId) => owner.heardOf(jobId)));
    assert.deepEqual(
      heard.flat().map((reaction) => reaction.failure),
      [null, "owner_failed", null],
    );
  });

  it("ends once when the answer to the commit is lost", async () => {
    const { session, jobId } = await aHolder([await owner.anOwner()]);
    db.loseCommit(brokenConnection());

    const stale = await dispatch.outcomes.report(session, [succeeded(jobId)]);

    assert.deepEqual(stale, []);
    assert.equal((await owner.heardOf(jobId)).length, 1);
  });

  it("does not end by a statement for plain jobs", async () => {
    const { jobId } = await aHolder([await owner.anOwner()]);

    const unmatched = await jobSucceed(db, [{ jobId, attempt: 1, result: "1", durationMs: 1 }]);

    assert.deepEqual(unmatched, [{ id: jobId, attempt: 1 }]);
    assert.equal((await jobGet(db, 1, jobId))?.state, "running");
  });

  it("has, after all this, one reaction for each end and none without an end", async () => {
    assert.equal(await owner.differences(), 0);
  });
});
