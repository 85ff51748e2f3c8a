/**
 * Changes to keys that no start or end of a job causes: pausing and resuming a key, opening it when its time has come, the sweep that wakes
 * overlooked jobs, and deleting the rows of unused keys.
 */
import type { Among } from "../../../db/among.ts";
import { LEASE_BATCH_MAX } from "../../../base/limits.ts";
import type { Database, Db } from "../../../db/db.ts";
import { splitKeyName } from "../../pauses/domain/pause.ts";
import { limitList } from "../store/job-limit.ts";
import * as store from "../store/permit.ts";
import { waitingKeys } from "../store/waiting.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import { locksOf } from "./key-locks.ts";
import { changeKeys } from "./permits.ts";
import { wakeOrderedKeys } from "./wake-ordered-keys.ts";

/**
 * Pauses or resumes keys. Resuming wakes their parked jobs. A name whose limit does not exist is ignored.
 *
 * @param names each is `<limit>=<value>`, see engine/pauses/domain/pause.ts
 */
export async function pauseKeys(
  tx: Db,
  namespaceId: number,
  names: readonly string[],
  isPaused: boolean,
): Promise<Effects> {
  const limits = await limitList(tx, namespaceId);
  const keys = names.flatMap((name) => {
    const { limit: wanted, value } = splitKeyName(name);
    const limit = limits.find((one) => one.name === wanted);
    return limit === undefined ? [] : [`${limit.id}:${value}`];
  });
  if (keys.length === 0) return NO_EFFECTS;
  await store.limitKeyLock(tx, locksOf(keys));
  // The pause is a flag on the key's row, and a key that no job has used yet has no row.
  await store.limitKeyCreate(tx, keys);
  await store.limitKeyPause(tx, keys, isPaused);
  if (isPaused) return NO_EFFECTS;
  return changeKeys(
    tx,
    keys.map((key) => ({ key, freed: 0, wake: LEASE_BATCH_MAX })),
  );
}

/** Wakes the jobs that are parked for a rate or a closed key whose time has come. @returns how many keys opened */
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

/** Keys looked at by one statement. */
const KEYS_MAX = 1_000;

/**
 * Wakes the parked jobs of keys that have free permits, and those whose tickets are first.
 *
 * It runs after a limit was changed or deleted, and periodically as a sweep. The sweep is needed because some transactions wake jobs
 * without locking the key. Two of them that commit at the same moment can each rely on a job that the other has just ended, and the next
 * job would then stay parked.
 *
 * @param limitId absent: all limits
 * @param most how many jobs of each key and lane to wake, rounded up to whole rounds of `LEASE_BATCH_MAX`
 */
export async function wakeWaitingJobs(
  db: Database,
  limitId?: number,
  most = LEASE_BATCH_MAX,
): Promise<Effects> {
  const effects = [await wakeOrderedKeys(db, limitId)];
  for (let woken = 0; woken < most; woken += LEASE_BATCH_MAX) {
    const round = await wakeOnce(db, limitId);
    if ((round.returned ?? []).length === 0) break;
    effects.push(round);
  }
  return mergeEffects(effects);
}

async function wakeOnce(db: Database, limitId: number | undefined): Promise<Effects> {
  const effects: Effects[] = [];
  for (let after = ""; ;) {
    const keys = await waitingKeys(db, { after, limitId }, KEYS_MAX);
    // `opens_later`: the key is closed or its limit has a rate, and `openKeys` will wake its jobs at a future time (`opens_at`). The sweep
    // skips such keys only as an optimisation, because the lease would park their jobs again.
    //
    // With a `limitId`, they are woken too, because `opens_at` was computed from the former rate. If the new rate allows an earlier start,
    // as with a raised burst, the jobs would otherwise wait until the old time. The lease sets a new time, from the next start that the
    // former rate has planned. A deleted limit does not need this: the rows of its keys are deleted with it, so `opens_later` is false.
    const open = keys.filter((key) => limitId !== undefined || !key.opens_later);
    const changes = open.map(({ key }) => ({ key, freed: 0, wake: LEASE_BATCH_MAX }));
    effects.push(await changeKeys(db, changes));
    const last = keys.at(-1);
    if (last === undefined || keys.length < KEYS_MAX) return mergeEffects(effects);
    after = last.key;
  }
}

/** Deletes the rows of keys that no job uses. Otherwise the table would keep a row for each customer that has ever had a job. */
export async function forgetUnusedKeys(database: Database): Promise<void> {
  for (let after = ""; ;) {
    const keys = await store.unusedKeys(database, after, KEYS_MAX);
    const last = keys.at(-1);
    if (last === undefined) return;
    await database.transaction(async (tx) => {
      // A lease may have used a key since the read above. So the delete checks the condition again, under the lock.
      await store.limitKeyLock(tx, locksOf(keys));
      await store.unusedKeyDelete(tx, keys);
    });
    after = last;
  }
}
