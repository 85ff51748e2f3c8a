/** Lets new jobs with debounce keys replace the jobs that still wait with the same keys. */
import type { Db } from "../../db/db.ts";
import type { Debounce } from "../domain/job-spec.ts";
import * as store from "../store/jobs/debounce.ts";
import type { IdempotencyClaim, NewJob } from "../store/jobs/job-enqueue.ts";
import { NO_EFFECTS, type Effects } from "./effects.ts";

export interface DebouncedItem {
  readonly job: NewJob;
  readonly idempotency: Omit<IdempotencyClaim, "jobId"> | undefined;
  /** Its key includes the task. */
  readonly debounce?: Debounce | undefined;
}

/**
 * Locks the keys of those items that have one, and replaces what can be replaced.
 *
 * @param items with distinct keys, whose idempotency keys this transaction has claimed
 * @returns by the ids of new jobs that must not be inserted, the jobs that they have replaced
 */
export async function replaceDebounced(
  tx: Db,
  namespaceId: number,
  items: readonly DebouncedItem[],
): Promise<{ readonly holderIds: ReadonlyMap<string, string>; readonly effects: Effects }> {
  const none = { holderIds: new Map<string, string>(), effects: NO_EFFECTS };
  const claims = claimsOf(items);
  if (claims.length === 0) return none;
  const holders = await store.debounceLock(tx, namespaceId, claims);
  const candidates = items.flatMap(({ job, debounce, idempotency }) => {
    const holderId = (debounce && holders.get(debounce.key)) ?? job.id;
    return holderId === job.id
      ? []
      : [{ holderId, job, idempotency, maxDelayMs: debounce?.maxDelayMs }];
  });
  const rows = candidates.length === 0 ? [] : await store.jobReplace(tx, candidates);
  if (rows.length === 0) return none;
  const changedJobIds = new Set(rows.map(({ id }) => id));
  const replacing = candidates.filter(({ holderId }) => changedJobIds.has(holderId));
  await store.idempotencyRedirect(
    tx,
    namespaceId,
    replacing.flatMap(({ idempotency, holderId }) =>
      idempotency ? [{ ...idempotency, jobId: holderId }] : [],
    ),
  );
  return {
    holderIds: new Map(replacing.map(({ job, holderId }) => [job.id, holderId])),
    effects: {
      changedJobIds: [...changedJobIds],
      dueInMs: Math.min(...rows.map((row) => row.due_in_ms)),
    },
  };
}

/** Gives the keys that {@link replaceDebounced} has locked to the jobs that were inserted. */
export async function holdDebounced(
  tx: Db,
  namespaceId: number,
  inserted: readonly DebouncedItem[],
): Promise<void> {
  const claims = claimsOf(inserted);
  if (claims.length > 0) await store.debounceHold(tx, namespaceId, claims);
}

function claimsOf(items: readonly DebouncedItem[]): readonly store.DebounceClaim[] {
  return items.flatMap(({ job, debounce }) => (debounce ? [{ ...debounce, id: job.id }] : []));
}
