/**
 * Takes permits for jobs that start, and gives them back when attempts end.
 *
 * These functions run in the transaction that starts or ends the attempt, so a crash can neither leak a permit nor free it twice.
 * engine/limits/domain/permits.ts decides, and engine/limits/store/permit.ts has the statements.
 */
import { BATCH_BYTES_MAX } from "../../../base/limits.ts";
import type { Database, Db } from "../../../db/db.ts";
import type { Transaction } from "../../../db/transaction.ts";
import type { Membership } from "../../jobs/domain/batch-membership.ts";
import { limitIdOf, type Permits } from "../domain/job-limit.ts";
import type { Outcome } from "../../jobs/domain/job.ts";
import { decidePermits, type PermitDecision, type PermitKey } from "../domain/permits.ts";
import { closedForMs } from "../domain/breaker.ts";
import { batchPermitLeave } from "../store/batch-permit.ts";
import type { NewJob } from "../../submit/store/job-insert.ts";
import { jobTake } from "../../lease/store/job-lease.ts";
import { limitGet, type ClockedLimit } from "../store/job-limit.ts";
import { reservationAdd, reservationDelete } from "../store/reservation.ts";
import * as store from "../store/permit.ts";
import { waitingWake } from "../store/waiting.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import { locksOf } from "./key-locks.ts";
import { wakeFirst } from "../../ordering/transactions/tickets.ts";
import { lanePaused } from "../../pauses/store/pause.ts";

/** New jobs that may be inserted as leased. */
export interface Starting {
  readonly ids: ReadonlySet<string>;
  /** Takes the permits of the jobs that were really inserted as running. A paused lane, for example, can have prevented that. */
  readonly take: (running: readonly NewJob[]) => Promise<unknown>;
}

/** Decides which of the new jobs that have a reserved slot get their permits. It locks keys, so see {@link givePermitsBack} for the order. */
export async function decideStarts(tx: Transaction, jobs: readonly NewJob[]): Promise<Starting> {
  const leased = jobs.flatMap(({ id, workerId, extra }) =>
    workerId === undefined ? [] : [{ id, permits: extra?.permits }],
  );
  const keys = await lockKeys(tx, leased);
  // If jobs are parked for one of its keys, a new job does not start at once. Otherwise steady submits would starve the parked jobs.
  const first = leased.filter(({ permits = {} }) =>
    Object.keys(permits).every((key) => keys.get(key)?.hasWaiting !== true),
  );
  const decision = decidePermits(first, first.length, keys);
  return {
    ids: new Set(decision.started.map(({ id }) => id)),
    take: (running) => {
      const sums = sumOf(running.map(({ extra }) => ({ permits: extra?.permits })));
      const taken = Array.from(sums, ([key, permits]) => ({ key, freed: -permits }));
      const unawaited = tx.unawaited();
      return Promise.all([
        taken.length === 0 ? undefined : store.limitKeyCount(unawaited, taken),
        noteTimes(unawaited, decision),
        noteOvertaken(unawaited, decision),
      ]);
    },
  };
}

/**
 * Leases a job whose outcome has already arrived. A polling client can report on a job that is not running, such as one that it has
 * snoozed. The job takes its permits even if none are free: no handler runs, and the job's end gives them back.
 *
 * @returns its attempt; undefined when the job is no longer waiting to start
 */
export function takeJob(
  database: Database,
  namespaceId: number,
  jobId: string,
  workerId: number,
): Promise<number | undefined> {
  return database.transaction(async (tx) => {
    const job = await jobTake(tx, namespaceId, jobId, workerId);
    if (job?.permits) await countChanged(tx, [{ before: null, permits: job.permits }]);
    return job?.attempt;
  });
}

/** A job or attempt with the permits that it has taken, or would take. */
export interface Taking {
  readonly batch?: Membership | null;
  readonly permits?: Permits | null | undefined;
}

/**
 * Gives back the permits of the attempts that this transaction ends, and wakes the next jobs of their keys.
 *
 * Call it last. It locks the keys, and a transaction that then waits for a job or a run can deadlock with one that needs these keys. Call
 * `ticketEnd` before it. Otherwise the ended job still has the first ticket of its ordered key, and the next job is not woken.
 */
export async function givePermitsBack(tx: Db, ended: readonly Taking[]): Promise<Effects> {
  const freed = ended.some(({ batch }) => batch?.permits)
    ? await freedByItems(tx, ended)
    : sumOf(ended);
  if (freed.size === 0) return NO_EFFECTS;
  const [, keys] = await Promise.all([
    store.limitKeyLock(tx, locksOf([...freed.keys()])),
    store.limitKeyFree(tx, freed),
  ]);
  // `has_followers`: jobs are parked behind a ticket of the key. `has_waiting`: jobs may be parked for its permits. The filters only save
  // statements for keys that have no job to wake.
  const followed = keys.filter((key) => key.has_followers).map(({ key }) => key);
  const waiting = keys.filter((key) => key.has_waiting);
  const awaited = waiting.map(({ key }) => key);
  // Without a count, the freed permits make no room. Under a rate of tokens, each would wake a job that is then parked again.
  const wakes = waiting.map(({ key, has_count: hasCount }) => {
    const wake = hasCount ? freed.get(key) : ended.filter(({ permits }) => permits?.[key]).length;
    return { key, freed: 0, wake: wake ?? 0 };
  });
  const [passed, effects] = await Promise.all([
    wakeFirst(tx, followed),
    changeKeys(tx, wakes),
    // Sent after the jobs are woken. It clears `has_waiting` of the keys that have no parked job left, so new jobs can start at once again.
    awaited.length === 0 ? undefined : store.limitKeyClearWaiting(tx, awaited),
  ]);
  return mergeEffects([passed, effects]);
}

/**
 * The permits that become free when some of the ended jobs are items of batches. In a key that counts batches, the batch took its permits
 * once, and they are free only when its last item with that key ends. If each item gave them back, the count would fall too low, and more
 * batches would run than the limit allows.
 */
async function freedByItems(
  tx: Db,
  ended: readonly Taking[],
): Promise<ReadonlyMap<string, number>> {
  const items = ended.flatMap(({ batch }) => batch ?? []);
  const freed = new Map(sumOf(ended));
  const [, left] = await Promise.all([
    store.limitKeyLock(tx, locksOf([...freed.keys()])),
    batchPermitLeave(tx, items),
  ]);
  // Each item lists the batch's permits among its own. Subtract those, and add the permits of the batches that have no item left.
  for (const [key, permits] of sumOf(items)) freed.set(key, (freed.get(key) ?? 0) - permits);
  for (const { key, permits } of left) freed.set(key, (freed.get(key) ?? 0) + permits);
  return freed;
}

/**
 * Records the reservations of snoozed jobs, and deletes those of jobs whose attempts have failed. `keptLimit` is the name of the limit in
 * which a snoozed job keeps its reservation. See store/reservation.ts.
 *
 * A failed job that kept its reservation would keep another job from starting for the whole delay before its retry.
 */
export async function keepReservations(
  tx: Db,
  ended: readonly {
    readonly jobId: string;
    readonly outcome: Outcome;
    readonly keptLimit?: string | undefined;
  }[],
): Promise<void> {
  const kept = ended.filter(({ keptLimit }) => keptLimit !== undefined);
  const failed = ended.filter(({ outcome }) => outcome === "retry" || outcome === "timed_out");
  if (kept.length > 0) await reservationAdd(tx, kept);
  if (failed.length > 0)
    await reservationDelete(
      tx,
      failed.map(({ jobId }) => jobId),
    );
}

/**
 * Counts the difference between the former and the new permits of running jobs. The jobs already run, so a key may exceed its count. It
 * locks keys, so call it last, like {@link givePermitsBack}.
 */
export async function countChanged(
  tx: Db,
  running: readonly { readonly before: Permits | null; readonly permits: Permits | null }[],
): Promise<Effects> {
  const taken = new Map(sumOf(running));
  for (const [key, count] of sumOf(running.map(({ before }) => ({ permits: before })))) {
    taken.set(key, (taken.get(key) ?? 0) - count);
  }
  await lockKeys(tx, running);
  return changeKeys(
    tx,
    Array.from(taken, ([key, count]) => ({ key, freed: -count, wake: Math.max(0, -count) })),
  );
}

/** Writes the next planned start of each rate, and when the parked jobs of the key are woken. */
export async function noteTimes(tx: Db, { times }: PermitDecision<unknown>): Promise<void> {
  if (times.size === 0) return;
  await store.limitKeyTime(
    tx,
    Array.from(times, ([key, { nextInMs, opening }]) => ({
      key,
      nextInMs,
      opensInMs: opening?.inMs,
      opensFor: opening?.jobs ?? 0,
    })),
  );
}

export async function noteOvertaken(tx: Db, { overtaken }: PermitDecision<unknown>): Promise<void> {
  if (overtaken.size > 0) await store.limitKeyOvertake(tx, overtaken);
}

/**
 * Wakes parked jobs for jobs that have left the ready index without an attempt, such as cancelled ones. Such a job may have been woken for
 * a free permit, which would otherwise stay unused. It changes no count, so it locks no keys.
 */
export function queueReplacements(tx: Db, ended: readonly Taking[]): Promise<Effects> {
  const left = sumOf(ended);
  return changeKeys(
    tx,
    Array.from(left, ([key, permits]) => ({ key, freed: 0, wake: permits })),
  );
}

/**
 * Changes the permits in use, and wakes parked jobs. The caller must have locked the keys whose counts or flags change.
 *
 * @param blockedKeys see {@link store.limitKeyCount}
 */
export async function changeKeys(
  tx: Db,
  changes: readonly store.KeyChange[],
  blockedKeys: ReadonlyMap<string, number> = new Map(),
): Promise<Effects> {
  const counted = changes.filter(({ freed }) => freed !== 0);
  const woken = changes.filter(({ wake }) => wake > 0);
  const blocked = new Set(blockedKeys.keys());
  for (const { key } of counted) blocked.delete(key);
  const all = [...counted, ...Array.from(blocked, (key) => ({ key, freed: 0 }))];
  const [, returned] = await Promise.all([
    all.length === 0 ? undefined : store.limitKeyCount(tx, all, blockedKeys),
    // Sent after the update of the counts, so that it wakes jobs only for the permits that are still free.
    woken.length === 0 ? [] : waitingWake(tx, woken),
  ]);
  return returned.length === 0 ? NO_EFFECTS : { returned };
}

function sumOf(jobs: readonly Taking[]): ReadonlyMap<string, number> {
  const sums = new Map<string, number>();
  for (const { permits } of jobs) {
    for (const [key, count] of Object.entries(permits ?? {})) {
      sums.set(key, (sums.get(key) ?? 0) + count);
    }
  }
  return sums;
}

/** Locks the keys of these jobs, and reads their state. @returns the keys whose limits exist */
export async function lockKeys(
  tx: Db,
  jobs: readonly Taking[],
): Promise<ReadonlyMap<string, PermitKey>> {
  const wanted = [...sumOf(jobs).keys()];
  if (wanted.length === 0) return new Map();
  const limitIds = new Set(wanted.map(limitIdOf));
  // The statements run in this order on one connection. The reads are statements of their own, so their snapshots begin after the locks are
  // granted. With an older count, two servers could both take the last permit.
  const [, rows, limits] = await Promise.all([
    store.limitKeyLock(tx, locksOf(wanted)),
    store.limitKeyGet(tx, wanted),
    limitGet(tx, [...limitIds]),
  ]);
  const known = new Set(rows.map(({ key }) => key));
  // A key has no row before its first use, or after the row was deleted as unused. It gets none if its limit was deleted.
  const unknown = wanted.filter((key) => !known.has(key));
  const made =
    unknown.length === 0
      ? []
      : (await Promise.all([store.limitKeyCreate(tx, unknown), store.limitKeyGet(tx, unknown)]))[1];
  const byId = new Map(limits.map((limit) => [limit.id, limit]));
  return new Map([...rows, ...made].map((row) => [row.key, toKey(row, byId.get(row.limit_id))]));
}

/**
 * Whether one of these locked jobs has a key of a deleted limit, and is in a paused lane.
 *
 * A deployment can commit between the lock of the jobs and the read of their limits. If it has replaced a limit, it has also paused the
 * lane until the jobs have their new permits. The caller must then lease nothing, or the jobs would start under neither limit.
 *
 * @param keys from {@link lockKeys}
 */
export async function awaitsNewLimits(
  tx: Db,
  jobs: readonly (Taking & { readonly lane_id: number })[],
  keys: ReadonlyMap<string, PermitKey>,
): Promise<boolean> {
  // `clockMs` is read with the key's limit, so it is absent exactly if the limit was deleted. That alone stops no job: after a plain
  // delete, jobs keep the key and must still start. The lease has locked only jobs of unpaused lanes, so a pause found below is new.
  const outdated = jobs.filter(({ permits }) =>
    Object.keys(permits ?? {}).some((key) => keys.get(key)?.clockMs === undefined),
  );
  if (outdated.length === 0) return false;
  const pausedLaneIds = new Set((await lanePaused(tx)).map(({ id }) => id));
  return outdated.some((job) => pausedLaneIds.has(job.lane_id));
}

function toKey(row: store.KeyRow, limit: ClockedLimit | undefined): PermitKey {
  const breaker = row.breaker ?? undefined;
  const closedMs = Math.max(
    row.closed_for_ms ?? 0,
    closedForMs(breaker, limit?.clockMs ?? Infinity),
  );
  return {
    count: limit?.count,
    rate: limit?.rate,
    inUse: row.in_use,
    countsBatches: limit?.counts === "batches",
    isOfOneTask: limit?.task !== undefined,
    firstId: limit?.ordered === true ? (row.first_id ?? undefined) : undefined,
    reservedBy: row.kept_by ?? undefined,
    hasWaiting: row.has_waiting,
    hasParkedFloor: row.has_parked_floor,
    hasFollowers: row.has_followers,
    nextInMs: row.next_in_ms ?? undefined,
    closedForMs: closedMs > 0 ? closedMs : undefined,
    concurrency: breaker?.concurrency,
    isHeld: row.is_held,
    larger: row.larger ?? undefined,
    overtaken: row.overtaken,
    clockMs: limit?.clockMs,
  };
}

/** The first jobs, up to and including the one with which their inputs reach `BATCH_BYTES_MAX`. It bounds the memory of one read. */
export function withinBytes<Job extends { readonly input_bytes: number }>(
  jobs: readonly Job[],
): readonly Job[] {
  let bytes = 0;
  const end = jobs.findIndex((job) => {
    const isOver = bytes >= BATCH_BYTES_MAX;
    bytes += job.input_bytes;
    return isOver;
  });
  return end === -1 ? jobs : jobs.slice(0, end);
}
