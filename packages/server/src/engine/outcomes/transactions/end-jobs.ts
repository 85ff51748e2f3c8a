/**
 * Ends attempts and jobs. Every end goes through this file, so that no job ends without its owner's reaction or keeps its permits.
 *
 * A plain job has neither an owner nor permits, and ends by a single statement. Any other job is attended, and ends in a transaction. There
 * its owner (a run or a schedule) reacts, and its permits go to the next jobs. If these were separate commits, a crash between them would
 * leave a run waiting for a step that has ended, or a limit full for ever. The statements for plain jobs skip attended ones.
 *
 * Locks are taken in this order: worker, owners, jobs, everything else.
 */
import { rangesOf } from "../../jobs/domain/position-ranges.ts";
import type { Database, Db } from "../../../db/db.ts";
import { isDatabaseTrouble } from "../../../db/errors.ts";
import { readingAfter, type Transaction } from "../../../db/transaction.ts";
import type { Permits } from "../../limits/domain/job-limit.ts";
import type { LimitReport } from "../../limits/domain/limit-report.ts";
import { fenceOf, type AttemptRef, type Owner } from "../../jobs/domain/job.ts";
import type { EndedAttempt } from "../domain/outcome.ts";
import type { RetryPolicy } from "../../jobs/domain/retry.ts";
import { POISON_CRASHES } from "../../lease/domain/poison-jobs.ts";
import type { AttemptKey } from "../../jobs/store/fence.ts";
import {
  attemptOwned,
  jobEnd,
  jobFinish,
  jobLockRunning,
  jobReschedule,
  jobSucceed,
  type FinishedAttempt,
  type Ownership,
  type RescheduledAttempt,
} from "../store/job-finish.ts";
import { logAppend } from "../store/job-notes.ts";
import type { RunningJob } from "../../lease/store/job-lease.ts";
import { ownerOf } from "../../jobs/store/owner.ts";
import { ticketEnd } from "../../ordering/store/ticket.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import {
  lockOwners,
  lockToReact,
  reactToEnds,
  type EndedJob,
  type JobOwners,
} from "../../jobs/transactions/job-owner.ts";
import {
  givePermitsBack,
  keepReservations,
  queueReplacements,
} from "../../limits/transactions/permits.ts";
import { applyReports, excusedWaits } from "../../limits/transactions/limit-reports.ts";
import { passTickets } from "../../ordering/transactions/tickets.ts";

/** How an attempt ends, as it was decided. */
export type AttemptEnd = Pick<EndedJob, "isAtMostOnce" | "cause"> & {
  readonly owner?: Owner | undefined;
  /** The permits that the job takes from limits. If they are missing here, they are read from its row. */
  readonly permits?: Permits | undefined;
  readonly report?: LimitReport | undefined;
  /** The retry that takes the place of this end if a circuit breaker excuses its failure. */
  readonly ifExcused?: Pick<RescheduledAttempt, "delayMs" | "failureCount" | "error"> | undefined;
  /** See limits/store/reservation.ts. */
  readonly keptLimit?: string | undefined;
  /** The lane of the job. */
  readonly laneId: number;
} & (
    | ({ readonly kind: "finish" } & FinishedAttempt)
    | ({ readonly kind: "reschedule" } & RescheduledAttempt)
  );

type Finish = Extract<AttemptEnd, { readonly kind: "finish" }>;
type OwnedFinish = Finish & { readonly owner: Owner };
type Reschedule = Extract<AttemptEnd, { readonly kind: "reschedule" }>;

export interface EndedAttempts {
  /** Fences under which no job ran: these attempts had ended before. */
  readonly unmatched: readonly AttemptKey[];
  readonly effects: Effects;
}

/** What a decision needs to know of a running row. @param retry unless the job brings its own */
export function endedAttempt(row: RunningJob, retry: RetryPolicy): EndedAttempt {
  return {
    attempt: row.attempt,
    failureCount: row.failure_count,
    lostCount: row.lost_count,
    maxAttempts: row.max_attempts,
    isCancelRequested: row.is_cancel_requested,
    deadlineInMs: row.deadline_in_ms ?? undefined,
    retry,
    blockedError: row.blocked_error ?? undefined,
    batch: row.batch ?? undefined,
  };
}

/**
 * Ends attempts, and the jobs that are not tried again. Safe to retry after a lost response: the fences of what was committed match nothing
 * any more.
 *
 * @param attempts distinct fences. A missing owner is read from the job's row
 * @param onFallback called when the fast path for owned jobs fails for another reason than a stale fence. They end by the slow path
 */
export function endAttempts(
  database: Database,
  owners: JobOwners,
  attempts: readonly AttemptEnd[],
  onFallback?: (error: unknown) => void,
): Promise<EndedAttempts> {
  return endEach(database, attempts, async (attended) => {
    if (attended.every(isOwnedAlone)) {
      try {
        const effects = await endOwnedAtOnce(database, owners, attended);
        if (effects !== "stale") return { unmatched: [], effects };
      } catch (error) {
        if (isDatabaseTrouble(error)) throw error;
        onFallback?.(error);
      }
    }
    return database.transaction((tx) =>
      endAttended(tx, owners, attended, lockOwners(tx, owners, ownersOf(attended))),
    );
  });
}

/**
 * Like {@link endAttempts}, within a transaction that has locked no jobs yet.
 *
 * @param attempts with the owners that their rows name
 */
export async function endAttemptsIn(
  tx: Transaction,
  owners: JobOwners,
  attempts: readonly AttemptEnd[],
): Promise<EndedAttempts> {
  await lockOwners(tx, owners, ownersOf(attempts));
  return endEach(tx, attempts, (attended) => endAttended(tx, owners, attended));
}

/**
 * Ends jobs that are not running, lets their owners react, and passes on their tickets. They end as `dead` when they have expired
 * (sweep.ts). They end as `cancelled` after a cancel, also of a job whose lease is undone, or when a debounce replaces them.
 *
 * @param jobIds locked by this transaction, after the owners of these jobs
 * @returns the ids of those that ended
 */
export async function endIdleJobs(
  tx: Transaction,
  owners: JobOwners,
  jobIds: readonly string[],
  state: "cancelled" | "dead",
  reason?: string,
): Promise<{ readonly endedIds: readonly string[]; readonly effects: Effects }> {
  if (jobIds.length === 0) return { endedIds: [], effects: NO_EFFECTS };
  const rows = await jobEnd(tx, jobIds, state, reason);
  const owned = rows.flatMap((row): EndedJob[] => {
    const owner = ownerOf(row);
    const error = row.error ?? undefined;
    if (owner === undefined) return [];
    const once = row.is_at_most_once === true && { isAtMostOnce: true };
    return [
      { jobId: row.id, attempt: row.attempt, state, owner, result: undefined, error, ...once },
    ];
  });
  const endedIds = rows.map((row) => row.id);
  const ordered = rows.filter((row) => row.has_turn).map(({ id }) => ({ jobId: id, state }));
  const passed = await passTickets(tx, ordered);
  const reaction = await reactToEnds(tx, owners, owned);
  const returning = await queueReplacements(tx, rows);
  const endings = rows.map((row) => ({ laneId: row.lane_id, state }));
  const effects = [{ changedJobIds: endedIds, endings }, passed, reaction, returning];
  return { endedIds, effects: mergeEffects(effects) };
}

/** Writes the ends that need no transaction, and passes the attended ones to `endAttendedOnes`. */
async function endEach(
  db: Db,
  attempts: readonly AttemptEnd[],
  endAttendedOnes: (attended: readonly AttemptEnd[]) => Promise<EndedAttempts>,
): Promise<EndedAttempts> {
  const changedJobIds = attempts.map((end) => end.jobId);
  // A retry does not end the job, so its owner need not react. Without permits, it is a single statement.
  const reschedules = attempts.filter(isReschedule).filter((end) => end.permits === undefined);
  const moved = reschedules.length === 0 ? NOTHING_MOVED : await reschedule(db, reschedules);
  const plain: Finish[] = [];
  const attended: AttemptEnd[] = [];
  for (const end of moved.cancelled.length === 0 ? attempts : [...attempts, ...moved.cancelled]) {
    if (end.permits !== undefined) attended.push(end);
    else if (end.kind === "reschedule") continue;
    else if (hasOwner(end)) attended.push(end);
    else plain.push(end);
  }
  const unfinished = await finish(db, plain, "plain");
  const endings = [...moved.endings, ...matching(plain, unfinished)];
  const unmatched = moved.unmatched.length === 0 ? unfinished : [...moved.unmatched, ...unfinished];
  if (unmatched.length === 0 && attended.length === 0) {
    return { unmatched, effects: { ...moved.effects, changedJobIds, endings } };
  }
  // A fence also matches nothing if the job has an owner or permits that the caller did not know of, such as those of a new limit. Such an
  // outcome is not stale, and must be written as attended. Otherwise the worker's result would be refused, and the job would stay `running`
  // until `Workers.pollOnce` sends it to the worker again, so that its handler runs twice.
  const found =
    unmatched.length === 0 ? [] : await findAttended(db, [...reschedules, ...plain], unmatched);
  attended.push(...found);
  const ended = attended.length === 0 ? undefined : await endAttendedOnes(attended);
  const effects = { ...moved.effects, changedJobIds, endings };
  return {
    unmatched: [...without(unmatched, found), ...(ended?.unmatched ?? [])],
    effects: mergeEffects([effects, ended?.effects ?? NO_EFFECTS]),
  };
}

/** Ends jobs that have limits and no owner. */
async function endLimited(tx: Transaction, ends: readonly Finish[]): Promise<EndedAttempts> {
  const [running, unmatched] = await Promise.all([
    // The permits are read from the rows before these are deleted. Limits can change, so a job may have more than when it started.
    jobLockRunning(tx, ends.map(keyOf)),
    finish(tx, ends, "limited"),
  ]);
  const endings = matching(ends, unmatched);
  await ticketEnd(tx.unawaited(), endings, true);
  const returning = await givePermitsBack(tx, running);
  return { unmatched, effects: mergeEffects([{ endings }, returning]) };
}

/**
 * The fast path: ends jobs that have an owner and no limits in two round trips. The first locks the owners and ends the jobs, and the
 * second has the owners' writes and the commit. The owners decide while PostgreSQL still ends the jobs.
 *
 * @returns `stale` if one of the attempts had ended before. Nothing is written then, and {@link endAttended} ends the others
 * @throws when an owner fails
 */
function endOwnedAtOnce(
  database: Database,
  owners: JobOwners,
  ends: readonly OwnedFinish[],
): Promise<Effects | "stale"> {
  // All transactions lock jobs in the order of their ids, so that they cannot deadlock.
  const inOrder = ends.toSorted((a, b) => (a.jobId < b.jobId ? -1 : 1));
  let isStale = false;
  const ending = database.transaction(async (tx) => {
    const locking = lockToReact(tx, owners, ownersOf(ends));
    const finishing = finish(tx, inOrder, "unlimited").then((unmatched) => {
      isStale = unmatched.length > 0;
      // The owners are already reacting to all these outcomes, including the stale one. Throwing rolls that back. Otherwise a run would
      // continue with the result of an attempt that no longer counts, while the job may be running again elsewhere.
      if (isStale) throw new Error("not all of these attempts run");
    });
    // `finishing` is awaited below. Until then, its rejection must not count as unhandled.
    finishing.catch(() => undefined);
    // Owners cache what they read, and a cache survives a rollback. So their reads wait until it is certain that no outcome is stale.
    const guarded = readingAfter(tx, finishing);
    const reactions = await locking;
    const effects: Effects[] = [{ endings: ends }];
    for (const [kind, jobs] of Map.groupBy(ends, ({ owner }) => owner.kind)) {
      const react = reactions.get(kind);
      if (react !== undefined) effects.push(await react(guarded, jobs));
    }
    await finishing;
    return mergeEffects(effects);
  });
  return ending.catch((error: unknown) => {
    if (isStale && !isDatabaseTrouble(error)) return "stale";
    throw error;
  });
}

/**
 * Ends attempts together with the reaction of the owners of their jobs, and gives their permits back.
 *
 * @param locking the statement that locks the owners, already sent. Absent: they are locked
 */
async function endAttended(
  tx: Transaction,
  owners: JobOwners,
  ends: readonly AttemptEnd[],
  locking?: Promise<void>,
): Promise<EndedAttempts> {
  if (ends.every(isLimitedFinish)) return endLimited(tx, ends);
  const [running] = await Promise.all([jobLockRunning(tx, ends.map(keyOf)), locking]);
  const rows = new Map(running.map((row) => [fenceOf(row.id, row.attempt), row]));
  // Stale ends are dropped here, because the owners react to every finished end below, whether or not its statement has matched a row.
  // Otherwise a run would continue with the late result of an attempt that was lost or has timed out, while its job is being retried.
  const current = ends.flatMap((end) => {
    const row = rows.get(fenceOf(end.jobId, end.attempt));
    return row ? [{ ...end, permits: row.permits ?? undefined, startedAtMs: row.leased_ms }] : [];
  });
  const excused = await excusedWaits(tx, current);
  const matched = current.map((end) => withExcuse(end, excused.get(end)));
  const reschedules = matched.filter(isReschedule);
  const moved = reschedules.length === 0 ? NOTHING_MOVED : await reschedule(tx, reschedules, true);
  const finished = [...matched.filter(isFinish), ...moved.cancelled];
  const endings = [...moved.endings, ...finished];
  const isLimited = running.some(({ permits }) => permits !== null);
  // The tickets are updated before the owners react, because an owner may continue past a dead job or repeat it.
  if (isLimited) await ticketEnd(tx.unawaited(), endings, true);
  const [, reaction] = await Promise.all([
    // Sent first, so that the owners' writes can be rolled back without undoing the end of the jobs.
    finish(tx, finished, "owned"),
    reactToEnds(tx, owners, finished.filter(hasOwner)),
  ]);
  if (isLimited) await keepReservations(tx, moved.endings);
  const returning = await givePermitsBack(tx, running);
  const { effects: reported, warnings } = await applyReports(tx, current);
  if (warnings.length > 0) await logAppend(tx, warnings);
  return {
    unmatched: without(ends.map(keyOf), matched),
    effects: mergeEffects([reaction, moved.effects, returning, reported, { endings }]),
  };
}

/** @param waitMs set if a circuit breaker excuses the attempt's failure */
function withExcuse(end: AttemptEnd, waitMs: number | undefined): AttemptEnd {
  const { ifExcused } = end;
  if (ifExcused === undefined || waitMs === undefined) return end;
  // A final state must not stay on the retry. Tickets and metrics would take the job for dead, and later jobs of its key would overtake it.
  const { state: _state, ...attempt } = { state: undefined, ...end };
  const delayMs = Math.max(ifExcused.delayMs, waitMs);
  return { ...attempt, ...ifExcused, kind: "reschedule", delayMs };
}

/** One statement for jobs that succeeded, and one for others. @returns the fences that matched nothing */
async function finish(
  db: Db,
  ends: readonly Finish[],
  ownership: Ownership,
): Promise<readonly AttemptKey[]> {
  const succeeded = ends.filter((end) => end.state === "succeeded");
  const others = ends.filter((end) => end.state !== "succeeded");
  const unmatched = await Promise.all([
    succeeded.length === 0 ? [] : jobSucceed(db, succeeded, ownership),
    others.length === 0 ? [] : jobFinish(db, others, ownership),
  ]);
  return unmatched.flat();
}

interface Moved {
  readonly unmatched: readonly AttemptKey[];
  /** Jobs that were to be retried, but whose rows say that they are cancelled or superseded. They must end as cancelled. */
  readonly cancelled: readonly Finish[];
  /** The jobs that were queued or scheduled again. */
  readonly endings: readonly Reschedule[];
  readonly effects: Effects;
}

const NOTHING_MOVED: Moved = { unmatched: [], cancelled: [], endings: [], effects: NO_EFFECTS };

async function reschedule(
  db: Db,
  ends: readonly Reschedule[],
  takesPermits = false,
): Promise<Moved> {
  const rows = await jobReschedule(db, ends, takesPermits);
  const cancelled = new Set(
    rows.filter((row) => row.is_cancelled).map((row) => fenceOf(row.id, row.attempt)),
  );
  const delays = ends.map((end) => end.delayMs).filter((delayMs) => delayMs > 0);
  const unmatched = rows.filter((row) => row.is_stale);
  return {
    unmatched,
    endings: matching(ends, unmatched).filter(
      ({ jobId, attempt }) => !cancelled.has(fenceOf(jobId, attempt)),
    ),
    cancelled: ends
      .filter(({ jobId, attempt }) => cancelled.has(fenceOf(jobId, attempt)))
      .map((end) => ({ ...end, kind: "finish", state: "cancelled" })),
    effects: {
      returned: rangesOf(rows.flatMap((row) => row.queued ?? [])),
      dueInMs: delays.length === 0 ? undefined : Math.min(...delays),
      // This makes every server run its poison job leaser. Ordinary leases skip poison jobs, which would otherwise wait for a poll.
      ...(ends.some(mayBePoison) && { isHoldChanged: true }),
    },
  };
}

/** Of the ends whose fences matched nothing, those whose jobs do run and have an owner or permits. Each gets the owner from its row. */
async function findAttended(
  db: Db,
  ends: readonly AttemptEnd[],
  unmatched: readonly AttemptKey[],
): Promise<readonly AttemptEnd[]> {
  const rows = await attemptOwned(db, unmatched);
  const byFence = new Map(rows.map((row) => [fenceOf(row.id, row.attempt), row]));
  return ends.flatMap((end) => {
    const row = byFence.get(fenceOf(end.jobId, end.attempt));
    return row === undefined ? [] : [{ ...end, owner: ownerOf(row) }];
  });
}

function isLimitedFinish(end: AttemptEnd): end is Finish {
  return isFinish(end) && end.permits !== undefined && (end.owner ?? end.report) === undefined;
}

function isOwnedAlone(end: AttemptEnd): end is OwnedFinish {
  return isFinish(end) && end.permits === undefined && hasOwner(end);
}

function mayBePoison({ outcome, lostCount }: Reschedule): boolean {
  return outcome === "lost" && lostCount >= POISON_CRASHES;
}

function isFinish(end: AttemptEnd): end is Finish {
  return end.kind === "finish";
}

function isReschedule(end: AttemptEnd): end is Reschedule {
  return end.kind === "reschedule";
}

function hasOwner(end: Finish): end is OwnedFinish {
  return end.owner !== undefined;
}

function ownersOf(ends: readonly AttemptEnd[]): readonly (Owner | undefined)[] {
  return ends.map((end) => end.owner);
}

function keyOf({ jobId, attempt }: AttemptRef): AttemptKey {
  return { id: jobId, attempt };
}

/** Those of these ends whose fences are not among the unmatched ones. */
function matching<End extends AttemptRef>(
  ends: readonly End[],
  unmatched: readonly AttemptKey[],
): readonly End[] {
  if (unmatched.length === 0) return ends;
  const fences = new Set(unmatched.map(({ id, attempt }) => fenceOf(id, attempt)));
  return ends.filter(({ jobId, attempt }) => !fences.has(fenceOf(jobId, attempt)));
}

function without(keys: readonly AttemptKey[], refs: readonly AttemptRef[]): readonly AttemptKey[] {
  if (refs.length === 0) return keys;
  const fences = new Set(refs.map(({ jobId, attempt }) => fenceOf(jobId, attempt)));
  return keys.filter(({ id, attempt }) => !fences.has(fenceOf(id, attempt)));
}
