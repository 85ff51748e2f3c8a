/** What people do to live runs. */
import type { RequestId } from "../../../base/job-id.ts";
import { runCommandInsert } from "../../runs/store/run-command.ts";
import { runFull } from "../../runs/store/run-read.ts";
import { AppError } from "../../../base/errors.ts";
import type { Database, Db } from "../../../db/db.ts";
import { receiptInsert } from "../../../engine/jobs/store/receipt.ts";
import {
  mergeEffects,
  NO_EFFECTS,
  type Effects,
} from "../../../engine/jobs/transactions/effects.ts";
import {
  ForbiddenChange,
  RefusedChange,
  UnchangedRun,
  type RunEvent,
} from "../../runs/domain/decision.ts";
import * as store from "../../runs/store/run.ts";
import { advanceRuns } from "./advance-runs.ts";
import { deciderOf } from "./deciders/choose-decider.ts";
import { handSignals, lockWaitingItem } from "./hand-signals.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { approvedStep } from "../../definitions/domain/approval-signal.ts";

/** The run that a caller changes. */
export interface ChangedRun {
  readonly db: Database;
  readonly dependencies: RunDependencies;
  readonly namespaceId: number;
  readonly runId: string;
}

/** Tells a live run of something. @param requestId of a receipt to commit with it @throws AppError run_not_found, run_finished, change_refused */
export function changeRun(
  run: ChangedRun,
  happening: RunEvent,
  requestId?: RequestId,
): Promise<Effects> {
  const { db, dependencies, namespaceId, runId } = run;
  return db
    .transaction(async (tx) => {
      const row = await lockLive(tx, run);
      if (requestId !== undefined)
        await receiptInsert(tx, [{ namespaceId, requestId, items: [row] }], false);
      if (happening.kind === "cancelled")
        await runCommandInsert(tx, [runId], {
          kind: happening.isForced === true ? "force_cancelled" : "cancelled",
          by: happening.by,
          reason: happening.reason,
        });
      const mayBeForItem = happening.kind === "signalled" && row.state.forks !== undefined;
      if (!mayBeForItem) return advanceRuns(tx, dependencies, [row], () => [happening]);
      // A decision about an approval is never buffered.
      const { signal } = happening;
      const item =
        approvedStep(signal) === undefined ? undefined : await lockWaitingItem(tx, runId, signal);
      const effects = await advanceRuns(tx, dependencies, [item ?? row], () => [happening]);
      return mergeEffects([effects, await handSignals(tx, dependencies, runId)]);
    })
    .catch(async (error: unknown) => {
      const isOver = error instanceof AppError && error.code === "run_finished";
      if (isOver && (await hasSeen(run, happening))) return NO_EFFECTS;
      return unlessRefused(error, runId);
    });
}

/** Whether a signal is a repeat. The first one may have ended the run, and its answer been lost. */
async function hasSeen(
  { db, namespaceId, runId }: ChangedRun,
  happening: RunEvent,
): Promise<boolean> {
  if (happening.kind !== "signalled" || happening.id === undefined) return false;
  if (approvedStep(happening.signal) !== undefined) return false;
  return (await runFull(db, namespaceId, runId))?.state.signalIds?.includes(happening.id) === true;
}

/** @throws AppError change_refused, permission_denied, and any other error */
export function unlessRefused(error: unknown, runId: string): Effects {
  if (error instanceof UnchangedRun) return NO_EFFECTS;
  const code = error instanceof ForbiddenChange ? "permission_denied" : "change_refused";
  if (!(error instanceof RefusedChange)) throw error;
  throw new AppError(code, error.message, { runId }, { cause: error });
}

/** @throws AppError run_not_found, run_finished */
export function pauseRun(
  run: ChangedRun,
  pause: { readonly by: string; readonly reason: string | undefined },
): Promise<Effects> {
  const { db, dependencies, runId } = run;
  return db.transaction(async (tx) => {
    const row = await lockLive(tx, run);
    await store.runPause(tx, runId, pause);
    await runCommandInsert(tx, [runId], { kind: "paused", ...pause });
    // An interpreter may have listeners to tell.
    const rows = deciderOf(row.state).hasJournal ? [{ ...row, is_paused: true }] : [];
    return advanceRuns(tx, dependencies, rows, () => [{ kind: "woken" }]);
  });
}

/** @throws AppError run_not_found, run_finished */
export function resumeRun(run: ChangedRun, by: string): Promise<Effects> {
  const { db, dependencies, runId } = run;
  return db.transaction(async (tx) => {
    const { is_paused: wasPaused } = await lockLive(tx, run);
    if (wasPaused) await runCommandInsert(tx, [runId], { kind: "resumed", by });
    await store.runResume(tx, runId);
    const rows = await store.runLock(tx, [runId]);
    return advanceRuns(tx, dependencies, rows, () => [{ kind: "resumed" }]);
  });
}

export function runFinished(runId: string, state: store.EndedRun["outcome"]): AppError {
  const message = `Run ${runId} has already finished: it has ${wordOf(state)}.`;
  return new AppError("run_finished", message, { runId, state });
}

export function runNotFound(runId: string): AppError {
  return new AppError("run_not_found", `Run ${runId} not found.`, { runId });
}

/** @throws AppError run_not_found, run_finished */
export function lockLive(tx: Db, run: ChangedRun): Promise<store.RunRow> {
  const { runId } = run;
  return lockRun(tx, run, (state) => {
    throw runFinished(runId, state);
  });
}

/** Each further try needs another transaction that ends or revives the run between two statements. */
const LOCK_TRIES_MAX = 20;

/**
 * Locks a run. Its row moves between two tables when it ends or is revived, so one look at each can miss it.
 *
 * @param whenFinished throws, or revives the run
 * @throws AppError run_not_found
 */
export async function lockRun(
  tx: Db,
  { namespaceId, runId }: ChangedRun,
  whenFinished: (outcome: store.EndedRun["outcome"]) => Promise<void>,
): Promise<store.RunRow> {
  for (let tries = 0; tries < LOCK_TRIES_MAX; tries += 1) {
    const [row] = await store.runLock(tx, [runId]);
    if (row?.namespace_id === namespaceId) return row;
    const outcome = await store.runOutcome(tx, namespaceId, runId);
    if (outcome === undefined) throw runNotFound(runId);
    if (outcome !== "running") await whenFinished(outcome);
  }
  throw new AppError("unavailable", `Other calls keep changing run ${runId}. Try again.`, {
    runId,
  });
}

function wordOf(outcome: "succeeded" | "failed" | "cancelled"): string {
  return outcome === "cancelled" ? "been cancelled" : outcome;
}
