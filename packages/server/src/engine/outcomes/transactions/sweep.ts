/**
 * Transactions that end work without an outcome from a worker. They expire jobs that have waited too long, and take back the jobs of
 * workers that are lost or have left. Safe to run on every server at the same time.
 */
import { ALL, type Among } from "../../../db/among.ts";
import { isolate } from "../../../db/isolate.ts";
import { isAtMostOnce } from "../../jobs/domain/at-most-once.ts";
import { lanesAtMostOnce } from "../../queues/store/lane.ts";
import { quarantineNote } from "../../background/store/quarantine.ts";
import type { Database } from "../../../db/db.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { decideOutcome, GIVEN_BACK, type ReportedOutcome } from "../domain/outcome.ts";
import type { RetryPolicy } from "../../jobs/domain/retry.ts";
import { jobExpired, jobLockExpired } from "../../jobs/store/job-change.ts";
import { jobLeasedAmong } from "../../lease/store/job-lease.ts";
import { leaseBatchRestore, leaseBatchTake } from "../../jobs/store/lease-batch.ts";
import { ownerOf } from "../../jobs/store/owner.ts";
import {
  workerEventInsert,
  workerGoneWithLeases,
  workerLeave,
  workerTakeLost,
  workerWasLost,
  type WorkerKey,
  type WorkerVersion,
} from "../../workers/store/worker.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import { endAttemptsIn, endedAttempt, endIdleJobs, type AttemptEnd } from "./end-jobs.ts";
import { lockOwners, type JobOwners } from "../../jobs/transactions/job-owner.ts";

/** The outcome of an attempt whose worker's lease has expired. */
const LOST: ReportedOutcome = {
  kind: "lost",
  error: { code: "worker_lost", message: "The worker's lease expired without a heartbeat." },
};

/** Ends up to `limit` jobs that wait past their queue timeout or deadline. */
export function expireJobs(
  database: Database,
  owners: JobOwners,
  limit: number,
  among: Among = ALL,
): Promise<{ readonly endedIds: readonly string[]; readonly effects: Effects }> {
  return database.transaction(async (tx) => {
    // Owners must be locked before their jobs. So the jobs are first read without a lock, and checked again when they are locked.
    const expired = await jobExpired(tx, limit, among);
    if (expired.length === 0) return { endedIds: [], effects: NO_EFFECTS };
    await lockOwners(tx, owners, expired.map(ownerOf));
    const locked = await jobLockExpired(
      tx,
      expired.map((row) => row.id),
    );
    return endIdleJobs(
      tx,
      owners,
      locked.map((row) => row.id),
      "dead",
    );
  });
}

/** What was taken back, and from whom. */
export interface ReapReport {
  readonly workers: readonly { readonly id: number; readonly name: string }[];
  readonly jobIds: readonly string[];
  readonly effects: Effects;
}

/**
 * Takes back the jobs of a worker whose lease is over: they are queued at once, or end when they were cancelled, are
 * past their deadline or were lost too often. Changes nothing when the worker has connected again or renewed its lease.
 */
export function reapWorker(
  database: Database,
  owners: JobOwners,
  seen: WorkerVersion,
): Promise<ReapReport> {
  return database.transaction(async (tx) => {
    const lost = await workerTakeLost(tx, seen);
    await noteGone(tx, "worker_lost", lost);
    return takeBack(tx, owners, lost, LOST);
  });
}

/**
 * Takes back the jobs of one worker that is gone, but got jobs from a lease that was in progress when it went. If these jobs have ended,
 * only the worker's lease batches are deleted.
 */
export function reapGoneWorker(
  database: Database,
  owners: JobOwners,
  among: Among = ALL,
): Promise<ReapReport> {
  return database.transaction(async (tx) => {
    const gone = await workerGoneWithLeases(tx, 1, among);
    // `mayHaveBegun` changes the end only of at-most-once jobs (`idempotent: false`). Other jobs are queued again either way, and
    // `isUnstarted` restores their queue timeout. A lost worker can have started a job that is found here only because an earlier
    // `takeBack` has failed on it. Such a job must end in doubt, or it could charge a card twice. A worker that left in order has started
    // none of its remaining jobs, so they are queued again instead of dying in doubt.
    const mayHaveBegun = gone[0] && (await workerWasLost(tx, gone[0].id));
    return takeBack(tx, owners, gone, { ...GIVEN_BACK, mayHaveBegun, isUnstarted: !mayHaveBegun });
  });
}

/**
 * Marks a worker gone that has left in order, and takes back at once the jobs that are still leased to it. They were on their way when the
 * worker closed its stream, so no handler has started them.
 */
export function releaseWorker(
  database: Database,
  owners: JobOwners,
  key: WorkerKey,
): Promise<ReapReport> {
  return database.transaction(async (tx) => {
    const left = await workerLeave(tx, key);
    await noteGone(tx, "worker_left", left);
    return takeBack(tx, owners, left, { ...GIVEN_BACK, isUnstarted: true });
  });
}

async function noteGone(
  tx: Transaction,
  kind: Parameters<typeof workerEventInsert>[1],
  workers: ReapReport["workers"],
): Promise<void> {
  if (workers.length === 0) return;
  await workerEventInsert(
    tx,
    kind,
    workers.map(({ id }) => id),
  );
}

async function takeBack(
  tx: Transaction,
  owners: JobOwners,
  workers: ReapReport["workers"],
  outcome: ReportedOutcome,
): Promise<ReapReport> {
  const ends: AttemptEnd[] = [];
  for (const { id } of workers) ends.push(...(await endsOf(tx, id, outcome)));
  await lockOwners(
    tx,
    owners,
    ends.map(({ owner }) => owner),
  );
  // Each try has a savepoint, so that one job that cannot end does not keep the worker's other jobs from being taken back.
  const effects = await isolate(
    ends,
    async (some) =>
      (await tx.savepoint((savepoint) => endAttemptsIn(savepoint, owners, some))).effects,
    async ({ jobId }, error) => {
      // The job stays with its worker. `endsOf` has deleted its lease batch, without which `reapGoneWorker` would never find it.
      await leaseBatchRestore(tx, jobId);
      await quarantineNote(tx, {
        loop: "reap_gone_workers",
        item: `job ${jobId}`,
        error,
        isRetried: true,
      });
      return NO_EFFECTS;
    },
  );
  const { returned = [], ...others } = mergeEffects(effects);
  const requeuedLaneIds = [
    ...new Set([...(others.requeuedLaneIds ?? []), ...returned.map(({ laneId }) => laneId)]),
  ];
  return {
    workers,
    jobIds: ends.map((end) => end.jobId),
    // The jobs keep their queue positions, which may be before the point where the next lease would start its search.
    effects: { ...others, requeuedLaneIds },
  };
}

/** Deletes a worker's lease batches, and decides for each of its running jobs what follows from this outcome. */
async function endsOf(
  tx: Transaction,
  workerId: number,
  outcome: ReportedOutcome,
): Promise<readonly AttemptEnd[]> {
  const rows = await jobLeasedAmong(tx, workerId, await leaseBatchTake(tx, workerId));
  if (rows.length === 0) return [];
  const lanes = await lanesAtMostOnce(tx, [...new Set(rows.map((row) => row.lane_id))], workerId);
  return rows.map((row) => {
    const once = {
      isAtMostOnce:
        isAtMostOnce(row.options) || isAtMostOnce(row.task_options) || lanes.has(row.lane_id),
    };
    return {
      jobId: row.id,
      attempt: row.attempt,
      laneId: row.lane_id,
      owner: ownerOf(row.owner),
      permits: row.permits ?? undefined,
      durationMs: undefined,
      ...once,
      ...decideOutcome({ ...endedAttempt(row, AT_ONCE), ...once }, outcome, 0),
    };
  });
}

const AT_ONCE: RetryPolicy = { strategy: "fixed", baseMs: 0, jitter: "none" };
