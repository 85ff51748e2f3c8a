/** Lets the jobs of ordered keys go on, apart from the end of an attempt: after a skip, a cancel, or a change of their limit. */
import type { Database, Db } from "../../../db/db.ts";
import { TICKET_PREFIX } from "../domain/permits.ts";
import { limitKeyLock } from "../store/permit.ts";
import { ticketSkip, ticketUnblock } from "../../ordering/store/ticket.ts";
import { waitingKeys } from "../store/waiting.ts";
import { mergeEffects, type Effects } from "../../jobs/transactions/effects.ts";
import { locksOf } from "./key-locks.ts";
import { wakeFirst } from "../../ordering/transactions/tickets.ts";

/** Keys looked at by one statement. */
const KEYS_MAX = 1_000;

/** Lets the keys go on that a dead job blocks. @returns undefined if there are none */
export async function skipDeadJob(
  tx: Db,
  namespaceId: number,
  jobId: string,
): Promise<Effects | undefined> {
  const keys = await ticketSkip(tx, namespaceId, jobId);
  if (keys.length === 0) return undefined;
  await limitKeyLock(tx, locksOf(keys));
  return wakeFirst(tx, keys);
}

/** Queues jobs whose limit has changed, or whose turn was overlooked: a cancel locks no keys. */
export async function wakeOrderedKeys(db: Database, limitId?: number): Promise<Effects> {
  await ticketUnblock(db);
  const effects: Effects[] = [];
  for (let after = ""; ;) {
    const rows = await waitingKeys(db, { after, limitId, prefix: TICKET_PREFIX }, KEYS_MAX);
    const keys = rows.map(({ key }) => key.slice(TICKET_PREFIX.length));
    const woken = await wakeFirst(db, keys);
    effects.push(woken);
    // A key without order may have more.
    if (limitId !== undefined && woken.requeuedLaneIds?.length) continue;
    const last = rows.at(-1);
    if (last === undefined || rows.length < KEYS_MAX) return mergeEffects(effects);
    after = last.key;
  }
}
