import type { Database, Db } from "../../db/db.ts";
import { isSharedOrder, looksShared, sharedOrdersOf } from "../domain/orders/shared-order.ts";
import {
  definitionOf,
  limitDelete,
  limitList,
  limitPut,
  limitRename,
} from "../store/limits/job-limit.ts";
import { resourceLock } from "../store/namespace.ts";
import { incidentNote } from "../store/risk.ts";
import { renamedShares } from "../domain/orders/renamed-order.ts";

/** Changes limits of a namespace together with the orders that they share, so that no server reads a member without its order. */
export function changeLimits<Result>(
  database: Database,
  namespaceId: number,
  change: (tx: Db) => Promise<Result>,
): Promise<Result> {
  return database.transaction(async (tx) => {
    // Or one server would delete an order with its last member, while another adds the next.
    await resourceLock(tx, namespaceId, "limit", "*");
    const before = await limitList(tx, namespaceId);
    const result = await change(tx);
    for (const pair of renamedShares(before, await limitList(tx, namespaceId)))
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
    for (const name of stored.keys()) await limitDelete(tx, namespaceId, name);
    const subjects = limits.filter((limit) => looksShared(limit, limits)).map(({ name }) => name);
    await incidentNote(tx, { kind: "order_split", namespaceId, subjects });
    return result;
  });
}
