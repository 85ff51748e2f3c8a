/**
 * Debouncing of runs. If the last run with a debounce key has not started yet, a new start replaces that run's input and delay, and creates
 * no run. Otherwise it creates a run, which does not start before the earlier runs of the key have ended.
 *
 * The keys are rows of the same table as those of jobs, see engine/submit/store/debounce.ts.
 */
import type { Db } from "../../../db/db.ts";
import type { Debounce } from "../../../engine/jobs/domain/job-spec.ts";
import { debounceAssign, debounceLock } from "../../../engine/submit/store/debounce.ts";
import { idempotencyRedirect } from "../../../engine/submit/store/job-enqueue.ts";
import {
  mergeEffects,
  NO_EFFECTS,
  type Effects,
} from "../../../engine/jobs/transactions/effects.ts";
import { startsAtMs, type RunDelay } from "../../runs/domain/run-state.ts";
import { runLock, runOutcome, runReplace, type RunRow } from "../../runs/store/run.ts";
import { resumeTimer, timerInsert } from "../../runs/store/timer.ts";
import type { RunStart } from "../../runs/transactions/run-dependencies.ts";
import { workLinkAdd } from "../../../engine/jobs/store/work-link.ts";

export interface DebouncedRun {
  readonly start: RunStart;
  /** Its key includes the workflow. */
  readonly debounce: Debounce;
  /** The idempotency key that this transaction has claimed for it. */
  readonly claim: { readonly key: string; readonly unordered: string };
}

/**
 * Updates the runs that can be replaced, and assigns the other keys to the new runs, which this transaction must then start.
 *
 * @param runs of one namespace, with distinct keys
 * @returns in `holderIds`, for each new run that must not be created, the id of the existing run that has taken its input. In `delays`, the
 *   delay of each new run that must wait for earlier runs
 */
export async function replaceDebouncedRuns(
  tx: Db,
  runs: readonly DebouncedRun[],
): Promise<{
  readonly holderIds: ReadonlyMap<string, string>;
  /** The existing runs of these keys by id, as they were before the change. */
  readonly rows?: ReadonlyMap<string, RunRow>;
  readonly delays: ReadonlyMap<string, RunDelay>;
  readonly effects: Effects;
}> {
  const holderIds = new Map<string, string>();
  const delays = new Map<string, RunDelay>();
  const namespaceId = runs[0]?.start.namespaceId;
  if (namespaceId === undefined) return { holderIds, delays, effects: NO_EFFECTS };
  const claims = runs.map(({ start, debounce }) => ({ ...debounce, id: start.id }));
  const holders = await debounceLock(tx, namespaceId, claims);
  // Lock the runs too. Otherwise one could start with its former input at this moment, and the new input would be lost.
  const rows = new Map((await runLock(tx, [...holders.values()])).map((row) => [row.id, row]));
  const effects: Effects[] = [];
  for (const { start, debounce, claim } of runs) {
    const row = rows.get(holders.get(debounce.key) ?? "");
    const dueMs = row && isAlike(row, start) ? startsAtMs(row.state, row.started_ms) : undefined;
    // The key is new, or its run has started, has ended or is not alike. The caller creates a new run.
    if (row === undefined || dueMs === undefined) continue;
    // `maxDelayMs` counts from the creation of the run, so that steady starts cannot postpone it for ever.
    const untilMs = Math.min(
      row.now_ms + delayMsOf(start),
      row.started_ms + (debounce.maxDelayMs ?? Infinity),
    );
    await runReplace(tx, {
      ...start,
      id: row.id,
      state: JSON.stringify({
        ...row.state,
        mapping: start.mapping,
        delay: { untilMs, afterIds: row.state.delay?.afterIds },
      }),
    });
    await workLinkAdd(tx, [{ ...start, id: row.id, isShared: true }]);
    // The idempotency key was claimed for a run that is not created. A repeat of the call must find the run that has its input.
    await idempotencyRedirect(tx, namespaceId, [{ ...claim, jobId: row.id }]);
    holderIds.set(start.id, row.id);
    // A later start needs no timer: the existing one wakes the run too early, and the run then sets a new one. An earlier start needs one.
    if (untilMs >= dueMs) continue;
    await timerInsert(tx, [resumeTimer(row.id, "woken", untilMs)]);
    effects.push({ timerInMs: Math.max(0, untilMs - row.now_ms) });
  }
  const earlier = await debounceAssign(
    tx,
    namespaceId,
    claims.filter(({ id }) => !holderIds.has(id)),
  );
  for (const { start } of runs) {
    const afterIds = earlier.get(start.id);
    // Such a run needs a delay, however short, because `behindEarlierRuns` can only postpone a delayed start.
    if (afterIds !== undefined)
      delays.set(start.id, { forMs: Math.max(1, delayMsOf(start)), afterIds });
  }
  return { holderIds, rows, delays, effects: mergeEffects(effects) };
}

function delayMsOf({ delay }: RunStart): number {
  return delay !== undefined && "forMs" in delay ? delay.forMs : 0;
}

/** A run polls for the end of the earlier runs of its key. The interval is a tenth of its age, within these bounds. */
const POLL_MS_MIN = 250;
const POLL_MS_MAX = 10_000;

/** A locked run with its start postponed, if it is due and an earlier run with its debounce key has not ended. */
export async function behindEarlierRuns(tx: Db, row: RunRow): Promise<RunRow> {
  const { state, now_ms: nowMs, started_ms: startedMs } = row;
  if ((startsAtMs(state, startedMs) ?? Infinity) > nowMs) return row;
  const { afterIds = [] } = state.delay ?? {};
  const outcomes = await Promise.all(afterIds.map((id) => runOutcome(tx, row.namespace_id, id)));
  if (!outcomes.includes("running")) return row;
  const pollMs = Math.min(POLL_MS_MAX, Math.max(POLL_MS_MIN, Math.round((nowMs - startedMs) / 10)));
  return { ...row, state: { ...state, delay: { untilMs: nowMs + pollMs, afterIds } } };
}

/**
 * Whether a new start can reuse an existing run. The run's state fits only its own program. And its limit has counted the run under one key
 * and count, so an input with another limit key would bypass the limit.
 */
function isAlike(row: RunRow, { programId, limit }: RunStart): boolean {
  return (
    row.program_id === programId &&
    row.limit_key === (limit?.key ?? null) &&
    row.limit_count === (limit?.count ?? null)
  );
}
