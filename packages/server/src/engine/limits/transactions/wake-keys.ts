/** Pauses, opens and forgets the keys of limits, apart from the start or end of any job. */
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
 * Keeps jobs with keys of limits from starting, or lets them go on.
 *
 * @param names of the keys, see engine/pauses/domain/pause.ts
 */
export async function pauseKeys(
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
  await store.limitKeyPause(tx, keys, isHeld);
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
  const effects = [await wakeOrderedKeys(db, limitId)];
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
    const keys = await waitingKeys(db, { after, limitId }, KEYS_MAX);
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
