import type { Database, Db } from "../../../db/db.ts";
import type { StoredLimit } from "../domain/job-limit.ts";
import { stateKindsOf } from "../domain/limit-state.ts";
import { isSharedOrder, looksShared, sharedOrdersOf } from "../../ordering/domain/shared-order.ts";
import { definitionOf, limitDelete, limitList, limitPut, limitRename } from "../store/job-limit.ts";
import {
  inactiveDelete,
  inactiveNames,
  inactiveRestore,
  inactiveSave,
} from "../store/inactive-limit.ts";
import { limitChangeAwait, limitChangeLockOf, limitSearchLock } from "../store/limit-change.ts";
import { inactiveDeclarationPut } from "../store/inactive-declaration.ts";
import { namespaceLock, resourceLock } from "../../jobs/store/namespace.ts";
import { lanePausesRefresh } from "../../pauses/store/pause.ts";
import { incidentNote } from "../../risks/store/risk.ts";
import { renamedSharedOrders } from "../domain/renamed-order.ts";

/** Deletes a limit. @returns its id, if it existed */
export type EndLimit = (name: string) => Promise<number | undefined>;

/**
 * Changes limits of a namespace together with the orders that they share, so that no server reads a member without its order.
 * A limit that returns continues with the state that was saved for it.
 *
 * @param savesState for a deployment, which may be rolled back: the state of limits that end or need less of it is saved
 */
export function changeLimits<Result>(
  database: Database,
  namespaceId: number,
  change: (tx: Db, end: EndLimit) => Promise<Result>,
  savesState = false,
): Promise<Result> {
  return database.transaction(async (tx) => {
    // Or one server would delete an order with its last member, while another adds the next.
    await resourceLock(tx, namespaceId, "limit", "*");
    const before = await limitList(tx, namespaceId);
    // In the order in which a batch of the backlog takes them. The second keeps dead jobs from being redriven meanwhile.
    await limitChangeAwait(tx, namespaceId);
    await limitSearchLock(tx, namespaceId, "search");
    const end: EndLimit = async (name) => {
      const limit = before.find((one) => one.name === name);
      if (limit !== undefined && savesState) await inactiveSave(tx, limit, stateKindsOf(limit));
      else await inactiveDelete(tx, namespaceId, { name });
      if (limit?.ofTask !== undefined && savesState)
        await inactiveDeclarationPut(tx, namespaceId, {
          kind: "limit",
          name,
          target: limit.ofTask,
        });
      return limitDelete(tx, namespaceId, name);
    };
    const result = await change(tx, end);
    for (const pair of renamedSharedOrders(before, await limitList(tx, namespaceId)))
      await limitRename(tx, namespaceId, pair);
    const limits = await limitList(tx, namespaceId);
    const stored = new Map(
      limits.filter(isSharedOrder).map((one) => [one.name, definitionOf(one)]),
    );
    for (const order of sharedOrdersOf(limits)) {
      // Each has a member, so their number needs no bound of its own.
      if (stored.get(order.name) !== definitionOf(order))
        await limitPut(tx, namespaceId, order, 2 * limits.length);
      stored.delete(order.name);
    }
    for (const name of stored.keys()) await end(name);
    await carryState(tx, namespaceId, savesState ? before : []);
    const subjects = limits.filter((limit) => looksShared(limit, limits)).map(({ name }) => name);
    await incidentNote(tx, { kind: "order_split", namespaceId, subjects });
    // Last, because transactions that have locked keys can be waiting for a new lane, which needs this lock.
    if ((await limitChangeLockOf(tx, namespaceId))?.held_tasks.length) {
      await namespaceLock(tx, namespaceId);
      await lanePausesRefresh(tx, namespaceId);
    }
    return result;
  });
}

/** Saves the state that limits had `before` and no longer need, and restores the saved state that they need again. */
async function carryState(
  tx: Db,
  namespaceId: number,
  before: readonly StoredLimit[],
): Promise<void> {
  const saved = await inactiveNames(tx, namespaceId);
  for (const limit of await limitList(tx, namespaceId)) {
    const kinds = stateKindsOf(limit);
    if (saved.includes(limit.name)) await inactiveRestore(tx, limit, kinds);
    const former = before.find(({ id }) => id === limit.id) ?? limit;
    const lost = stateKindsOf(former).filter((kind) => !kinds.includes(kind));
    if (lost.length > 0) await inactiveSave(tx, limit, lost);
  }
}
