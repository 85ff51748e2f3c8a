/** Keeps the jobs of ordered limits in their order. How: engine/ordering/store/ticket.ts. */
import { LEASE_BATCH_MAX } from "../../../base/limits.ts";
import type { Db } from "../../../db/db.ts";
import { isOrdered } from "../../jobs/domain/new-job.ts";
import type { NewJob } from "../../submit/store/job-insert.ts";
import * as store from "../store/ticket.ts";
import { NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";

/** A repaired run starts a new job for a dead step. That job must not wait behind the dead one. @param jobs inserted by this transaction */
export async function inheritTickets(tx: Db, jobs: readonly NewJob[]): Promise<Effects> {
  const ids = jobs.filter(isOrdered).map(({ id }) => id);
  return wakeFirst(tx, await store.ticketInherit(tx, ids));
}

/** Gives the turns of jobs that this transaction has ended without an attempt to the next ones. */
export async function passTickets(tx: Db, ends: readonly store.TicketEnd[]): Promise<Effects> {
  return ends.length === 0 ? NO_EFFECTS : wakeFirst(tx, await store.ticketEnd(tx, ends, false));
}

/** Queues the jobs whose turn it is in these keys. */
export async function wakeFirst(db: Db, keys: readonly string[]): Promise<Effects> {
  if (keys.length === 0) return NO_EFFECTS;
  return { requeuedLaneIds: await store.ticketWake(db, [...new Set(keys)], LEASE_BATCH_MAX) };
}
