/** Attempts that begin and end: leases, outcomes, and workers that come and go with what they hold. */
import assert from "node:assert/strict";
import * as fc from "fast-check";

import { BATCH_BYTES_MAX } from "../../../src/base/limits.ts";
import { JOB_STATES, type Outcome } from "../../../src/engine/jobs/domain/job.ts";
import { decideOutcome } from "../../../src/engine/outcomes/domain/outcome.ts";
import {
  jobFinish,
  jobReschedule,
  jobSucceed,
} from "../../../src/engine/outcomes/store/job-finish.ts";
import { jobLease, jobRunning, laneQuotas } from "../../../src/engine/lease/store/job-lease.ts";
import { attemptRecorded } from "../../../src/engine/jobs/store/job-read.ts";
import { leaseBatchTidy } from "../../../src/engine/jobs/store/lease-batch.ts";
import { workerDetach } from "../../../src/engine/workers/store/worker.ts";
import { NO_OWNERS } from "../../../src/engine/jobs/transactions/job-owner.ts";
import {
  reapGoneWorker,
  reapWorker,
  releaseWorker,
  type ReapReport,
} from "../../../src/engine/outcomes/transactions/sweep.ts";
import { attachOne, seenWorker, aShare, present, workersOf } from "../a-job.ts";
import { command, pick, someJob, someWorker } from "./job-command.ts";
import type { JobModel, ModelJob } from "./job-model.ts";
import type { Tables } from "./job-tables.ts";

const BACK_OFF_MS = 2_000;
const BATCHES_MAX = 100;
const JOBS_MAX = 1_000;
const someQueues = fc.constantFrom([0], [1], [0, 1], [1, 0], [0, 1], [1, 0]);

export const lease = fc
  .record({ queues: someQueues, workers: fc.array(someWorker, { minLength: 1, maxLength: 5 }) })
  .map(({ queues, workers }) =>
    command(`lease from ${queues.join()} for ${workers.join()}`, async (model, tables) => {
      const laneIds = queues.map((queue) => present(tables.laneIds[queue]));
      const { rows: shares } = await laneQuotas(
        tables.db,
        laneIds.map((laneId) => aShare(laneId, workers.length)),
        workers.length,
      );
      const { rows } = await jobLease(
        tables.db,
        shares.map((share) => aShare(share.lane_id, share.count)),
        workers.map((worker) => present(tables.workerIds[worker])),
        BATCH_BYTES_MAX,
      );

      const expected = model.lease(queues, workers);
      assert.deepEqual(
        rows.map((row) => [row.id, row.attempt]),
        expected.map((job) => [job.id, job.attempt]),
      );
      assert.deepEqual(
        await workersOf(tables.db, rows),
        expected.map((job) => tables.workerIds[job.worker ?? -1]),
      );
    }),
  );

const ends = ["succeeded", "retry", "failed", "snoozed", "cancelled", "timed_out"] as const;

/** An outcome that reaches the server, of a running job or of an earlier attempt of it. */
interface Told {
  readonly job: ModelJob;
  readonly attempt: number;
  readonly outcome: Outcome;
  readonly delayMs: number | undefined;
  /** False: it was decided before the cancellation was requested. */
  readonly knowsOfCancel: boolean;
}

/** Several outcomes in one batch: of different jobs, of different attempts of one job, and of one attempt. */
export const end = fc
  .array(
    fc.record({
      which: someJob,
      ago: fc.constantFrom(0, 0, 0, 1),
      outcome: fc.constantFrom<Outcome>(...ends),
      delayMs: fc.constantFrom(undefined, 0, 1_000, 30_000),
      knowsOfCancel: fc.boolean(),
    }),
    { minLength: 1, maxLength: 4 },
  )
  .map((reports) =>
    command(
      `end together ${fc.stringify(reports)}`,
      async (model, tables) => {
        const running = model.in("running");
        const told = reports.map(({ which, ago, ...report }): Told => {
          const job = pick(running, which);
          return { ...report, job, attempt: job.attempt - ago };
        });

        const stale = await endTogether(tables, told);

        assert.deepEqual(
          stale,
          told.map((one) => !isTaken(model, one)),
        );
      },
      (model) => model.in("running").length > 0,
    ),
  );

/** The first outcome of a running attempt ends it. Another one is taken only when it repeats what is recorded. */
function isTaken(model: JobModel, { job, attempt, outcome, delayMs, knowsOfCancel }: Told) {
  if (job.state === "running" && job.attempt === attempt) {
    const policyMs = outcome === "snoozed" ? 0 : BACK_OFF_MS;
    model.end(job, outcome, delayMs ?? policyMs, knowsOfCancel);
  }
  return model.recorded.get(`${job.id} ${attempt}`) === outcome;
}

/** As outcomes.ts does it: looks, decides, writes. @returns whether each was refused as stale */
async function endTogether(
  { db, writer }: Tables,
  told: readonly Told[],
): Promise<readonly boolean[]> {
  const rows = await jobRunning(
    db,
    told.map(({ job }) => ({ id: job.id, attempt: job.attempt })),
  );
  const answers = told.map(({ job, attempt, outcome, delayMs, knowsOfCancel }) => {
    const row = present(rows.find(({ id }) => id === job.id));
    const isCurrent = attempt === row.attempt;
    const ended = {
      attempt,
      // What was known of an earlier attempt must not reach the row.
      failureCount: isCurrent ? row.failure_count : 70,
      lostCount: isCurrent ? row.lost_count : 70,
      maxAttempts: isCurrent ? row.max_attempts : 100,
      isCancelRequested: row.is_cancel_requested && knowsOfCancel,
      deadlineInMs: row.deadline_in_ms ?? undefined,
      retry: { strategy: "fixed", baseMs: BACK_OFF_MS, jitter: "none" },
    } as const;
    const decision = decideOutcome(ended, { kind: outcome, delayMs }, 0);
    const fence = { jobId: job.id, laneId: row.lane_id, attempt, durationMs: 5 };
    const stale = writer.write([
      { ...fence, ...decision, ...(outcome === "succeeded" && { result: "1" }) },
    ]);
    return stale.then((refs) => refs.length > 0);
  });
  return Promise.all(answers);
}

export const endStale = fc
  .record({
    which: someJob,
    outcome: fc.constantFrom<Outcome>(...ends),
    ago: fc.constantFrom(-1, 0, 1, 2),
  })
  .map(({ which, outcome, ago }) =>
    command(
      `report ${outcome} of ${which}, ${ago} attempts ago, without a lease`,
      async (model, tables) => {
        const job = pick(model.in(...JOB_STATES), which);
        // What runs under this very fence is not stale.
        const attempt = job.attempt - (job.state === "running" && ago === 0 ? 1 : ago);
        const fence = { jobId: job.id, attempt, durationMs: 5, failureCount: 9, lostCount: 9 };
        const told = { ...fence, outcome, error: undefined };

        const unmatched = [
          ...(await jobSucceed(tables.db, [{ ...fence, result: "1" }])),
          ...(await jobFinish(tables.db, [{ ...told, state: "dead" }])),
          ...(await jobReschedule(tables.db, [{ ...told, delayMs: 0 }])).filter(
            (row) => row.is_stale,
          ),
        ];
        const recorded = await attemptRecorded(tables.db, [{ id: job.id, attempt, outcome }]);

        assert.deepEqual(
          unmatched.map((row) => [row.id, row.attempt]),
          Array.from({ length: 3 }, () => [job.id, attempt]),
        );
        const isRecorded = model.recorded.get(`${job.id} ${attempt}`) === outcome;
        assert.equal(recorded.length === 1, isRecorded);
      },
      (model) => model.jobs.size > 0,
    ),
  );

export const detach = someWorker.map((number) =>
  command(
    `worker ${number} falls silent`,
    async (model, tables) => {
      const worker = present(model.workers[number]);

      await workerDetach(tables.db, [{ ...keyOf(tables, model, number), silentMs: 1_000 }]);

      worker.isDetached = true;
    },
    (model) => {
      const worker = model.workers[number];
      return worker?.isGone === false && !worker.isDetached;
    },
  ),
);

export const attach = fc
  .record({
    number: someWorker,
    newer: fc.constantFrom(1, 1, 1, 2, 0, -1),
    isRepeat: fc.boolean(),
  })
  .map(({ number, newer, isRepeat }) =>
    command(
      `worker ${number} connects, ${newer} newer${isRepeat ? ", repeated" : ""}`,
      async (model, tables) => {
        const worker = present(model.workers[number]);
        const connection = worker.connection + newer;

        const key = await attachOne(
          tables.db,
          { ...present(tables.newWorkers[number]), connection },
          isRepeat,
        );

        if (connection === 0 || worker.isGone || newer > 0 || (newer === 0 && isRepeat)) {
          // 0: a worker that does not count its connections.
          Object.assign(worker, {
            connection: connection || worker.connection + 1,
            isDetached: false,
            isGone: false,
          });
          assert.deepEqual(key, keyOf(tables, model, number));
        } else {
          assert.equal(key, undefined);
        }
      },
    ),
  );

export const reap = someWorker.map((number) =>
  command(`reap worker ${number}`, async (model, tables) => {
    const seen = await seenWorker(tables.db, keyOf(tables, model, number).id);
    const report = await reapWorker(tables.db, NO_OWNERS, seen);

    const { isDetached, isGone } = present(model.workers[number]);
    const lost = isDetached && !isGone ? number : undefined;
    expectTakenBack(tables, model, lost, report);
    takeBack(model, lost, "lost");
  }),
);

export const reapGone = fc.constant(
  command("reap what gone workers hold", async (model, tables) => {
    let report = await reapGoneWorker(tables.db, NO_OWNERS);
    // Of some there are batches only whose jobs are over.
    while (report.workers.length > 0 && report.jobIds.length === 0) {
      report = await reapGoneWorker(tables.db, NO_OWNERS);
    }

    const number = model.goneHolder();
    expectTakenBack(tables, model, number, report);
    takeBack(model, number, "snoozed", model.workers[number ?? 0]?.isDetached === false);
  }),
);

export const tidy = fc.constant(
  command("tidy what tells who holds what", async (_model, tables) => {
    // Of any age: they are of this very instant.
    await leaseBatchTidy(tables.db, -1, BATCHES_MAX, JOBS_MAX);
  }),
);

export const release = fc
  .record({ number: someWorker, isLate: fc.boolean() })
  .map(({ number, isLate }) =>
    command(
      `worker ${number} takes its leave${isLate ? " on a former connection" : ""}`,
      async (model, tables) => {
        const { id, connection } = keyOf(tables, model, number);
        const isHeard = !isLate && model.workers[number]?.isGone === false;

        const report = await releaseWorker(tables.db, NO_OWNERS, {
          id,
          connection: connection - (isLate ? 1 : 0),
        });

        const left = isHeard ? number : undefined;
        expectTakenBack(tables, model, left, report);
        takeBack(model, left, "snoozed", true);
      },
    ),
  );

function expectTakenBack(
  tables: Tables,
  model: JobModel,
  number: number | undefined,
  report: ReapReport,
): void {
  const held = number === undefined ? [] : model.heldBy(number);
  assert.deepEqual(
    [report.workers.map((worker) => worker.id), report.jobIds.toSorted()],
    [number === undefined ? [] : [tables.workerIds[number]], held.map((job) => job.id)],
  );
}

/** @param isUnstarted the jobs keep their queue timeouts */
function takeBack(
  model: JobModel,
  number: number | undefined,
  outcome: "lost" | "snoozed",
  isUnstarted = false,
): void {
  if (number === undefined) return;
  for (const job of model.heldBy(number)) {
    model.end(job, outcome, 0);
    if (isUnstarted) job.startBy = job.leasedStartBy;
  }
  present(model.workers[number]).isGone = true;
}

function keyOf(tables: Tables, model: JobModel, number: number) {
  return {
    id: present(tables.workerIds[number]),
    connection: present(model.workers[number]).connection,
  };
}
