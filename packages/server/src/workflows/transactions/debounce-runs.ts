/** Lets new runs with debounce keys replace the runs that still wait with the same keys. The keys work as those of jobs. */
import type { Db } from "../../db/db.ts";
import type { Debounce } from "../../engine/domain/job-spec.ts";
import {
  debounceHold,
  debounceLock,
  idempotencyRedirect,
} from "../../engine/store/jobs/debounce.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../engine/transactions/effects.ts";
import { startsAtMs } from "../domain/run-state.ts";
import { runLock, runReplace, type RunRow } from "../store/run.ts";
import { resumeTimer, timerInsert } from "../store/timer.ts";
import type { RunStart } from "./run-parts.ts";

export interface DebouncedRun {
  readonly start: RunStart;
  /** Its key includes the workflow. */
  readonly debounce: Debounce;
  /** The idempotency key that this transaction has claimed for it. */
  readonly claim: { readonly key: string; readonly unordered: string };
}

/**
 * Replaces what can be replaced, and gives the other keys to the new runs, which this transaction must start.
 *
 * @param runs of one namespace, with distinct keys
 * @returns by the ids of new runs that must not start, the runs that they have replaced
 */
export async function replaceDebouncedRuns(
  tx: Db,
  runs: readonly DebouncedRun[],
): Promise<{ readonly holderIds: ReadonlyMap<string, string>; readonly effects: Effects }> {
  const holderIds = new Map<string, string>();
  const namespaceId = runs[0]?.start.namespaceId;
  if (namespaceId === undefined) return { holderIds, effects: NO_EFFECTS };
  const claims = runs.map(({ start, debounce }) => ({ ...debounce, id: start.id }));
  const holders = await debounceLock(tx, namespaceId, claims);
  const rows = new Map((await runLock(tx, [...holders.values()])).map((row) => [row.id, row]));
  const effects: Effects[] = [];
  for (const { start, debounce, claim } of runs) {
    const row = rows.get(holders.get(debounce.key) ?? "");
    const dueMs = row && isAlike(row, start) ? startsAtMs(row.state, row.started_ms) : undefined;
    if (row === undefined || dueMs === undefined || dueMs <= row.now_ms) continue;
    const delayMs = start.delay !== undefined && "forMs" in start.delay ? start.delay.forMs : 0;
    const untilMs = Math.min(
      row.now_ms + delayMs,
      row.started_ms + (debounce.maxDelayMs ?? Infinity),
    );
    await runReplace(tx, {
      ...start,
      id: row.id,
      state: JSON.stringify({ ...row.state, delay: { untilMs } }),
    });
    await idempotencyRedirect(tx, namespaceId, [{ ...claim, jobId: row.id }]);
    holderIds.set(start.id, row.id);
    // A run that is woken too early sets its timer anew.
    if (untilMs >= dueMs) continue;
    await timerInsert(tx, [resumeTimer(row.id, "woken", untilMs)]);
    effects.push({ timerInMs: Math.max(0, untilMs - row.now_ms) });
  }
  await debounceHold(
    tx,
    namespaceId,
    claims.filter(({ id }) => !holderIds.has(id)),
  );
  return { holderIds, effects: mergeEffects(effects) };
}

/** A run's state belongs to its program, and its limit has admitted it under its key. */
function isAlike(row: RunRow, { programId, limit }: RunStart): boolean {
  return (
    row.program_id === programId &&
    row.limit_key === (limit?.key ?? null) &&
    row.limit_count === (limit?.count ?? null)
  );
}
