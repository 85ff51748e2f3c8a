/** Applies the rule of store/kept.ts to the partitioned tables of jobs and runs. */
import { LOWEST_ID } from "../../../base/job-id.ts";
import { RETENTION_DEAD_DAYS_DEFAULT, SWEEP_BATCH_MAX } from "../../../base/limits.ts";
import type { Database, Db } from "../../../db/db.ts";
import { historyDays, untilDone, type Retention } from "../../background/dispatch/pruner.ts";
import type { Steps } from "../../background/dispatch/run-apart.ts";
import type { RiskSource } from "../../risks/dispatch/risk-reader.ts";
import {
  dayGet,
  expiredDelete,
  expiredPartitions,
  expiredTracesDelete,
  partitionRetire,
  type Expiry,
} from "../store/expired.ts";
import * as kept from "../store/kept.ts";

/**
 * One step for each table. The steps that delete jobs and runs wait for one review, so they delete nothing if the review fails.
 *
 * @param pruneKeys prunes the idempotency keys. The review calls it, so the step `idempotency` only starts the review
 */
export function expireWork(
  db: Database,
  retention: Retention,
  pruneKeys: () => Promise<void>,
): Steps {
  const days = historyDays(retention);
  const keepsListed = retention.isDeadDaysSet !== true;
  let reviewed: Promise<string> | undefined;
  const reviewOnce = (): Promise<string> => (reviewed ??= review(db, days, pruneKeys));
  const expire = (table: Expiry["table"], daysKept: number) => async () => {
    const expiry = { table, daysKept, keepsListed, day: await reviewOnce() };
    // Only jobs can have a shorter retention than the attempts and log lines.
    if ((table === "job_ended" || table === "job_dead") && daysKept < days)
      await inPages((page) => expiredTracesDelete(db, { ...expiry, table }, page));
    for (const name of await expiredPartitions(db, expiry)) await partitionRetire(db, expiry, name);
    await inPages((page) => expiredDelete(db, expiry, page));
  };
  return {
    idempotency: reviewOnce,
    job_ended: expire("job_ended", retention.finishedDays),
    job_dead: expire("job_dead", retention.deadDays),
    attempt: expire("attempt", days),
    log_line: expire("log_line", days),
    run_finished: expire("run_finished", days),
    run_step: expire("run_step", days),
    kept: () => untilDone((limit) => kept.keptPrune(db, days, limit)),
  };
}

/** Prunes the idempotency keys, and marks the work that must stay. @returns the day on which the review has begun */
async function review(db: Db, daysKept: number, pruneKeys: () => Promise<void>): Promise<string> {
  const day = await dayGet(db);
  // The pruning looks up each key's finished job or run, to decide how long the key must last. If retention deleted that row first, the key
  // would expire early, and a retry would repeat the work.
  await pruneKeys();
  const isReviewed = await kept.keptIsReviewed(db);
  for (const source of [...(isReviewed ? [] : kept.DAILY_SOURCES), ...kept.neededSources(daysKept)])
    await inPages((page) => kept.keptMark(db, source, page));
  if (!isReviewed) await kept.keptNoteReview(db, day);
  return day;
}

async function inPages(
  step: (page: { afterId: string; limit: number }) => Promise<string | undefined>,
): Promise<void> {
  for (let afterId: string | undefined = LOWEST_ID; afterId !== undefined;)
    afterId = await step({ afterId, limit: SWEEP_BATCH_MAX });
}

export const PILES: RiskSource = {
  kinds: ["failures_piling_up"],
  find: async (db, query) =>
    (await kept.keptPiles(db, query, RETENTION_DEAD_DAYS_DEFAULT)).map((row) => ({
      kind: "failures_piling_up",
      ...row,
      name: row.namespace ?? "",
    })),
};
