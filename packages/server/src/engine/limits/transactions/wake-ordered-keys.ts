/** Wakes the next jobs of ordered keys when no attempt has ended: after a skip, a cancel, or a change of their limit. */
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

/** Deletes the tickets of a dead job, and wakes the next job of each of its keys. @returns undefined if the job has no ticket */
export async function skipDeadJob(
  tx: Db,
  namespaceId: number,
  jobId: string,
): Promise<Effects | undefined> {
  const keys = await ticketSkip(tx, namespaceId, jobId);
  if (keys.length === 0) return undefined;
  // A concurrent lease may still see the dead job's ticket, and park the next job. Wait for its commit, or the wake-up would miss that job.
  await limitKeyLock(tx, locksOf(keys));
  return wakeFirst(tx, keys);
}

/**
 * Wakes parked jobs whose tickets are first, or whose limit is no longer ordered. It also runs as a sweep: a cancel does not lock the key,
 * so it can miss a job that a concurrent lease is parking.
 */
export async function wakeOrderedKeys(db: Database, limitId?: number): Promise<Effects> {
  await ticketUnblock(db);
  const effects: Effects[] = [];
  for (let after = ""; ;) {
    const rows = await waitingKeys(db, { after, limitId, prefix: TICKET_PREFIX }, KEYS_MAX);
    const keys = rows.map(({ key }) => key.slice(TICKET_PREFIX.length));
    const woken = await wakeFirst(db, keys);
    effects.push(woken);
    // If a limit is no longer ordered, one statement wakes only some of each key's jobs. Repeat this page until it wakes none.
    if (limitId !== undefined && woken.returned?.length) continue;
    const last = rows.at(-1);
    if (last === undefined || rows.length < KEYS_MAX) return mergeEffects(effects);
    after = last.key;
  }
}
