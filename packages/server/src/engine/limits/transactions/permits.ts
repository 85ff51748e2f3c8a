/** Gives permits of limits to jobs that start, and takes them back when attempts end. How they work: engine/limits/store/permit.ts. */
import { BATCH_BYTES_MAX, LEASE_BATCH_MAX } from "../../../base/limits.ts";
import type { Database, Db } from "../../../db/db.ts";
import type { Transaction } from "../../../db/transaction.ts";
import type { Membership } from "../../jobs/domain/batch-membership.ts";
import { limitIdOf, type Permits } from "../domain/job-limit.ts";
import type { Outcome } from "../../jobs/domain/job.ts";
import {
  decidePermits,
  limitsToClose,
  type PermitDecision,
  type PermitKey,
} from "../domain/permits.ts";
import { batchPermitLeave } from "../store/batch-permit.ts";
import type { NewJob } from "../../submit/store/job-insert.ts";
import { jobTake } from "../../lease/store/job-lease.ts";
import { limitGet, type ClockedLimit } from "../store/job-limit.ts";
import { reservationAdd, reservationDelete } from "../store/reservation.ts";
import * as store from "../store/permit.ts";
import { waitingReturn } from "../store/waiting.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import { locksOf } from "./key-locks.ts";
import { wakeFirst } from "../../ordering/transactions/tickets.ts";
import { lanePaused } from "../../pauses/store/pause.ts";

/** New jobs that may be inserted as leased. */
export interface Starting {
  readonly ids: ReadonlySet<string>;
  /** Takes the permits of those that were: a pause or a key may have kept some from it. */
  readonly take: (running: readonly NewJob[]) => Promise<unknown>;
}

/** Decides which of the new jobs that bring a worker get their permits. It locks keys: see {@link givePermitsBack}. */
export async function decideStarts(tx: Transaction, jobs: readonly NewJob[]): Promise<Starting> {
  const leased = jobs.flatMap(({ id, workerId, extra }) =>
    workerId === undefined ? [] : [{ id, permits: extra?.permits }],
  );
  const keys = await lockKeys(tx, leased);
  // Those that wait come first.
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
 * Leases a job whose outcome has arrived already. It takes its permits also where none are free: no handler runs, and its end gives them back.
 *
 * @returns its attempt; undefined when it does not wait any more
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

/** What ended or left its line, with what it took or would have taken. */
export interface Taking {
  readonly batch?: Membership | null;
  readonly permits?: Permits | null | undefined;
}

/**
 * Takes the permits of attempts back that this transaction ends, and gives them to the next jobs. To be called last: it locks keys, and nothing
 * that others wait for may be locked behind them.
 * The turns of their jobs must have ended before.
 */
export async function givePermitsBack(tx: Db, ended: readonly Taking[]): Promise<Effects> {
  const freed = ended.some(({ batch }) => batch?.permits)
    ? await freedByItems(tx, ended)
    : sumOf(ended);
  if (freed.size === 0) return NO_EFFECTS;
  const [, keys] = await Promise.all([
    store.limitKeyLock(tx, locksOf([...freed.keys()])),
    store.limitKeyCount(
      tx,
      Array.from(freed, ([key, permits]) => ({ key, freed: permits })),
    ),
  ]);
  const followed = keys.filter((key) => key.has_followers).map(({ key }) => key);
  const awaited = keys.filter((key) => key.has_waiting).map(({ key }) => key);
  const wakes = awaited.map((key) => ({ key, freed: 0, wake: freed.get(key) ?? 0 }));
  const [passed, effects] = await Promise.all([
    wakeFirst(tx, followed),
    changeKeys(tx, wakes),
    awaited.length === 0 ? undefined : store.limitKeyLook(tx, awaited),
  ]);
  return mergeEffects([passed, effects]);
}

/** Permits that a batch holds are free only when its last item ends. */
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
  for (const [key, permits] of sumOf(items)) freed.set(key, (freed.get(key) ?? 0) - permits);
  for (const { key, permits } of left) freed.set(key, (freed.get(key) ?? 0) + permits);
  return freed;
}

/** Records the places that snoozed jobs keep in their limits, and frees those of jobs whose attempts have failed. */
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

/** Counts what running jobs take besides since their limits changed. Like {@link givePermitsBack}, to be called last. */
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

/** Lets no job start for a time that needs one of the keys of these, whose attempts this transaction ends. */
export async function closeKeys(
  tx: Db,
  ended: readonly (Taking & { readonly closesLimitsMs?: number | undefined })[],
): Promise<Effects> {
  const effects: Effects[] = [];
  for (const { permits, closesLimitsMs: forMs } of ended) {
    const keys = Object.keys(permits ?? {});
    if (forMs === undefined || keys.length === 0) continue;
    const limits = limitsToClose(await limitGet(tx, keys.map(limitIdOf)));
    const closed = keys.filter((key) => limits.some(({ id }) => id === limitIdOf(key)));
    await store.limitKeyClose(tx, closed, forMs, LEASE_BATCH_MAX);
    // Prefetched jobs have their permits, and would start although the key is closed. Under a rate there are none.
    effects.push({ dueInMs: forMs, isHoldChanged: limits.some(({ rate }) => rate === undefined) });
  }
  return mergeEffects(effects);
}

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

/** Lets others stand in line for jobs that ended without an attempt. Locks no keys. */
export function queueReplacements(tx: Db, ended: readonly Taking[]): Promise<Effects> {
  const left = sumOf(ended);
  return changeKeys(
    tx,
    Array.from(left, ([key, permits]) => ({ key, freed: 0, wake: permits })),
  );
}

/** Counts permits, and lets waiting jobs return. @param blockedKeys those that jobs wait for from now on */
export async function changeKeys(
  tx: Db,
  changes: readonly store.KeyChange[],
  blockedKeys: readonly string[] = [],
): Promise<Effects> {
  const counted = changes.filter(({ freed }) => freed !== 0);
  const woken = changes.filter(({ wake }) => wake > 0);
  const blocked = new Set(blockedKeys);
  for (const { key } of counted) blocked.delete(key);
  const all = [...counted, ...Array.from(blocked, (key) => ({ key, freed: 0 }))];
  const [, laneIds] = await Promise.all([
    all.length === 0 ? undefined : store.limitKeyCount(tx, all, new Set(blockedKeys)),
    // Sent behind it: what a key has left is as it is then.
    woken.length === 0 ? [] : waitingReturn(tx, woken),
  ]);
  return laneIds.length === 0 ? NO_EFFECTS : { requeuedLaneIds: laneIds };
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

/** Locks the keys of these jobs. @returns those that have a limit */
export async function lockKeys(
  tx: Db,
  jobs: readonly Taking[],
): Promise<ReadonlyMap<string, PermitKey>> {
  const wanted = [...sumOf(jobs).keys()];
  if (wanted.length === 0) return new Map();
  const limitIds = new Set(wanted.map(limitIdOf));
  // Sent behind the locks: it sees what was written under them.
  const [, rows, limits] = await Promise.all([
    store.limitKeyLock(tx, locksOf(wanted)),
    store.limitKeyGet(tx, wanted),
    limitGet(tx, [...limitIds]),
  ]);
  const known = new Set(rows.map(({ key }) => key));
  const unknown = wanted.filter((key) => !known.has(key));
  const made =
    unknown.length === 0
      ? []
      : (await Promise.all([store.limitKeyCreate(tx, unknown), store.limitKeyGet(tx, unknown)]))[1];
  const byId = new Map(limits.map((limit) => [limit.id, limit]));
  return new Map([...rows, ...made].map((row) => [row.key, toKey(row, byId.get(row.limit_id))]));
}

/**
 * Whether one of these locked jobs names a deleted limit, and its lane has been held since the job was locked. The limit may have been
 * replaced by one that the job does not have yet.
 *
 * @param keys from {@link lockKeys}
 */
export async function awaitsNewLimits(
  tx: Db,
  jobs: readonly (Taking & { readonly lane_id: number })[],
  keys: ReadonlyMap<string, PermitKey>,
): Promise<boolean> {
  const outdated = jobs.filter(({ permits }) =>
    Object.keys(permits ?? {}).some((key) => keys.get(key)?.clockMs === undefined),
  );
  if (outdated.length === 0) return false;
  const held = new Set((await lanePaused(tx)).map(({ id }) => id));
  return outdated.some((job) => held.has(job.lane_id));
}

function toKey(row: store.KeyRow, limit: ClockedLimit | undefined): PermitKey {
  return {
    count: limit?.count,
    rate: limit?.rate,
    inUse: row.in_use,
    countsBatches: limit?.counts === "batches",
    isOfOneTask: limit?.task !== undefined,
    firstId: limit?.ordered === true ? (row.first_id ?? undefined) : undefined,
    keptBy: row.kept_by ?? undefined,
    hasWaiting: row.has_waiting,
    hasFollowers: row.has_followers,
    nextInMs: row.next_in_ms ?? undefined,
    closedForMs:
      row.closed_for_ms !== null && row.closed_for_ms > 0 ? row.closed_for_ms : undefined,
    isHeld: row.is_held,
    larger: row.larger ?? undefined,
    overtaken: row.overtaken,
    clockMs: limit?.clockMs,
  };
}

/** As many as one answer, or the memory, carries with their inputs, and one at least. */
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
