/**
 * The stage of the admission for debounce keys. The holder of a key is the last job that was created for it. If that job is live and not
 * running (`jobReplace` has two rare exceptions), a new call overwrites its input and delay, and inserts nothing (`replaceDebounced`).
 * Otherwise the new job is inserted and becomes the holder (`assignDebounceKeys`). It then waits for any earlier job that still runs, so
 * two jobs of one key never run at once.
 */
import type { Db } from "../../../db/db.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { LIVE_STATES } from "../../jobs/domain/job.ts";
import * as store from "../store/debounce.ts";
import { jobLockMany } from "../../jobs/store/job-change.ts";
import { valuesOwn } from "../../jobs/store/value-owner.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import { endIdleJobs } from "../../outcomes/transactions/end-jobs.ts";
import { NO_OWNERS } from "../../jobs/transactions/job-owner.ts";
import { queueReplacements } from "../../limits/transactions/permits.ts";
import type { Candidate } from "./candidate.ts";

/**
 * Locks the keys of those items that have one, and replaces what can be replaced.
 *
 * @param items with distinct keys, whose idempotency keys this transaction has claimed
 * @returns by the ids of new jobs that must not be inserted, the jobs that they have replaced
 */
export async function replaceDebounced(
  tx: Db,
  namespaceId: number,
  items: readonly Candidate[],
): Promise<{ readonly holderIds: ReadonlyMap<string, string>; readonly effects: Effects }> {
  const none = { holderIds: new Map<string, string>(), effects: NO_EFFECTS };
  const claims = claimsOf(items);
  if (claims.length === 0) return none;
  const holders = await store.debounceLock(tx, namespaceId, claims);
  const candidates = items.flatMap(({ job, debounce }) => {
    const holderId = (debounce && holders.get(debounce.key)) ?? job.id;
    // The job is its own holder if it has no debounce key, or if the lock has just created the key. There is nothing to replace then.
    return holderId === job.id ? [] : [{ holderId, job, maxDelayMs: debounce?.maxDelayMs }];
  });
  // The holder is about to get the new input, so it must own that input's stored values, or they could be deleted under it.
  await valuesOwn(
    tx,
    candidates.map(({ holderId: id, job: { input } }) => ({ id, input })),
  );
  const rows = candidates.length === 0 ? [] : await store.jobReplace(tx, candidates);
  if (rows.length === 0) return none;
  const changedJobIds = new Set(rows.map(({ id }) => id));
  const replacing = candidates.filter(({ holderId }) => changedJobIds.has(holderId));
  return {
    holderIds: new Map(replacing.map(({ job, holderId }) => [job.id, holderId])),
    effects: mergeEffects([
      // A holder that goes back to `scheduled` may have been woken for a free permit, so another parked job is woken in its place.
      // Otherwise that permit could stay unused until the next poll.
      await queueReplacements(tx, rows),
      {
        changedJobIds: [...changedJobIds],
        dueInMs: Math.min(...rows.map((row) => row.due_in_ms)),
      },
    ]),
  };
}

/**
 * Gives the keys that {@link replaceDebounced} has locked to the jobs that were inserted. Earlier jobs that could not be replaced
 * are cancelled, or finish their running attempt before the new ones start.
 */
export async function assignDebounceKeys(
  tx: Transaction,
  namespaceId: number,
  inserted: readonly Candidate[],
): Promise<Effects> {
  const claims = claimsOf(inserted);
  if (claims.length === 0) return NO_EFFECTS;
  const earlier = await store.debounceAssign(tx, namespaceId, claims);
  if (earlier.size === 0) return NO_EFFECTS;
  const locked = await jobLockMany(tx, [...earlier.values()].flat(), LIVE_STATES);
  // `afterIds` keeps the new job scheduled until the earlier ones have ended. `isSuperseded` denies those a retry with their outdated
  // input.
  await store.jobOptionsAdd(tx, [
    ...Array.from(earlier, ([id, afterIds]) => ({ id, options: { afterIds } })),
    ...locked.map(({ id }) => ({ id, options: { isSuperseded: true } })),
  ]);
  const idleIds = locked.filter(({ state }) => state !== "running").map(({ id }) => id);
  const reason = "Replaced by a newer job with the same debounce key.";
  return (await endIdleJobs(tx, NO_OWNERS, idleIds, "cancelled", reason)).effects;
}

function claimsOf(items: readonly Candidate[]): readonly store.DebounceClaim[] {
  return items.flatMap(({ job, debounce }) => (debounce ? [{ ...debounce, id: job.id }] : []));
}
