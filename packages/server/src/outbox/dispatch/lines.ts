/**
 * Makes the `Line` that keeps a namespace's entries in order. Unlike a relay's, it reads the order keys directly, so the outbox's role
 * needs no permission for that.
 */
import { Line } from "@baton/sdk/internal";

import { isIndependent, readOrder, type OrderParts } from "../../app/dispatch/read-order.ts";
import { intentOfEntry } from "../../app/domain/order-intent.ts";
import { namespaceFind } from "../../engine/jobs/store/namespace.ts";
import { poolOf } from "../store/outbox.ts";

export function linesOf(parts: OrderParts): (namespace: string) => Line {
  const { db, lanes } = parts;
  /** Namespaces are never deleted, and their number is bounded. */
  const ids = new Map<string, number>();
  const idOf = async (namespace: string): Promise<number> => {
    const id = ids.get(namespace) ?? (await namespaceFind(db, namespace));
    if (id !== undefined) ids.set(namespace, id);
    // An absent one has no limits and no subscriptions.
    return id ?? 0;
  };
  return (namespace) =>
    new Line({
      pool: poolOf(db),
      namespace,
      keysOf: async (entries) =>
        readOrder(parts, {
          namespaceId: await idOf(namespace),
          intents: entries.map(intentOfEntry),
        }),
      isIndependent: (entry) => {
        const id = ids.get(namespace);
        return id !== undefined && isIndependent(lanes, id, intentOfEntry(entry));
      },
    });
}
