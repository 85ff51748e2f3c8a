/**
 * Pins the locked run of a function to the code version of the worker that sends its first records. From then on only workers with that
 * version run it, so a deployment cannot replay its history with other code. Only the runs of a program with `isPinned` are pinned.
 */
import type { Transaction } from "../../../../db/transaction.ts";
import {
  splitCodeVersions,
  withCodeVersions,
} from "../../../../engine/jobs/domain/code-versions.ts";
import { selectorText } from "../../../../engine/jobs/domain/worker-selector.ts";
import { jobLaneSet } from "../../../../engine/queues/store/job-move.ts";
import type { FunctionDraft } from "../../../functions/domain/function-draft.ts";
import { FUNCTION_STEP } from "../../../functions/domain/function-state.ts";
import { warn } from "../../../runs/domain/unresolved.ts";
import { runCommandInsert } from "../../../runs/store/run-command.ts";
import { jobLeased, runPinSet } from "../../../functions/store/run-pin.ts";
import type { RunRow } from "../../../runs/store/run.ts";
import type { RunDependencies } from "../../../runs/transactions/run-dependencies.ts";

/**
 * Pins a run at a checkpoint with records, whose job is locked. That job moves to a lane that requires the version. Otherwise, if its
 * worker were lost, its next attempt could run on another version.
 */
export async function pinToWorker(
  tx: Transaction,
  dependencies: RunDependencies,
  row: RunRow,
  { own, state, program }: FunctionDraft,
): Promise<void> {
  const jobId = own.job?.id;
  const job = jobId === undefined ? undefined : await jobLeased(tx, jobId);
  const { action } = program.steps[FUNCTION_STEP] ?? {};
  if (jobId === undefined || job === undefined || action?.kind !== "job") return;
  const { attempt, queue, task, is_limited: isLimited, labels } = job;
  const version = new Map(Object.entries(splitCodeVersions(labels).codeVersions)).get(row.workflow);
  if (version === undefined)
    return warn(
      state,
      "A worker without a code version has run the function, and could not pin the run. Upgrade its SDK.",
    );
  own.pin = { version, queue };
  const requires = withCodeVersions(action.job.requires, { [row.workflow]: version });
  const wants = selectorText(
    { ...action.job, requires },
    dependencies.knownTask(row.namespace_id, task),
  );
  const lane = await dependencies.ensureLane(row.namespace_id, queue, task, isLimited, wants);
  await jobLaneSet(tx.unawaited(), { jobId, attempt }, lane.id);
}

/** Stores a changed pin in the run's row, and records a move to another version in the run's history. */
export async function writePin(
  tx: Transaction,
  row: RunRow,
  { own: { pin, move }, end }: FunctionDraft,
): Promise<void> {
  const before = row.state.function?.pin;
  if (before !== undefined && pin !== undefined && pin.version !== before.version) {
    const reason = `from ${before.version} to ${pin.version}`;
    await runCommandInsert(tx, [row.id], { kind: "moved", by: move?.by, reason });
  }
  // `pinned_version` is a copy of the state's pin, for the statements that select runs by version. A finished run has no such column. Both
  // tests only save a write.
  if (end === undefined && pin?.version !== (row.pinned_version ?? undefined))
    await runPinSet(tx.unawaited(), row.id, pin?.version);
}
