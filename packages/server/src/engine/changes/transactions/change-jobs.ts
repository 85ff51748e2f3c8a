/**
 * The transactions that cancel and redrive jobs, singly or by filter.
 *
 * A cancel ends a job that is not running. For a running job it only records a request, and the worker's outcome ends the job. Owners are
 * locked before their jobs, because they react to the end (jobs/transactions/job-owner.ts).
 *
 * A redrive moves a dead job's row back to `baton.job`. The job's unique key was free while it was dead, so another job may have taken
 * it. The job then stays dead. So does a job whose work a copy has taken over (jobs/store/work-copy.ts).
 *
 * The engine cancels jobs here too (`cancelJobsIn`): those of a run that ends, those that a newer tick replaces, and those that a limit
 * drops or replaces. A dead step is not redriven here: its run repeats it (`JobOwner.redrive`).
 */
import { isolate } from "../../../db/isolate.ts";
import { AppError, jobNotFound } from "../../../base/errors.ts";
import { FILTER_CHANGE_LIMIT_DEFAULT, FILTER_CHANGE_LIMIT_MAX } from "../../../base/limits.ts";
import type { Database, Db } from "../../../db/db.ts";
import { isDuplicateError } from "../../../db/errors.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { LIVE_STATES, type JobState } from "../../jobs/domain/job.ts";
import type { JobFilter } from "../../jobs/domain/job-filter.ts";
import * as store from "../../jobs/store/job-change.ts";
import { jobIsThere } from "../../jobs/store/job-read.ts";
import { ownerOf } from "../../jobs/store/owner.ts";
import { jobRivals } from "../../jobs/store/work-copy.ts";
import { mergeEffects, type Effects } from "../../jobs/transactions/effects.ts";
import { endIdleJobs } from "../../outcomes/transactions/end-jobs.ts";
import { lockOwners, type JobOwners } from "../../jobs/transactions/job-owner.ts";

export interface CancelJobsResult {
  readonly cancelledIds: readonly string[];
  /** Running jobs whose workers are told to stop them. */
  readonly requestedIds: readonly string[];
  readonly hasMore: boolean;
  readonly effects: Effects;
}

/**
 * Ends a job that does not run, or notes on a running one that it should stop.
 *
 * @param isRepeat it follows a try whose answer was lost, which may have cancelled the job
 * @throws AppError job_not_found, job_finished
 */
export function cancelJob(
  database: Database,
  owners: JobOwners,
  namespaceId: number,
  jobId: string,
  reason: string | undefined,
  isRepeat = false,
): Promise<CancelJobsResult> {
  return database.transaction(async (tx) => {
    await lockOwners(tx, owners, (await store.jobOwner(tx, jobId)).map(ownerOf));
    const job = await lockMoving(tx, namespaceId, jobId, [store.jobLock, store.finishedLock]);
    // Only the row of a live job is read with `worker_id`.
    if ("worker_id" in job) return cancelLocked(tx, owners, [job], reason);
    // The lost try has probably cancelled the job. `job_finished` would report a failure for a cancel that has succeeded.
    if (isRepeat && job.state === "cancelled") {
      const effects = { changedJobIds: [jobId] };
      return { cancelledIds: [jobId], requestedIds: [], hasMore: false, effects };
    }
    throw new AppError(
      "job_finished",
      `Cannot cancel job ${jobId}: it ${job.state === "succeeded" ? "has" : "is"} already ${job.state}.`,
      { jobId, state: job.state },
    );
  });
}

/** The same for up to `limit` live jobs that match, oldest first. @throws AppError invalid_argument */
export function cancelJobs(
  database: Database,
  owners: JobOwners,
  namespaceId: number,
  filter: JobFilter,
  limit: number | undefined,
  reason: string | undefined,
): Promise<CancelJobsResult> {
  const most = checkLimit(limit);
  const states = statesWithin(filter, LIVE_STATES, "cancel");
  return database.transaction(async (tx) => {
    const found = await store.jobFind(tx, namespaceId, states, filter, most + 1);
    const result = await cancelFound(tx, owners, found.slice(0, most), states, reason);
    return { ...result, hasMore: found.length > most };
  });
}

/** Cancels those of the found jobs that are still in these states. */
export async function cancelFound(
  tx: Transaction,
  owners: JobOwners,
  found: Awaited<ReturnType<typeof store.jobFind>>,
  states: readonly JobState[],
  reason: string | undefined,
): Promise<CancelJobsResult> {
  await lockOwners(tx, owners, found.map(ownerOf));
  const locked = await store.jobLockMany(
    tx,
    found.map((row) => row.id),
    states,
  );
  return cancelLocked(tx, owners, locked, reason);
}

/** Cancels those of these jobs that live. @param jobIds whose owners this transaction has locked */
export async function cancelJobsIn(
  tx: Transaction,
  owners: JobOwners,
  jobIds: readonly string[],
  reason: string,
): Promise<Effects> {
  const locked = await store.jobLockMany(tx, jobIds, LIVE_STATES);
  const { effects } = await cancelLocked(tx, owners, locked, reason);
  return effects;
}

/**
 * Applies the limits that are in force to jobs that this transaction has redriven. Limits may have changed while the jobs were dead.
 *
 * @returns the jobs, with the lanes that they have afterwards
 */
export type LimitRedriven = (
  tx: Transaction,
  namespaceId: number,
  jobs: MovedJobs,
) => Promise<MovedJobs>;

/**
 * Puts a dead job back to its queue.
 *
 * @param callerTasks of a restricted caller, who must not learn the ids of other tasks' jobs
 * @throws AppError job_not_found, job_not_dead, unique_conflict, change_refused
 */
export function redriveJob(
  database: Database,
  limitRedriven: LimitRedriven,
  namespaceId: number,
  jobId: string,
  callerTasks?: ReadonlySet<string>,
): Promise<readonly number[]> {
  return database.transaction(async (tx) => {
    const uniqueKey = await lockDead(tx, namespaceId, jobId);
    for (;;) {
      await refuseTakenKey(tx, jobId, uniqueKey, callerTasks);
      const moved = await limitRedriven(tx, namespaceId, await redriveLocked(tx, [jobId]));
      if (moved.length > 0) return moved.map((row) => row.lane_id);
      // Another job took the unique key between the check and the insert. The next check refuses with that job's id, unless it has already
      // ended.
    }
  });
}

/** Changes nothing. @throws what {@link redriveJob} would throw now */
export function checkRedrive(
  database: Database,
  namespaceId: number,
  jobId: string,
  callerTasks?: ReadonlySet<string>,
): Promise<void> {
  return database.transaction(async (tx) =>
    refuseTakenKey(tx, jobId, await lockDead(tx, namespaceId, jobId), callerTasks),
  );
}

/** @returns its unique key @throws AppError job_not_found, job_not_dead, change_refused */
async function lockDead(tx: Db, namespaceId: number, jobId: string): Promise<string | null> {
  const job = await lockMoving(tx, namespaceId, jobId, [store.finishedLock, store.jobLock]);
  // Only the row of a finished job is read with `unique_key`. The first test only narrows the type, because a live job is never dead.
  if (!("unique_key" in job) || job.state !== "dead") {
    throw new AppError(
      "job_not_dead",
      `Cannot redrive job ${jobId}: it is ${job.state}, not dead.`,
      { jobId, state: job.state },
    );
  }
  const rival = (await jobRivals(tx, [jobId])).get(jobId.toLowerCase());
  if (rival?.role === "original")
    throw new AppError(
      "change_refused",
      `Cannot redrive job ${jobId}: it is a copy, and its original ${rival.id} is unfinished or has succeeded. To do the work once more, submit a new job.`,
      { jobId, reason: "repaired", originalId: rival.id },
    );
  const copyId = rival?.id;
  if (copyId !== undefined)
    throw new AppError(
      "change_refused",
      `Cannot redrive job ${jobId}: its copy ${copyId} has taken over its work. If that copy is dead, redrive it. To do the work once more, submit a new job.`,
      { jobId, reason: "repaired", copyId },
    );
  return job.unique_key;
}

/**
 * Redrives up to `limit` dead jobs that match, oldest first. Jobs stay dead if they are steps of runs, are in doubt, have a copy, or a
 * live job has taken their unique key.
 *
 * @returns their lanes, one for each job
 * @throws AppError invalid_argument
 */
export function redriveJobs(
  database: Database,
  limitRedriven: LimitRedriven,
  namespaceId: number,
  filter: JobFilter,
  limit: number | undefined,
): Promise<
  { readonly laneIds: readonly number[]; readonly hasMore: boolean } & Partial<store.LeftOut>
> {
  const most = checkLimit(limit);
  // Only refuses. The statements below ignore the filter's states, so without this a filter for queued jobs would redrive dead ones.
  statesWithin(filter, ["dead"], "redrive");
  return database.transaction(async (tx) => {
    const { moved, hasMore } = await redriveFound(tx, limitRedriven, namespaceId, filter, most);
    // Callers repeat this while `hasMore` is true. The jobs that stay dead are counted only in the last call, because the count reads all
    // dead jobs that match.
    const laneIds = moved.map((row) => row.lane_id);
    if (hasMore) return { laneIds, hasMore };
    const { inDoubtCount, repairedCount } = await store.deadCountLeftOut(tx, namespaceId, filter);
    return {
      laneIds,
      hasMore,
      ...(inDoubtCount > 0 && { inDoubtCount }),
      ...(repairedCount > 0 && { repairedCount }),
    };
  });
}

/** Redrives up to `most` dead jobs that match and can be redriven; of several whose unique keys conflict, the oldest. */
export async function redriveFound(
  tx: Transaction,
  limitRedriven: LimitRedriven,
  namespaceId: number,
  filter: JobFilter,
  most: number,
): Promise<{
  readonly moved: MovedJobs;
  readonly hasMore: boolean;
}> {
  const locked = await store.deadLockMany(tx, namespaceId, filter, most + 1);
  // A copy may have committed between the snapshot of that statement and its lock.
  const copies = await jobRivals(
    tx,
    locked.map(({ id }) => id),
  );
  // Only an optimisation. Two dead jobs of a lane can have one unique key, and only one can be live. `redriveLocked` would leave out the
  // second too, but only after a series of failed inserts.
  const keys = new Set<string>();
  const chosen = locked.slice(0, most).filter(({ id, lane_id: laneId, unique_key: uniqueKey }) => {
    if (copies.has(id)) return false;
    if (uniqueKey === null) return true;
    const key = `${laneId} ${uniqueKey}`;
    const isFirst = !keys.has(key);
    keys.add(key);
    return isFirst;
  });
  const moved = await redriveLocked(
    tx,
    chosen.map((row) => row.id),
  );
  return { moved: await limitRedriven(tx, namespaceId, moved), hasMore: locked.length > most };
}

type MovedJobs = Awaited<ReturnType<typeof store.jobRedrive>>;

/**
 * Redrives locked dead jobs, except those whose unique key another job has taken since it was checked. Such a job fails the insert, so
 * the batch is halved until only that job is left out. Otherwise one concurrent submit would roll back the redrive of all the others.
 */
async function redriveLocked(tx: Transaction, jobIds: readonly string[]): Promise<MovedJobs> {
  const moved = await isolate(
    jobIds,
    (some) => tx.savepoint((savepoint) => store.jobRedrive(savepoint, some)),
    () => [],
    (error) => !isDuplicateError(error),
  );
  return moved.flat();
}

type LockStatement<Row> = (tx: Db, namespaceId: number, jobId: string) => Promise<readonly Row[]>;

/**
 * Locks a live or finished job. A job can move from one table to the other between the two statements, so it is missing
 * only when a single statement, which sees both tables at one instant, does not find it. Without that check, a cancel that races with
 * a redrive could report `job_not_found` for a job that exists.
 *
 * @param locks one statement for each table, the likelier first
 * @throws AppError job_not_found
 */
async function lockMoving<One, Other>(
  tx: Db,
  namespaceId: number,
  jobId: string,
  [first, second]: readonly [LockStatement<One>, LockStatement<Other>],
): Promise<One | Other> {
  for (;;) {
    const job =
      (await first(tx, namespaceId, jobId))[0] ?? (await second(tx, namespaceId, jobId))[0];
    if (job !== undefined) return job;
    if (!(await jobIsThere(tx, namespaceId, jobId))) throw jobNotFound(jobId);
  }
}

async function cancelLocked(
  tx: Transaction,
  owners: JobOwners,
  jobs: readonly store.LockedJob[],
  reason: string | undefined,
): Promise<CancelJobsResult> {
  const idle = jobs.filter((job) => job.state !== "running").map((job) => job.id);
  const running = jobs.filter((job) => job.state === "running").map((job) => job.id);
  const requested = running.length > 0 ? await store.jobRequestCancel(tx, running, reason) : [];
  const ended = await endIdleJobs(tx, owners, idle, "cancelled", reason);
  const message = reason ?? "The job was cancelled.";
  const stops = requested.map((row) => ({
    jobId: row.id,
    attempt: row.attempt,
    workerId: row.worker_id,
    message,
  }));
  const requestedIds = requested.map((row) => row.id);
  return {
    cancelledIds: ended.endedIds,
    requestedIds,
    hasMore: false,
    effects: mergeEffects([ended.effects, { stops, changedJobIds: requestedIds }]),
  };
}

async function refuseTakenKey(
  tx: Db,
  jobId: string,
  uniqueKey: string | null,
  callerTasks: ReadonlySet<string> | undefined,
): Promise<void> {
  if (uniqueKey === null) return;
  const [holder] = await store.deadKeyHolders(tx, jobId);
  if (holder === undefined) return;
  const isShown = callerTasks?.has(holder.task) ?? true;
  throw new AppError(
    "unique_conflict",
    `Cannot redrive job ${jobId}: ${isShown ? `unfinished job ${holder.id}` : "another job"} has the same unique key.`,
    { jobId, ...(isShown && { holderId: holder.id }) },
  );
}

function checkLimit(limit: number | undefined): number {
  const most = limit ?? FILTER_CHANGE_LIMIT_DEFAULT;
  if (Number.isInteger(most) && most >= 1 && most <= FILTER_CHANGE_LIMIT_MAX) return most;
  throw new AppError(
    "invalid_argument",
    `limit must be a whole number from 1 to ${FILTER_CHANGE_LIMIT_MAX}, got ${most}.`,
  );
}

/** @throws AppError invalid_argument: the filter names a state in which jobs cannot be changed so */
export function statesWithin(
  filter: JobFilter,
  possible: readonly JobState[],
  verb: string,
): readonly JobState[] {
  if (filter.states === undefined || filter.states.length === 0) return possible;
  const bad = filter.states.find((state) => !possible.includes(state));
  if (bad === undefined) return filter.states;
  throw new AppError(
    "invalid_argument",
    `Cannot ${verb} jobs in state ${bad}. Possible states: ${possible.join(", ")}.`,
  );
}
