/** Leases queued jobs with limits, and puts those aside whose keys are full. */
import { LEASE_BATCH_MAX } from "../../../base/limits.ts";
import type { Database, Db } from "../../../db/db.ts";
import { withConflictRetry } from "../../../db/retry.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { decidePermits, type PermitDecision, type PermitKey } from "../domain/permits.ts";
import {
  byPosition,
  lockedLease,
  type LaneQuota,
  type LeaseRow,
} from "../../lease/store/job-lease.ts";
import type { KeyChange } from "../store/permit.ts";
import { sharedLaneMove } from "../store/fair-share.ts";
import { readyLock, readyWait, type ReadyJob } from "../store/waiting.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import {
  awaitsNewLimits,
  changeKeys,
  lockKeys,
  noteOvertaken,
  noteTimes,
  withinBytes,
} from "./permits.ts";

export interface LimitedLease {
  readonly rows: readonly LeaseRow[];
  /** Whether the lanes have no more ready jobs than these. */
  readonly isEmptied: boolean;
  /** Whether jobs wait for keys, and few others could start. Absent: it has seen no job. */
  readonly arePermitsScarce?: boolean;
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
  shares: readonly LaneQuota[],
  workerIds: readonly number[],
): Promise<LimitedLease> {
  const looked = Math.max(LOOKED_MIN, workerIds.length * LOOKED_PER_SLOT);
  const first = await lease(database, shares, workerIds, Math.min(looked, LEASE_BATCH_MAX));
  if (first.rows.length > 0 || first.isEmptied) return first;
  // Where thousands of one key stand before the others, they go aside in large steps.
  const second = await lease(database, shares, workerIds, LEASE_BATCH_MAX);
  return { ...first, ...second, effects: mergeEffects([first.effects, second.effects]) };
}

function lease(
  database: Database,
  shares: readonly LaneQuota[],
  workerIds: readonly number[],
  most: number,
): Promise<LimitedLease> {
  return withConflictRetry(database, () =>
    database.transaction(async (tx) => {
      const ready = await readyLock(
        tx,
        shares.map((share) => ({ ...share, most })),
        most,
      );
      if (ready.length === 0) return { rows: [], isEmptied: true, effects: NO_EFFECTS };
      const keys = await lockKeys(tx, ready);
      if (await awaitsNewLimits(tx, ready, keys))
        return { rows: [], isEmptied: false, effects: NO_EFFECTS };
      const decision = decidePermits(withinBytes(ready), workerIds.length, keys);
      const { started, blocked } = decision;
      const rows: LeaseRow[] = [];
      // The writes travel with the commit: each round trip under the locks of keys holds up the ends of jobs.
      if (started.length > 0)
        await lockedLease(
          tx.unawaited((leased: readonly LeaseRow[]) => rows.push(...leased.toSorted(byPosition))),
          started.map(({ id }, index) => ({ id, workerId: workerIds[index] ?? 0 })),
        );
      const isShort = ready.length < most;
      const isAwaited =
        blocked.length > 0 || keys.values().some((key) => key.hasWaiting || key.hasFollowers);
      return {
        rows,
        isEmptied: isShort && started.length + blocked.length === ready.length,
        arePermitsScarce: isAwaited && (isShort || started.length < workerIds.length),
        effects: await writeDecision(tx, decision, keys),
      };
    }),
  );
}

/** Takes the permits of the jobs that start, and puts the blocked ones aside. The caller leases the former. */
export async function writeDecision(
  tx: Transaction,
  decision: PermitDecision<ReadyJob>,
  keys: ReadonlyMap<string, PermitKey>,
): Promise<Effects> {
  const { started, blocked } = decision;
  const changes = takingChanges(decision);
  const unawaited = tx.unawaited();
  const [, effects] = await Promise.all([
    blocked.length === 0
      ? undefined
      : readyWait(
          unawaited,
          blocked.map(({ job, key }) => ({ id: job.id, key })),
        ),
    changeKeys(
      changes.some(({ wake }) => wake > 0) ? tx : unawaited,
      changes,
      blocked.map(({ key }) => key).filter((key) => keys.get(key)?.hasWaiting === false),
    ),
    noteTimes(unawaited, decision),
    noteOvertaken(unawaited, decision),
    moveLines(unawaited, started),
  ]);
  return mergeEffects([effects, { dueInMs: openingInMs(decision) }]);
}

/** Lines that keys share have gone as far as the last one of these. */
async function moveLines(tx: Db, leased: readonly ReadyJob[]): Promise<void> {
  const lines = new Map<number, number>();
  for (const { lane_id: laneId, queue_position: place } of leased) {
    lines.set(laneId, Math.max(place, lines.get(laneId) ?? 0));
  }
  if (lines.size > 0) await sharedLaneMove(tx, lines);
}

/** Milliseconds until the first of the keys opens that jobs wait for. */
function openingInMs({ times }: PermitDecision<unknown>): number | undefined {
  const openings = Array.from(times.values()).flatMap(({ opening }) => opening?.inMs ?? []);
  return openings.length === 0 ? undefined : Math.min(...openings);
}

/** How keys change with a decision: a job that left its line for one key does not need the room that it had in those of others. */
function takingChanges({
  taken,
  started,
  blocked,
  overtaken,
}: PermitDecision<ReadyJob>): readonly KeyChange[] {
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
