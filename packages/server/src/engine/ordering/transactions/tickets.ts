/** Hands an ordered key to its next job. engine/ordering/store/ticket.ts explains tickets. */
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

/** Ends the tickets of jobs that this transaction has ended without an attempt, such as by a cancel, and wakes the next jobs. */
export async function passTickets(tx: Db, ends: readonly store.TicketEnd[]): Promise<Effects> {
  return ends.length === 0 ? NO_EFFECTS : wakeFirst(tx, await store.ticketEnd(tx, ends, false));
}

/** Wakes the job with the first ticket in each of these keys, if it is parked. */
export async function wakeFirst(db: Db, keys: readonly string[]): Promise<Effects> {
  if (keys.length === 0) return NO_EFFECTS;
  return { returned: await store.ticketWake(db, [...new Set(keys)], LEASE_BATCH_MAX) };
}
