/**
 * The lease of jobs that have limits. Batch tasks have their own lease, batches/transactions/lease-items.ts, which shares only
 * `writeDecision` with this file.
 *
 * One transaction locks the first ready jobs, locks their keys, and lets domain/permits.ts decide. It leases the jobs that get their
 * permits, and parks the blocked ones. Parking takes a job out of the ready index, so a full key does not hide the jobs of other keys.
 */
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
import { readyLock, readyPark, type ReadyJob } from "../store/waiting.ts";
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
  /** Whether jobs are parked for these keys, and few other jobs could start. Absent: the lease has examined no job. */
  readonly arePermitsScarce?: boolean;
  readonly effects: Effects;
}

/** How many jobs a lease examines for each free slot, because some of them may be blocked. */
const LOOKED_PER_SLOT = 2;
const LOOKED_MIN = 32;
/** When a job is parked for one key, this many parked jobs are woken in each of its other keys. See {@link takingChanges}. */
const WOKEN_PER_BLOCKED = 4;

/**
 * Leases ready jobs of lanes with limits, at most one for each entry of `workerIds`, and parks those that their keys block.
 *
 * @param workerIds one entry for each free slot, the best slot first
 */
export async function leaseLimited(
  database: Database,
  quotas: readonly LaneQuota[],
  workerIds: readonly number[],
): Promise<LimitedLease> {
  const looked = Math.max(LOOKED_MIN, workerIds.length * LOOKED_PER_SLOT);
  const first = await lease(database, quotas, workerIds, Math.min(looked, LEASE_BATCH_MAX));
  if (first.rows.length > 0 || first.isEmptied) return first;
  // No job has started, and there are more. Thousands of jobs of one full key may be ahead of all others, so park them in a larger step.
  const second = await lease(database, quotas, workerIds, LEASE_BATCH_MAX);
  return { ...first, ...second, effects: mergeEffects([first.effects, second.effects]) };
}

function lease(
  database: Database,
  quotas: readonly LaneQuota[],
  workerIds: readonly number[],
  most: number,
): Promise<LimitedLease> {
  return withConflictRetry(database, () =>
    database.transaction(async (tx) => {
      const ready = await readyLock(
        tx,
        quotas.map((quota) => ({ ...quota, most })),
        most,
      );
      if (ready.length === 0) return { rows: [], isEmptied: true, effects: NO_EFFECTS };
      const keys = await lockKeys(tx, ready);
      // A deployment has replaced a limit of these jobs. A deleted limit blocks nothing, so they would start without any limit.
      if (await awaitsNewLimits(tx, ready, keys))
        return { rows: [], isEmptied: false, effects: NO_EFFECTS };
      const decision = decidePermits(withinBytes(ready), workerIds.length, keys);
      const { started, blocked } = decision;
      const rows: LeaseRow[] = [];
      // The writes are sent together with the commit, which fills `rows`. Each further round trip under the locks of the keys would delay
      // all transactions that end jobs of these keys.
      if (started.length > 0)
        await lockedLease(
          tx.unawaited((leased: readonly LeaseRow[]) => rows.push(...leased.toSorted(byPosition))),
          started.map(({ id }, index) => ({ id, workerId: workerIds[index] ?? 0 })),
        );
      // The lanes count as emptied only if the read found fewer jobs than it asked for, and each of them has started or was parked. The
      // slots or the bound on bytes can leave jobs undecided. They are still ready, and would wait for the next wake-up or poll if their
      // lane were marked as empty.
      const isShort = ready.length < most;
      // While permits are scarce, the lane is not prefetched from. A prefetched job keeps its permits while it waits for a slot, so parked
      // jobs could not start on workers that are free. `hasWaiting` and `hasFollowers` say that jobs were parked earlier, for the key's
      // permits or behind one of its tickets.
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

/** Takes the permits of the jobs that start, and parks the blocked jobs. The caller leases the jobs that start. */
export async function writeDecision(
  tx: Transaction,
  decision: PermitDecision<ReadyJob>,
  keys: ReadonlyMap<string, PermitKey>,
): Promise<Effects> {
  const { started, blocked } = decision;
  const changes = takingChanges(decision, keys);
  const unawaited = tx.unawaited();
  const [, effects] = await Promise.all([
    blocked.length === 0
      ? undefined
      : readyPark(
          unawaited,
          blocked.map(({ job, key }) => ({ id: job.id, key })),
        ),
    changeKeys(
      // Wait for the answer only if jobs may be woken: the effects must name their lanes.
      changes.some(({ wake }) => wake > 0) ? tx : unawaited,
      changes,
      keysToNote(decision, keys),
    ),
    noteTimes(unawaited, decision),
    noteOvertaken(unawaited, decision),
    advanceVirtualTimes(unawaited, started),
  ]);
  return mergeEffects([effects, { dueInMs: openingInMs(decision) }]);
}

/** The keys whose rows must record that jobs are parked, each with the lowest queue position among those jobs. */
function keysToNote(
  { blocked }: PermitDecision<ReadyJob>,
  keys: ReadonlyMap<string, PermitKey>,
): ReadonlyMap<string, number> {
  const lowest = new Map<string, number>();
  for (const { job, key } of blocked) {
    const { hasWaiting, hasParkedFloor } = keys.get(key) ?? {};
    // Only an optimisation: the row of a key that has `has_waiting` and no floor need not be written again.
    if (hasWaiting === false || hasParkedFloor === true)
      lowest.set(key, Math.min(job.queue_position, lowest.get(key) ?? Infinity));
  }
  return lowest;
}

/** Advances the virtual time of each lane with a fair share to the highest position among the leased jobs. */
async function advanceVirtualTimes(tx: Db, leased: readonly ReadyJob[]): Promise<void> {
  const virtualTimes = new Map<number, number>();
  for (const { lane_id: laneId, queue_position: position } of leased) {
    virtualTimes.set(laneId, Math.max(position, virtualTimes.get(laneId) ?? 0));
  }
  if (virtualTimes.size > 0) await sharedLaneMove(tx, virtualTimes);
}

/** Milliseconds until the earliest of the keys opens for which jobs are parked. */
function openingInMs({ times }: PermitDecision<unknown>): number | undefined {
  const openings = Array.from(times.values()).flatMap(({ opening }) => opening?.inMs ?? []);
  return openings.length === 0 ? undefined : Math.min(...openings);
}

/** How a decision changes its keys: the permits that are taken, and how many parked jobs are woken. */
function takingChanges(
  { taken, started, blocked, overtaken }: PermitDecision<ReadyJob>,
  states: ReadonlyMap<string, PermitKey>,
): readonly KeyChange[] {
  // The jobs of a key without a count are woken when its rate opens.
  const hasCount = (key: string): boolean => states.get(key)?.count !== undefined;
  const wakes = new Map<string, number>();
  const wake = (key: string, by: number): void => {
    wakes.set(key, Math.min(LEASE_BATCH_MAX, (wakes.get(key) ?? 0) + by));
  };
  // Suppose that a job was woken because key A had a free permit, and is now parked for key B. Unless other jobs of A are woken instead,
  // that permit stays unused until the periodic sweep (wake-keys.ts).
  for (const { job, key: full } of blocked) {
    for (const key of Object.keys(job.permits ?? {})) {
      if (key !== full) wake(key, WOKEN_PER_BLOCKED);
    }
  }
  // While a job waited for several permits, smaller jobs can have stayed parked behind it. Wake as many as the remaining permits allow.
  for (const { permits } of started) {
    for (const [key, count] of Object.entries(permits ?? {})) {
      if (count > 1 && hasCount(key)) wake(key, LEASE_BATCH_MAX);
    }
  }
  // The key no longer saves its permits for a large job, so the smaller jobs that were parked for that reason can start.
  for (const [key, { larger }] of overtaken)
    if (larger === undefined && hasCount(key)) wake(key, LEASE_BATCH_MAX);
  const keys = new Set([...taken.keys(), ...wakes.keys()]);
  return Array.from(keys, (key) => ({
    key,
    freed: -(taken.get(key) ?? 0),
    wake: wakes.get(key) ?? 0,
  }));
}
