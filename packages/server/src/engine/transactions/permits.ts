/** Gives permits of limits to jobs that start, and takes them back when attempts end. How they work: engine/store/limits/permit.ts. */
import type { Among } from "../../db/among.ts";
import { BATCH_BYTES_MAX, LEASE_BATCH_MAX } from "../../base/limits.ts";
import type { Database, Db } from "../../db/db.ts";
import { withConflictRetry } from "../../db/retry.ts";
import type { Transaction } from "../../db/transaction.ts";
import type { Membership } from "../domain/batches/membership.ts";
import { limitIdOf, type Permits } from "../domain/job-limit.ts";
import type { Outcome } from "../domain/job.ts";
import { splitKeyName } from "../domain/pause.ts";
import {
  decidePermits,
  limitsToClose,
  type PermitDecision,
  type PermitKey,
} from "../domain/permits.ts";
import { batchPermitLeave } from "../store/batches/batch-permit.ts";
import type { NewJob } from "../store/jobs/job-insert.ts";
import { jobTake, type LaneShare, type LeaseRow } from "../store/jobs/job-lease.ts";
import { limitGet, limitList, type ClockedLimit } from "../store/limits/job-limit.ts";
import { keptPlaceAdd, keptPlaceDelete } from "../store/limits/kept-place.ts";
import * as store from "../store/limits/permit.ts";
import type { TurnEnd } from "../store/limits/turn.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "./effects.ts";
import { locksOf } from "./key-locks.ts";
import { passTurns, wakeTurns } from "./turns.ts";

export interface LimitedLease {
  readonly rows: readonly LeaseRow[];
  /** Whether the lanes have no more ready jobs than these. */
  readonly isEmptied: boolean;
  readonly effects: Effects;
}

/** Jobs looked at for each slot: some of them may find their keys full. */
const LOOKED_PER_SLOT = 2;
const LOOKED_MIN = 32;
/** Jobs that return to their lines for each one that leaves them for another key. */
const WOKEN_PER_BLOCKED = 4;

/**
 * Leases ready jobs of lanes with limits, one for each entry of `workerIds`. Those whose keys are full go aside.
 *
 * @param workerIds one entry a free slot, best slot first
 */
export async function leaseLimited(
  database: Database,
  shares: readonly LaneShare[],
  workerIds: readonly number[],
): Promise<LimitedLease> {
  const looked = Math.max(LOOKED_MIN, workerIds.length * LOOKED_PER_SLOT);
  const first = await lease(database, shares, workerIds, Math.min(looked, LEASE_BATCH_MAX));
  if (first.rows.length > 0 || first.isEmptied) return first;
  // Where thousands of one key stand before the others, they go aside in large steps.
  const second = await lease(database, shares, workerIds, LEASE_BATCH_MAX);
  return { ...second, effects: mergeEffects([first.effects, second.effects]) };
}

function lease(
  database: Database,
  shares: readonly LaneShare[],
  workerIds: readonly number[],
  most: number,
): Promise<LimitedLease> {
  return withConflictRetry(database, () =>
    database.transaction(async (tx) => {
      const ready = await store.readyLock(
        tx,
        shares.map((share) => ({ ...share, most })),
        most,
      );
      if (ready.length === 0) return { rows: [], isEmptied: true, effects: NO_EFFECTS };
      const keys = await lockKeys(tx, ready);
      const decision = decidePermits(withinBytes(ready), workerIds.length, keys);
      const { started, blocked } = decision;
      const [rows, effects] = await Promise.all([
        started.length === 0
          ? []
          : store.readyLease(
              tx,
              started.map(({ id }, index) => ({ id, workerId: workerIds[index] ?? 0 })),
            ),
        writeDecision(tx, decision, keys),
      ]);
      const isEmptied = ready.length < most && started.length + blocked.length === ready.length;
      const inOrder = rows.toSorted(
        (a, b) => b.priority - a.priority || a.queue_position - b.queue_position,
      );
      return { rows: inOrder, isEmptied, effects };
    }),
  );
}

/** Takes the permits of the jobs that start, and puts the blocked ones aside. The caller leases the former. */
export async function writeDecision(
  tx: Db,
  decision: PermitDecision<store.ReadyJob>,
  keys: ReadonlyMap<string, PermitKey>,
): Promise<Effects> {
  const { started, blocked } = decision;
  const [, effects] = await Promise.all([
    blocked.length === 0
      ? undefined
      : store.readyWait(
          tx,
          blocked.map(({ job, key }) => ({ id: job.id, key })),
        ),
    changeKeys(
      tx,
      takingChanges(decision),
      blocked.map(({ key }) => key).filter((key) => keys.get(key)?.hasWaiting !== true),
    ),
    noteTimes(tx, decision),
    noteOvertaken(tx, decision),
    moveLines(tx, started),
  ]);
  return mergeEffects([effects, { dueInMs: openingInMs(decision) }]);
}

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
 *
 * @param ends what has become of their jobs; none if their leases are undone
 */
export async function givePermitsBack(
  tx: Db,
  ended: readonly Taking[],
  ends: readonly TurnEnd[] = [],
): Promise<Effects> {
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
  const passed = await passTurns(tx, keys.some((key) => key.has_turns) ? ends : [], true);
  const awaited = keys.filter((key) => key.has_waiting).map(({ key }) => key);
  if (awaited.length === 0) return passed;
  const wakes = awaited.map((key) => ({ key, freed: 0, wake: freed.get(key) ?? 0 }));
  const [effects] = await Promise.all([changeKeys(tx, wakes), store.limitKeyLook(tx, awaited)]);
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
export async function keepPlaces(
  tx: Db,
  ended: readonly {
    readonly jobId: string;
    readonly outcome: Outcome;
    readonly keptLimit?: string | undefined;
  }[],
): Promise<void> {
  const kept = ended.filter(({ keptLimit }) => keptLimit !== undefined);
  const failed = ended.filter(({ outcome }) => outcome === "retry" || outcome === "timed_out");
  if (kept.length > 0) await keptPlaceAdd(tx, kept);
  if (failed.length > 0)
    await keptPlaceDelete(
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
  const dues: number[] = [];
  for (const { permits, closesLimitsMs: forMs } of ended) {
    const keys = Object.keys(permits ?? {});
    if (forMs === undefined || keys.length === 0) continue;
    const limits = limitsToClose(await limitGet(tx, keys.map(limitIdOf)));
    const closed = keys.filter((key) => limits.some(({ id }) => id === limitIdOf(key)));
    await store.limitKeyClose(tx, closed, forMs, LEASE_BATCH_MAX);
    dues.push(forMs);
  }
  return dues.length === 0 ? NO_EFFECTS : { dueInMs: Math.min(...dues) };
}

/**
 * Keeps jobs with keys of limits from starting, or lets them go on.
 *
 * @param names of the keys, see engine/domain/pause.ts
 */
export async function holdKeys(
  tx: Db,
  namespaceId: number,
  names: readonly string[],
  isHeld: boolean,
): Promise<Effects> {
  const limits = await limitList(tx, namespaceId);
  const keys = names.flatMap((name) => {
    const { limit: wanted, value } = splitKeyName(name);
    const limit = limits.find((one) => one.name === wanted);
    return limit === undefined ? [] : [`${limit.id}:${value}`];
  });
  if (keys.length === 0) return NO_EFFECTS;
  await store.limitKeyLock(tx, locksOf(keys));
  await store.limitKeyCreate(tx, keys);
  await store.limitKeyHold(tx, keys, isHeld);
  if (isHeld) return NO_EFFECTS;
  return changeKeys(
    tx,
    keys.map((key) => ({ key, freed: 0, wake: LEASE_BATCH_MAX })),
  );
}

/** Lets jobs return to their lines that waited for a rate, or for a closed key. @returns how many keys opened */
export function openKeys(
  database: Database,
  limit: number,
  among: Among,
): Promise<{ readonly count: number; readonly effects: Effects }> {
  return database.transaction(async (tx) => {
    const opened = await store.limitKeyOpen(tx, limit, among);
    const effects = await changeKeys(
      tx,
      opened.map((key) => ({ ...key, freed: 0 })),
    );
    return { count: opened.length, effects };
  });
}

/** Lines that keys share have gone as far as the last one of these. */
async function moveLines(tx: Db, leased: readonly store.ReadyJob[]): Promise<void> {
  const lines = new Map<number, number>();
  for (const { lane_id: laneId, queue_position: place } of leased) {
    lines.set(laneId, Math.max(place, lines.get(laneId) ?? 0));
  }
  if (lines.size > 0) await store.sharedLaneMove(tx, lines);
}

async function noteTimes(tx: Db, { times }: PermitDecision<unknown>): Promise<void> {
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

async function noteOvertaken(tx: Db, { overtaken }: PermitDecision<unknown>): Promise<void> {
  if (overtaken.size > 0) await store.limitKeyOvertake(tx, overtaken);
}

/** Milliseconds until the first of the keys opens that jobs wait for. */
function openingInMs({ times }: PermitDecision<unknown>): number | undefined {
  const openings = Array.from(times.values()).flatMap(({ opening }) => opening?.inMs ?? []);
  return openings.length === 0 ? undefined : Math.min(...openings);
}

/** Lets others stand in line for jobs that ended without an attempt. Locks no keys. */
export function replaceInLine(tx: Db, ended: readonly Taking[]): Promise<Effects> {
  const left = sumOf(ended);
  return changeKeys(
    tx,
    Array.from(left, ([key, permits]) => ({ key, freed: 0, wake: permits })),
  );
}

/** Keys looked at by one statement. */
const KEYS_MAX = 1_000;

/**
 * Lets jobs return to their lines whose limit was raised or deleted, or that were overlooked: two transactions that end jobs in one
 * moment can each rely on the other one's.
 *
 * @param limitId absent: of all limits
 * @param most jobs of each key and lane
 */
export async function wakeWaitingJobs(
  db: Database,
  limitId?: number,
  most = LEASE_BATCH_MAX,
): Promise<Effects> {
  const effects = [await wakeTurns(db, limitId)];
  for (let woken = 0; woken < most; woken += LEASE_BATCH_MAX) {
    const round = await wakeOnce(db, limitId);
    if ((round.requeuedLaneIds ?? []).length === 0) break;
    effects.push(round);
  }
  return mergeEffects(effects);
}

async function wakeOnce(db: Database, limitId: number | undefined): Promise<Effects> {
  const effects: Effects[] = [];
  for (let after = ""; ;) {
    const keys = await store.waitingKeys(db, { after, limitId }, KEYS_MAX);
    // Jobs that wait for an instant return then, unless their limit has changed.
    const open = keys.filter((key) => limitId !== undefined || !key.opens_later);
    const changes = open.map(({ key }) => ({ key, freed: 0, wake: LEASE_BATCH_MAX }));
    effects.push(await changeKeys(db, changes));
    const last = keys.at(-1);
    if (last === undefined || keys.length < KEYS_MAX) return mergeEffects(effects);
    after = last.key;
  }
}

/** Forgets keys that no job uses: there is one for each customer that ever was. */
export async function forgetUnusedKeys(database: Database): Promise<void> {
  for (let after = ""; ;) {
    const keys = await store.unusedKeys(database, after, KEYS_MAX);
    const last = keys.at(-1);
    if (last === undefined) return;
    await database.transaction(async (tx) => {
      await store.limitKeyLock(tx, locksOf(keys));
      await store.unusedKeyDelete(tx, keys);
    });
    after = last;
  }
}

async function changeKeys(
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
    woken.length === 0 ? [] : store.waitingReturn(tx, woken),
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

function toKey(row: store.KeyRow, limit: ClockedLimit | undefined): PermitKey {
  return {
    count: limit?.count,
    rate: limit?.rate,
    inUse: row.in_use,
    countsBatches: limit?.counts === "batches",
    firstId: limit?.ordered === true ? (row.first_id ?? undefined) : undefined,
    keptBy: row.kept_by ?? undefined,
    hasWaiting: row.has_waiting,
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

/** How keys change with a decision: a job that left its line for one key does not need the room that it had in those of others. */
function takingChanges({
  taken,
  started,
  blocked,
  overtaken,
}: PermitDecision<store.ReadyJob>): readonly store.KeyChange[] {
  const wakes = new Map<string, number>();
  const wake = (key: string, by: number): void => {
    wakes.set(key, Math.min(LEASE_BATCH_MAX, (wakes.get(key) ?? 0) + by));
  };
  for (const { job, key: full } of blocked) {
    for (const key of Object.keys(job.permits ?? {})) {
      if (key !== full) wake(key, WOKEN_PER_BLOCKED);
    }
  }
  // While one that takes many waited for them, others did behind it.
  for (const { permits } of started) {
    for (const [key, count] of Object.entries(permits ?? {})) {
      if (count > 1) wake(key, LEASE_BATCH_MAX);
    }
  }
  // Others waited while permits were kept for a larger job.
  for (const [key, { larger }] of overtaken) if (larger === undefined) wake(key, LEASE_BATCH_MAX);
  const keys = new Set([...taken.keys(), ...wakes.keys()]);
  return Array.from(keys, (key) => ({
    key,
    freed: -(taken.get(key) ?? 0),
    wake: wakes.get(key) ?? 0,
  }));
}
