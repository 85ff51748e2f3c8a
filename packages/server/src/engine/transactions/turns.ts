/** Keeps the jobs of ordered limits in their order. How: engine/store/limits/turn.ts. */
import { LEASE_BATCH_MAX } from "../../base/limits.ts";
import type { Database, Db } from "../../db/db.ts";
import { TURN_PREFIX } from "../domain/permits.ts";
import { jobInsert, type InsertedJob, type NewJob } from "../store/jobs/job-insert.ts";
import type { Receipt } from "../store/jobs/receipt.ts";
import { limitKeyLock } from "../store/limits/permit.ts";
import * as store from "../store/limits/turn.ts";
import { waitingKeys } from "../store/limits/waiting.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "./effects.ts";
import { locksOf } from "./key-locks.ts";

/** Keys looked at by one statement. */
const KEYS_MAX = 1_000;

export function isOrdered({ extra }: NewJob): boolean {
  return extra?.orderedKeys !== undefined;
}

/** {@link jobInsert} with turns. @param db a transaction, if any job is ordered */
export function insertInOrder(
  db: Db,
  jobs: readonly NewJob[],
  skipConflicts: boolean,
  receipts: readonly Receipt[] = [],
): Promise<readonly InsertedJob[]> {
  if (!jobs.some(isOrdered)) return jobInsert(db, jobs, skipConflicts, receipts);
  const ids = jobs.filter(isOrdered).map(({ id }) => id);
  return Promise.all([
    jobInsert(db, withWaits(jobs), skipConflicts, receipts),
    store.turnTake(db, ids, "last"),
  ]).then(([rows]) => rows);
}

/**
 * Lets jobs wait from the start that follow another of the same insert, so that a bulk for one key does not stand before other keys.
 * Where they can share a batch, enough stay in line to fill one.
 * A predecessor from another insert could end without seeing them: a lease decides about those, under the key's lock.
 */
function withWaits(jobs: readonly NewJob[]): readonly NewJob[] {
  const taken = new Map<string, number>();
  return jobs.map((job) => {
    const { orderedKeys = [], uniqueKey, batchesTurns } = job.extra ?? {};
    const key = orderedKeys.find(
      (one) => (taken.get(one) ?? 0) >= (batchesTurns ? LEASE_BATCH_MAX : 1),
    );
    // With a unique key, it may not be inserted.
    if (uniqueKey === undefined)
      for (const one of orderedKeys) taken.set(one, (taken.get(one) ?? 0) + 1);
    return key === undefined
      ? job
      : { ...job, extra: { ...job.extra, waitsFor: TURN_PREFIX + key } };
  });
}

/** A repaired run starts a new job for a dead step. That job must not wait behind the dead one. @param jobs inserted by this transaction */
export async function inheritTurns(tx: Db, jobs: readonly NewJob[]): Promise<Effects> {
  const ids = jobs.filter(isOrdered).map(({ id }) => id);
  return wakeFirst(tx, await store.turnInherit(tx, ids));
}

/** Gives the turns of jobs that this transaction has ended without an attempt to the next ones. */
export async function passTurns(tx: Db, ends: readonly store.TurnEnd[]): Promise<Effects> {
  return ends.length === 0 ? NO_EFFECTS : wakeFirst(tx, await store.turnEnd(tx, ends, false));
}

/** Lets the keys go on that a dead job blocks. @returns undefined if there are none */
export async function skipDeadJob(
  tx: Db,
  namespaceId: number,
  jobId: string,
): Promise<Effects | undefined> {
  const keys = await store.turnSkip(tx, namespaceId, jobId);
  if (keys.length === 0) return undefined;
  await limitKeyLock(tx, locksOf(keys));
  return wakeFirst(tx, keys);
}

/** Queues jobs whose limit has changed, or whose turn was overlooked: a cancel locks no keys. */
export async function wakeTurns(db: Database, limitId?: number): Promise<Effects> {
  await store.turnUnblock(db);
  const effects: Effects[] = [];
  for (let after = ""; ;) {
    const rows = await waitingKeys(db, { after, limitId, prefix: TURN_PREFIX }, KEYS_MAX);
    const keys = rows.map(({ key }) => key.slice(TURN_PREFIX.length));
    const woken = await wakeFirst(db, keys);
    effects.push(woken);
    // A key without order may have more.
    if (limitId !== undefined && woken.requeuedLaneIds?.length) continue;
    const last = rows.at(-1);
    if (last === undefined || rows.length < KEYS_MAX) return mergeEffects(effects);
    after = last.key;
  }
}

/** Queues the jobs whose turn it is in these keys. */
export async function wakeFirst(db: Db, keys: readonly string[]): Promise<Effects> {
  if (keys.length === 0) return NO_EFFECTS;
  return { requeuedLaneIds: await store.turnWake(db, [...new Set(keys)], LEASE_BATCH_MAX) };
}
