/**
 * The commands that callers give to one live run, such as signal, cancel, pause and resume. Each locks the run and advances it in one
 * transaction. Repairs use the lock functions of this file too.
 */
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
import { recallSignalId } from "./older-signal-ids.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { approvedStep } from "../../definitions/domain/approval-signal.ts";

/** The run that a caller changes. */
export interface ChangedRun {
  readonly db: Database;
  readonly dependencies: RunDependencies;
  readonly namespaceId: number;
  readonly runId: string;
}

/**
 * Gives a live run one run event, and commits the decision about it.
 *
 * @param requestId commits a receipt with the change, from which a caller can recover a lost response
 * @throws AppError run_not_found, run_finished, change_refused
 */
export function changeRun(
  run: ChangedRun,
  event: RunEvent,
  requestId?: RequestId,
): Promise<Effects> {
  const { db, dependencies, namespaceId, runId } = run;
  return db
    .transaction(async (tx) => {
      let row = await lockLive(tx, run);
      if (event.kind === "signalled" && event.id !== undefined)
        row = await recallSignalId(tx, row, event.id, dependencies.idempotencyMs());
      if (requestId !== undefined)
        await receiptInsert(tx, [{ namespaceId, requestId, items: [row] }], false);
      if (event.kind === "cancelled")
        await runCommandInsert(tx, [runId], {
          kind: event.isForced === true ? "force_cancelled" : "cancelled",
          by: event.by,
          reason: event.reason,
        });
      // The steps inside an `each` run in child runs, but callers send signals to the parent. So an item may be the one that waits. A
      // stored state has `forks` only if an `each` has started, so all other runs are spared the search for items.
      const mayBeForItem = event.kind === "signalled" && row.state.forks !== undefined;
      if (!mayBeForItem) return advanceRuns(tx, dependencies, [row], () => [event]);
      // An ordinary signal goes to the parent, whose buffer `handSignals` then hands to the items. The parent never buffers a decision
      // about an approval, and would refuse it. So that goes directly to the item that waits for it.
      const { signal } = event;
      const item =
        approvedStep(signal) === undefined ? undefined : await lockWaitingItem(tx, runId, signal);
      const effects = await advanceRuns(tx, dependencies, [item ?? row], () => [event]);
      return mergeEffects([effects, await handSignals(tx, dependencies, runId)]);
    })
    .catch(async (error: unknown) => {
      const isOver = error instanceof AppError && error.code === "run_finished";
      if (isOver && (await hasSeen(run, event))) return NO_EFFECTS;
      return unlessRefused(error, runId);
    });
}

/**
 * Whether a finished run has already received the signal with this id. The first delivery may have ended the run, and its response may have
 * been lost. The caller's repeat must then succeed, instead of reporting `run_finished` for a signal that has worked.
 */
async function hasSeen({ db, namespaceId, runId }: ChangedRun, event: RunEvent): Promise<boolean> {
  if (event.kind !== "signalled" || event.id === undefined) return false;
  // A repeated decision about an approval is an error, as it is for a live run: a link works once.
  if (approvedStep(event.signal) !== undefined) return false;
  return (await runFull(db, namespaceId, runId))?.state.signalIds?.includes(event.id) === true;
}

/**
 * Turns the exceptions of a decider into the caller's result: a command with nothing to do succeeds, and a refusal becomes an AppError.
 *
 * @throws AppError change_refused, permission_denied, and any other error
 */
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
    // Only an interpreted run decides at a pause, because its interpreter may have to notify status listeners.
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
    // The row is read again because the run stays paused if its whole workflow is paused too.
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
 * Locks a run. Its row moves between `baton.run` and `baton.run_finished` when it ends or is reopened. Another transaction can do that
 * between the two lookups, so they are repeated. Otherwise a caller would get an error for a run that is live.
 *
 * @param whenFinished throws, or reopens the run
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
