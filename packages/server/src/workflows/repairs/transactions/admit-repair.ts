/**
 * Brings a run back for a repair or a restart. A run that has ended has left the live runs, and has given up its unique key and its room in
 * its limit. It takes all of that again here, or the repair is refused.
 */
import { AppError } from "../../../base/errors.ts";
import type { Db } from "../../../db/db.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { repairCountRead } from "../../../engine/jobs/store/repair-count.ts";
import { runCopiesLock, runRival } from "../../../engine/jobs/store/work-copy.ts";
import type { Approver } from "../../approvals/domain/approvers.ts";
import { lockRun, type ChangedRun } from "../../decisions/transactions/change-runs.ts";
import { deciderOf, isGraph } from "../../decisions/transactions/deciders/choose-decider.ts";
import type { LockedRun } from "../../decisions/transactions/deciders/decider.ts";
import { unpackStep, type Program } from "../../definitions/domain/program.ts";
import {
  CHILD_COMPENSATION_FAILED,
  COMPENSATION_FAILED,
  hasLeftovers,
} from "../../graphs/domain/compensate.ts";
import { requireRoom } from "../../limits/transactions/run-limits.ts";
import { reclaimUniqueKey } from "../../mailboxes/transactions/unique-keys.ts";
import { requireRepairCount } from "../../repair-rules/domain/decisions.ts";
import { RefusedChange, type Command } from "../../runs/domain/decision.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { runIsSuperseded } from "../../runs/store/run-command.ts";
import { runsEndedWith } from "../../runs/store/run-tree.ts";
import * as store from "../../runs/store/run.ts";
import { timerDeleteTimeouts } from "../../runs/store/timer.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { resumeEventsOrRefuse } from "../../subscriptions/transactions/missed-events.ts";
import { subscribeRuns } from "../../subscriptions/transactions/subscribe-runs.ts";
import { guardRepair, guardRestart } from "./guard-repair.ts";

export interface AdmittedRepair extends LockedRun {
  readonly repair: Repair | Command;
  readonly startsAgain: boolean;
  readonly wasOver: boolean;
  /** The number of repairs that the run has accepted before this one. */
  readonly repairCount: number;
}

/** Locks and revives a run for a repair. @throws the refusals that do not come from its decider */
export async function admitRepair(
  tx: Transaction,
  run: ChangedRun,
  repairOf: (locked: LockedRun) => Repair | Command,
  by: Approver | undefined,
): Promise<AdmittedRepair> {
  const { dependencies, runId } = run;
  // This reads finished runs, so it must come before the run is revived. Afterwards no run would count as superseded.
  const isSuperseded = await runIsSuperseded(tx, runId);
  const { row, wasOver } = await lockRevived(tx, run);
  const program = await dependencies.programs.get(tx, row.program_id);
  const repair = repairOf({ row, program });
  // The count is read under the run's lock, so of two simultaneous repairs with the same count, the second is refused.
  const repairCount = await repairCountRead(tx, runId);
  if (repair.kind !== "commanded") requireRepairCount(repair, repairCount);
  const isRemoved =
    repair.kind === "redriven" && unpackStep(repair.step).step >= program.steps.length;
  if (isRemoved && isGraph(row.state, program))
    throw new RefusedChange(
      "The run was restarted with a version of its workflow that no longer has this step.",
    );
  const guard = { tx, programs: dependencies.programs, row, by };
  const { decisions = [] } = repair.kind === "commanded" ? {} : repair;
  // A command or a decision can change as much as a restart with another input, so its caller must be allowed to decide all approvals.
  await (repair.kind === "commanded" || decisions.length > 0
    ? guardRestart(guard, true)
    : guardRepair(guard, program, repair));
  // A run with unfinished compensations only finishes those. It starts no new work, and no limit or key may delay a refund.
  if (!hasLeftovers(row.state)) {
    requireIndependent(row, program);
    // The parent has already repeated or skipped the work of a superseded child, so a retry could pay a second time. A rerun asks for that
    // repetition, and the rules of translated and interpreted runs allow it.
    const mayRepeat =
      repair.kind === "rerun" || deciderOf(row.state, program).reopensParent(dependencies, program);
    if (isSuperseded && !mayRepeat)
      throw new RefusedChange(
        `Run ${runId} is superseded: its parent ${row.parent_id}, or a run above it, has repeated or skipped its work. To do that work again, rerun a step or restart the run.`,
      );
    if (wasOver) await refuseCopied(tx, runId);
    await resumeEventsOrRefuse(tx, dependencies, { row, program });
    await reclaimUniqueKey(tx, row);
    if (wasOver) await requireOwnRoom(tx, dependencies, row);
    if (repair.kind === "rerun" || repair.kind === "skipped") await requireChildrenUndone(tx, row);
  }
  const startsAgain = wasOver && !hasLeftovers(row.state);
  return { row, program, repair, repairCount, startsAgain, wasOver };
}

/**
 * A retry of a failed order whose copy has shipped would ship it again. Only a restart asks for that. A rerun names one step, but it also
 * repeats undone steps, and would let a later retry run the other failed ones.
 *
 * @throws RefusedChange
 */
async function refuseCopied(tx: Db, runId: string): Promise<void> {
  await runCopiesLock(tx, runId);
  const rival = await runRival(tx, runId);
  if (rival === undefined) return;
  const reason =
    rival.role === "copy"
      ? `is repaired: the copy ${rival.id} has taken over its work. Retry that copy if it has failed, or rerun its steps`
      : `is a copy or a part of one, and the original ${rival.id} is unfinished or has succeeded`;
  throw new RefusedChange(
    `Run ${runId} ${reason}. To do all of the work once more, restart the run.`,
  );
}

/**
 * Locks a run for a repair or a restart. A run that has ended is moved back among the live runs. The timer of the run's timeout is
 * deleted, so that an old deadline does not end the repaired run at once.
 *
 * @param beforeReopen can read how the run has ended, which the live row does not keep
 * @throws AppError run_not_found
 */
export async function lockRevived(
  tx: Transaction,
  run: ChangedRun,
  beforeReopen?: () => Promise<void>,
): Promise<{ readonly row: store.RunRow; readonly wasOver: boolean }> {
  const { namespaceId, runId } = run;
  let wasOver = false;
  const row = await lockRun(tx, run, async () => {
    await beforeReopen?.();
    wasOver = await store.runReopen(tx, namespaceId, runId);
  });
  await timerDeleteTimeouts(tx, runId);
  if (wasOver)
    await subscribeRuns(tx, run.dependencies, [
      { id: runId, programId: row.program_id, taken: row.state.taken },
    ]);
  return { row, wasOver };
}

/** Checks that a revived run fits into its limit beside the other runs with its key. @throws AppError run_limit_reached */
export async function requireOwnRoom(
  tx: Transaction,
  { owners }: RunDependencies,
  row: store.RunRow,
): Promise<void> {
  if (row.limit_key !== null) await requireRoom(tx, owners, row, row.limit_key);
}

/**
 * Refuses to repair an item of an `each` whose workflow has compensations (`isInSaga`), once its parent has received its end. The parent
 * would not compensate what the item does from then on. @throws AppError change_refused
 */
export function requireIndependent(
  { id, parent_id: parentId, is_parent_told: isTold }: store.RunRow,
  program: Program,
): void {
  if (program.isInSaga !== true || !isTold) return;
  const message = `Run ${id} is an item of a workflow with compensations, and has ended. Retry or rerun its parent ${parentId} instead.`;
  throw new AppError("change_refused", message, { runId: id });
}

/** A reset would forget the unfinished compensations of a child workflow. @throws AppError change_refused */
async function requireChildrenUndone(tx: Db, { id, state }: store.RunRow): Promise<void> {
  if (!Object.values(state.errors ?? {}).some(({ code }) => code === CHILD_COMPENSATION_FAILED))
    return;
  const [child] = await runsEndedWith(tx, id, COMPENSATION_FAILED, CHILD_COMPENSATION_FAILED);
  if (child === undefined) return;
  const message = `The child run ${child.id} has unfinished compensations. Retry that run or skip them first.`;
  throw new AppError("change_refused", message, { runId: id });
}
