/**
 * Limits of runs: at most `count` runs with one key run at the same time, and the others wait. The limit comes from the workflow's
 * definition or from the call that starts the run. It applies to child runs too.
 *
 * Locks are taken in this order: runs, their schedules, the keys of their limits, jobs that start. A run that ends has locked its key, so
 * locking a waiting run then could deadlock. Instead it gives the next waiting runs a timer ({@link wakeWaiting}). Each of them checks for
 * room in the transaction of that timer ({@link passLimits}).
 */
import { AppError } from "../../../base/errors.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { lockOwners, type JobOwners } from "../../../engine/jobs/transactions/job-owner.ts";
import { locksOf } from "../../../engine/limits/transactions/key-locks.ts";
import { runsWithRoom } from "../domain/admit-runs.ts";
import * as store from "../store/run-limit.ts";
import type { RunRow } from "../../runs/store/run.ts";
import { timerInsert } from "../../runs/store/timer.ts";

/**
 * Locks what changes when these locked runs end: first their schedules, then the keys of their limits.
 *
 * @param others further keys that the transaction needs. They are locked in the same call, so that all locks are taken in ascending order
 */
export async function lockForEnds(
  tx: Transaction,
  owners: JobOwners,
  rows: readonly RunRow[],
  others: readonly store.LimitKey[] = [],
): Promise<void> {
  const scheduleIds = rows.flatMap((row) => row.schedule_id ?? []);
  await lockOwners(
    tx,
    owners,
    scheduleIds.map((id) => ({ kind: "schedule", id })),
  );
  await lockLimits(tx, [...keysOf(rows), ...others]);
}

/** Lets no other transaction decide about the runs with these keys. */
export async function lockLimits(tx: Transaction, keys: readonly store.LimitKey[]): Promise<void> {
  if (keys.length === 0) return;
  await store.runLimitLock(tx, locksOf(keys.map(nameOf)));
}

/**
 * Gives timers to the waiting runs for which there is room after these runs have ended.
 *
 * @param ended locked with {@link lockForEnds}
 * @returns whether it has set any timer
 */
export async function wakeWaiting(tx: Transaction, ended: readonly RunRow[]): Promise<boolean> {
  const keys = keysOf(ended);
  if (keys.length === 0) return false;
  const uses = await store.runLimitUse(tx, keys);
  const next = uses.flatMap((use) => runsWithRoom(use.runningCount, use.next));
  if (next.length === 0) return false;
  await timerInsert(
    tx,
    next.map((runId) => ({ runId, step: 0, what: "start" })),
  );
  return true;
}

/**
 * Ends the wait of the woken runs for which there is room. It counts again under the key's lock, because a timer reserves nothing.
 *
 * The room can be gone when the timer fires, as when a run with a higher count has started in between. Without the second count, more runs
 * than the limit allows would run.
 *
 * @param rows locked
 * @returns the same rows, with `is_waiting` updated
 */
export async function passLimits(
  tx: Transaction,
  owners: JobOwners,
  rows: readonly RunRow[],
  isWoken: (row: RunRow) => boolean,
): Promise<readonly RunRow[]> {
  const woken = rows.filter((row) => row.is_waiting && isWoken(row));
  if (woken.length === 0) return rows;
  // Lock for all rows, not only the woken ones. Any of them may end in this transaction, and locking its schedule after a key could
  // deadlock.
  await lockForEnds(tx, owners, rows);
  const uses = await store.runLimitUse(tx, keysOf(woken));
  const passed = new Set(
    uses.flatMap(({ namespaceId, key, runningCount }) => {
      const own = woken.filter((row) => row.namespace_id === namespaceId && row.limit_key === key);
      return runsWithRoom(
        runningCount,
        own.map((row) => ({ id: row.id, count: row.limit_count ?? 1 })),
      );
    }),
  );
  if (passed.size === 0) return rows;
  await store.runLimitPass(tx, [...passed]);
  return rows.map((row) => (passed.has(row.id) ? { ...row, is_waiting: false } : row));
}

/**
 * Refuses to revive an ended run if its limit has no room. Waiting runs count too, so the repaired run does not overtake them.
 *
 * @param row a run that a repair revives
 * @throws AppError run_limit_reached
 */
export async function requireRoom(
  tx: Transaction,
  owners: JobOwners,
  row: RunRow,
  key: string,
): Promise<void> {
  await lockForEnds(tx, owners, [row]);
  const [ids = []] = await store.runLimited(tx, keysOf([row]));
  const count = row.limit_count ?? 1;
  const otherIds = ids.filter((id) => id !== row.id);
  if (otherIds.length >= count) throw limitReached(key, count, otherIds);
}

export function limitReached(key: string, count: number, otherIds: readonly string[]): AppError {
  return new AppError(
    "run_limit_reached",
    `${otherIds.length} runs have the limit key ${JSON.stringify(key)}, and ${count} may run at the same time.`,
    { runIds: otherIds.slice(0, 10) },
  );
}

/** Tells keys of all namespaces apart. */
export function nameOf({ namespaceId, key }: store.LimitKey): string {
  return `${namespaceId} ${key}`;
}

/** The different keys of these runs. */
function keysOf(rows: readonly RunRow[]): readonly store.LimitKey[] {
  const keys = new Map<string, store.LimitKey>();
  for (const { namespace_id: namespaceId, limit_key: key } of rows) {
    if (key !== null) keys.set(nameOf({ namespaceId, key }), { namespaceId, key });
  }
  return [...keys.values()];
}
