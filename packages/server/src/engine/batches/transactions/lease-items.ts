/**
 * The transaction that leases batches.
 *
 * The batches were formed without locks. So it locks their jobs, and leaves out each batch in which a job has changed. It then locks the
 * keys of their limits. A limit can cut a batch: the items that get permits start, and the others are parked.
 */
import { randomBytes } from "node:crypto";

import type { Database, Db } from "../../../db/db.ts";
import { withConflictRetry } from "../../../db/retry.ts";
import type { Transaction } from "../../../db/transaction.ts";
import type { FormedBatch } from "../domain/form-batches.ts";
import type { Permits } from "../../limits/domain/job-limit.ts";
import { forBatches, decidePermits, type PermitKey } from "../../limits/domain/permits.ts";
import type { TaskBatch } from "../../queues/domain/task-view.ts";
import { batchPermitTake } from "../../limits/store/batch-permit.ts";
import { ticketQueues } from "../../ordering/store/batched-ticket.ts";
import { itemsLock } from "../store/item.ts";
import { lockedLease, type LeaseRow } from "../../lease/store/job-lease.ts";
import type { ReadyJob } from "../../limits/store/waiting.ts";
import { NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import { writeDecision } from "../../limits/transactions/lease-limited.ts";
import { awaitsNewLimits, lockKeys } from "../../limits/transactions/permits.ts";

export interface LeasedItems {
  /** For each batch its jobs that have started, in order. */
  readonly batches: readonly (readonly LeaseRow[])[];
  /** Jobs that have left the ready index: they have started, or a limit has parked them. */
  readonly goneIds: readonly string[];
  /** Jobs that have changed, that another transaction has locked, or that await new limits. No item of their batches has started. */
  readonly missedIds: readonly string[];
  readonly effects: Effects;
}

interface LockedItem extends ReadyJob {
  readonly batchId: string;
  readonly workerId: number;
  readonly lacksKey: true | undefined;
}

type Keys = ReadonlyMap<string, PermitKey>;

/** Short, because each item's row keeps it. */
export function newBatchId(): string {
  return randomBytes(9).toString("base64url");
}

/** @param workerIds one for each batch */
export function leaseItems(
  database: Database,
  lane: { readonly id: number; readonly isLimited: boolean },
  declared: TaskBatch,
  batches: readonly FormedBatch[],
  workerIds: readonly number[],
): Promise<LeasedItems> {
  return withConflictRetry(database, () =>
    database.transaction(async (tx) => {
      const { ready, missedIds } = await lock(tx, lane.id, batches, workerIds);
      const keys = await lockKeys(tx, lane.isLimited ? ready : []);
      // A deployment has replaced a limit of these jobs. They must not start before they have their new permits.
      if (await awaitsNewLimits(tx, ready, keys))
        return {
          batches: batches.map(() => []),
          goneIds: [],
          missedIds: [...missedIds, ...ready.map(({ id }) => id)],
          effects: NO_EFFECTS,
        };
      const [rows, effects] = lane.isLimited
        ? await startLimited(tx, ready, keys, declared)
        : [await start(tx, ready, new Map()), NO_EFFECTS];
      const byId = new Map(rows.map((row) => [row.id, row]));
      return {
        batches: batches.map(({ items }) => items.flatMap(({ id }) => byId.get(id) ?? [])),
        goneIds: ready.map(({ id }) => id),
        missedIds,
        effects,
      };
    }),
  );
}

async function lock(
  tx: Db,
  laneId: number,
  batches: readonly FormedBatch[],
  workerIds: readonly number[],
) {
  const ids = batches.flatMap(({ items }) => items.map(({ id }) => id));
  const rows = new Map((await itemsLock(tx, laneId, ids)).map((row) => [row.id, row]));
  const missedIds: string[] = [];
  const ready = batches.flatMap(({ items }, index) => {
    const batchId = newBatchId();
    const workerId = workerIds[index] ?? 0;
    const locked: LockedItem[] = [];
    for (const { id, version, key } of items) {
      const row = rows.get(id);
      // The job is locked elsewhere, or has changed. With another input it may have another key, and would reach the wrong batch.
      if (row?.version !== version) missedIds.push(id);
      else
        locked.push(
          Object.assign(row, { batchId, workerId, lacksKey: key === undefined || undefined }),
        );
    }
    // A batch with a missed job is left out as a whole, and the buffer groups the other jobs again. That only keeps a slot from going to a
    // small remnant. The order does not depend on it: `decidePermits` parks an item whose predecessor is missing.
    return locked.length === items.length ? locked : [];
  });
  return { ready, missedIds };
}

async function startLimited(
  tx: Transaction,
  ready: readonly LockedItem[],
  found: Keys,
  declared: TaskBatch,
) {
  const locked = [...found];
  const keys = new Map(locked.map(([name, key]) => [name, forBatches(key, declared)]));
  // In an ordered key that counts batches, consecutive jobs may start in one batch. Read the order of the tickets under the key's lock.
  const ordered = locked
    .filter(([, { firstId, countsBatches }]) => firstId !== undefined && countsBatches)
    .map(([key]) => ({ key, most: ready.filter(({ permits }) => permits?.[key]).length }));
  for (const { key: name, ids } of ordered.length === 0 ? [] : await ticketQueues(tx, ordered)) {
    const key = keys.get(name);
    const predecessors = new Map(ids.map((id, index) => [id, ids[index - 1]]));
    // `firstId` is the only job that may start, and `ids[0]` has the first ticket. They differ when the first ticket is a dead job's, and a
    // job of a run may pass it. That job starts without followers, because the jobs behind it may have no right to pass.
    if (key !== undefined && key.firstId === ids[0]) keys.set(name, { ...key, predecessors });
  }
  const decision = decidePermits(ready, ready.length, keys);
  return Promise.all([start(tx, decision.started, keys), writeDecision(tx, decision, keys)]);
}

/** Leases the items, and writes their batch into each row, so that any server can count the slot, halve the batch or free its permits. */
async function start(
  tx: Db,
  items: readonly LockedItem[],
  keys: Keys,
): Promise<readonly LeaseRow[]> {
  if (items.length === 0) return [];
  const assigned = [...Map.groupBy(items, ({ batchId }) => batchId).values()].flatMap((own) =>
    own.map(({ id, workerId, batchId, permits, lacksKey }) => ({
      id,
      workerId,
      batch: {
        id: batchId,
        size: own.length,
        permits: permitsOfBatch(permits, keys),
        lacksKey,
        // If an earlier item reaches the worker but not the handler, the worker snoozes the items with this flag. Otherwise they would run
        // before their predecessor in the ordered key. The worker cannot see an item that the server has withheld.
        followsItem:
          Object.keys(permits ?? {}).some(
            (key) => keys.get(key)?.predecessors?.get(id) !== undefined,
          ) || undefined,
      },
    })),
  );
  const sharing = assigned.map(({ batch }) => batch).filter(({ permits }) => permits !== undefined);
  const [rows] = await Promise.all([
    lockedLease(tx, assigned),
    sharing.length === 0 ? undefined : batchPermitTake(tx, sharing),
  ]);
  const batches = new Map(assigned.map(({ id, batch }) => [id, batch]));
  return rows.map((row) => Object.assign(row, { batch: batches.get(row.id) }));
}

/** The permits of an item that the item's batch takes once for all its items, because their limits count batches. */
function permitsOfBatch(permits: Permits | null, keys: Keys): Permits | undefined {
  if (permits === null) return undefined;
  const shared = Object.entries(permits).filter(([key]) => keys.get(key)?.countsBatches === true);
  return shared.length === 0 ? undefined : Object.fromEntries(shared);
}
