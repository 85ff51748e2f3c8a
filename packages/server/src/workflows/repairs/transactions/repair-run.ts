/**
 * The transaction of a repair. It locks the run, reviving it if it has ended, checks that the repair is allowed, plans the runs above and
 * below, records the command, and lets the run decide. Any refusal rolls all of that back, so a run that had ended stays ended. A dry run
 * takes the same steps, and is always rolled back.
 *
 * The commands of Conductor's API for interpreted runs (`commanded`) use the same transaction, without the plan of other runs. The file
 * also undoes and dismisses unresolved steps.
 */
import { stepOf } from "../../graphs/domain/refusals.ts";
import {
  runCommandInsert,
  runCommandSupersede,
  runIsSuperseded,
  type NewRunCommand,
} from "../../runs/store/run-command.ts";
import { runFull } from "../../runs/store/run-read.ts";
import { cutText, storableText } from "../../../base/cut-text.ts";
import { REASON_CHARACTERS_MAX } from "../../../base/limits.ts";
import { AppError } from "../../../base/errors.ts";
import type { Db } from "../../../db/db.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { repairCountRead } from "../../../engine/jobs/store/repair-count.ts";
import { incidentNote } from "../../../engine/risks/store/risk.ts";
import {
  mergeEffects,
  NO_EFFECTS,
  type Effects,
} from "../../../engine/jobs/transactions/effects.ts";
import type { Approver } from "../../approvals/domain/approvers.ts";
import {
  CHILD_COMPENSATION_FAILED,
  COMPENSATION_FAILED,
  hasLeftovers,
} from "../../graphs/domain/compensate.ts";
import {
  RefusedChange,
  UnchangedRun,
  type Command,
  type RunEvent,
} from "../../runs/domain/decision.ts";
import type { Program } from "../../definitions/domain/program.ts";
import { StepStates, type Repair } from "../../runs/domain/run-state.ts";
import {
  decisionsText,
  requireRepairCount,
  UndecidedRepair,
  undecidedText,
} from "../../repair-rules/domain/decisions.ts";
import { isAsListed, type ListedStep } from "../../runs/domain/dismissal.ts";
import { runsEndedWith } from "../../runs/store/run-tree.ts";
import * as store from "../../runs/store/run.ts";
import { timerDeleteTimeouts } from "../../runs/store/timer.ts";
import { advanceRuns, isItem } from "../../decisions/transactions/advance-runs.ts";
import { childEnded } from "../../decisions/transactions/child-runs.ts";
import { batchBudget, decideRun } from "../../decisions/transactions/decide-run.ts";
import { deciderOf } from "../../decisions/transactions/deciders/choose-decider.ts";
import type { LockedRun } from "../../decisions/transactions/deciders/decider.ts";
import { readmitTick } from "../../decisions/transactions/awaited-tick.ts";
import { guardRepair, guardRestart } from "./guard-repair.ts";
import { RefusedForOwner } from "./plan-parents.ts";
import { planRelatives, type Relatives } from "./plan-relatives.ts";
import { requireRoom } from "../../limits/transactions/run-limits.ts";
import type { DecidedRun, RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { resumeEventsOrRefuse } from "../../subscriptions/transactions/missed-events.ts";
import { reclaimUniqueKey } from "../../mailboxes/transactions/unique-keys.ts";
import { subscribeRuns } from "../../subscriptions/transactions/subscribe-runs.ts";
import {
  lockRun,
  unlessRefused,
  type ChangedRun,
} from "../../decisions/transactions/change-runs.ts";

/**
 * Retries, reruns, skips or redrives, in a transaction of its own.
 *
 * @param repairOf makes the repair once the run is locked, because the number of a step depends on the run's program
 * @param by absent: the caller counts as no approver
 * @throws AppError run_not_found, change_refused, permission_denied, run_limit_reached
 */
export function repairRun(
  run: ChangedRun,
  repairOf: (locked: LockedRun) => Repair,
  by?: Approver,
): Promise<Effects> {
  return refusable(run, (tx) => repairIn(tx, run, repairOf, by));
}

export interface RunCommand {
  readonly runId: string;
  readonly command: object;
}

/** Gives commands to the interpreters of runs, in this order and in one transaction. @param run is named in a refusal */
export function commandRuns(
  run: ChangedRun,
  commands: readonly RunCommand[],
  by?: Approver,
): Promise<Effects> {
  return refusable(run, async (tx) => {
    const effects: Effects[] = [];
    for (const { runId: id, command } of commands)
      effects.push(
        await repairIn(tx, { ...run, runId: id }, () => ({ kind: "commanded", command }), by),
      );
    return mergeEffects(effects);
  });
}

async function repairIn(
  tx: Transaction,
  run: ChangedRun,
  repairOf: (locked: LockedRun) => Repair | Command,
  by?: Approver,
): Promise<Effects> {
  const { dependencies, namespaceId, runId } = run;
  const { program, repair, ...admitted } = await admitRepair(tx, run, repairOf, by);
  const row = admitted.startsAgain
    ? await readmitTick(tx, dependencies, admitted.row)
    : admitted.row;
  const { repairWarningCount: warnedCount } = row.state;
  // A bulk retry takes no repair count, so its refusal must not suggest one.
  const repairCount = repair.kind === "retried" && repair.isBulk ? undefined : admitted.repairCount;
  const relatives =
    repair.kind === "commanded" ? undefined : await planRelatives(tx, dependencies, row, repair);
  const { questions = [], repair: planned = repair } = relatives ?? {};
  if (questions.length > 0) throw new UndecidedRepair(questions, repairCount);
  const failedSteps = failedStepsOf(row.state, program);
  await runCommandInsert(tx, [runId], commandOf(repair, by));
  const effects = await advanceRuns(tx, dependencies, [row], () => [planned]).catch(
    addingCount(repairCount),
  );
  const { state: after = {} } = (await runFull(tx, namespaceId, runId)) ?? {};
  // A repair that went ahead in spite of a danger lists its run as a risk, because a script does not read warnings.
  if ((after.repairWarningCount ?? 0) > (warnedCount ?? 0))
    await incidentNote(tx, { kind: "repair_warned", namespaceId, subjects: [runId] });
  if (repair.kind === "rerun" || repair.kind === "skipped") {
    // The failed children of the steps that this repair has replaced are marked as superseded, because a later retry of such a child would
    // do work that was skipped or repeated. `runIsSuperseded` also recognises a replacement with the same input by itself. So the mark is
    // needed after a skip, or if the replacement has another input or has not started yet.
    const still = failedStepsOf(after, program);
    await runCommandSupersede(tx, runId, [repair.step, ...failedSteps.difference(still)]);
  }
  return mergeEffects([effects, await reopenParent(tx, run, row, by, relatives)]);
}

/** Adds the run's repair count to a decider's refusal that lists questions. */
function addingCount(repairCount: number | undefined): (error: unknown) => never {
  return (error) => {
    throw error instanceof UndecidedRepair ? new UndecidedRepair(error.steps, repairCount) : error;
  };
}

interface AdmittedRepair extends LockedRun {
  readonly repair: Repair | Command;
  readonly startsAgain: boolean;
  /** The number of repairs that the run has accepted before this one. */
  readonly repairCount: number;
}

/** Locks and revives a run for a repair. @throws the refusals that do not come from its decider */
async function admitRepair(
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
    // repetition, and Conductor's rules allow it.
    const mayRepeat =
      repair.kind === "rerun" || deciderOf(row.state, program).reopensParent(dependencies, program);
    if (isSuperseded && !mayRepeat)
      throw new RefusedChange(
        `Run ${runId} is superseded: its parent ${row.parent_id}, or a run above it, has repeated or skipped its work. To do that work again, rerun a step or restart the run.`,
      );
    await resumeEventsOrRefuse(tx, dependencies, { row, program });
    await reclaimUniqueKey(tx, row);
    if (wasOver) await requireOwnRoom(tx, dependencies, row);
    if (repair.kind === "rerun" || repair.kind === "skipped") await requireChildrenUndone(tx, row);
  }
  return { row, program, repair, repairCount, startsAgain: wasOver && !hasLeftovers(row.state) };
}

export interface DryRun {
  /** Absent: an interpreter decides about the run. */
  readonly plan: DecidedRun["plan"];
  readonly warnings: readonly string[];
  readonly repairCount: number;
}

/** Decides about a repair, and rolls it back. */
export async function planRepair(
  run: ChangedRun,
  repairOf: (locked: LockedRun) => Repair,
  by: Approver,
): Promise<DryRun> {
  const { dependencies } = run;
  let found: DryRun = { plan: [], warnings: [], repairCount: 0 };
  await refusable(run, async (tx) => {
    const { row, program, repairCount } = await admitRepair(tx, run, repairOf, by);
    // The plan shows only the warnings that this repair adds.
    row.state.warnings = [];
    const repair = repairOf({ row, program });
    // A redrive takes no decisions. A list of questions would suggest that it does, so its dry run is refused as it is.
    const isDryRun = repair.kind !== "redriven";
    const below = await planRelatives(tx, dependencies, row, { ...repair, isDryRun });
    if (!isDryRun && below.questions.length > 0)
      throw new UndecidedRepair(below.questions, repairCount);
    const { plan, state } = await decideRun(
      tx,
      dependencies,
      { row, program },
      [below.repair],
      batchBudget(),
    ).catch(addingCount(repairCount));
    found = {
      plan: plan && [...below.questions, ...plan],
      warnings: state.warnings ?? [],
      repairCount,
    };
    if (repair.requiresDecisions === true && isItem(row))
      await reopenParent(tx, run, row, by, below);
    // This rolls the transaction back.
    throw new UnchangedRun();
  });
  return found;
}

/**
 * Undoes or dismisses an unresolved step. A run that has ended is revived for it. It does no new work, so it needs no room in its
 * limit, and its parent stays as it is.
 *
 * @param listed the step as the caller has seen it
 * @throws AppError run_not_found, step_not_found, change_refused
 */
export function resolveStep(
  run: ChangedRun,
  resolved: Extract<RunEvent, { readonly kind: "resolved" }>,
  by: string,
  listed?: ListedStep,
): Promise<Effects> {
  const { dependencies, namespaceId, runId } = run;
  const { name, action } = resolved;
  return refusable(run, async (tx) => {
    let endedAt: Date | undefined;
    const row = await lockRun(tx, run, async () => {
      endedAt = (await runFull(tx, namespaceId, runId))?.finished_at ?? undefined;
      await store.runReopen(tx, namespaceId, runId);
    });
    const found = row.state.unresolved?.find(({ step }) => step === name);
    if (found === undefined)
      throw new AppError(
        "step_not_found",
        `Run ${runId} lists no unresolved step ${JSON.stringify(name)}.`,
        { name },
      );
    if (listed !== undefined && !isAsListed(found, listed))
      throw new RefusedChange(`Step ${name} has changed since it was listed.`);
    const kind = action === "undo" ? "undone" : "dismissed";
    await runCommandInsert(tx, [runId], { kind, by, reason: storableText(name), endedAt });
    return advanceRuns(tx, dependencies, [row], () => [resolved]);
  });
}

function failedStepsOf(
  { steps = "" }: { readonly steps?: string },
  program: Program,
): ReadonlySet<number> {
  const states = new StepStates(steps);
  return new Set(program.steps.keys().filter((step) => states.get(step) === "failed"));
}

function commandOf(repair: Repair | Command, by: Approver | undefined): NewRunCommand {
  const command = { kind: repair.kind, by: by?.name };
  if (repair.kind === "commanded") return command;
  if (repair.kind === "retried" && repair.decisions !== undefined)
    return {
      ...command,
      reason: storableText(cutText(decisionsText(repair.decisions), REASON_CHARACTERS_MAX)),
    };
  const input = repair.kind === "rerun" ? repair.input : undefined;
  return {
    ...command,
    step: stepOf(repair),
    // The step of a function has no number.
    reason: "name" in repair ? repair.name : undefined,
    input: input === undefined ? undefined : JSON.stringify(input),
  };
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

/**
 * Continues the parent's step that had failed because of this run. That applies to an item of an `each`, and to children under Conductor's
 * rules. If the parent refuses, only the savepoint is rolled back, and the child goes on alone.
 *
 * @param relatives the plan of the child's repair
 * @throws RefusedChange if the repair has `requiresDecisions` and the parent has questions, because only the parent's own repair takes answers
 */
export async function reopenParent(
  tx: Transaction,
  run: ChangedRun,
  row: store.RunRow,
  by: Approver | undefined,
  relatives?: Relatives,
): Promise<Effects> {
  const { dependencies, namespaceId } = run;
  const { parent_id: parentId, parent_step: step } = row;
  if (parentId === null || step === null || !row.is_parent_told) return NO_EFFECTS;
  const program = await dependencies.programs.get(tx, row.program_id);
  if (!isItem(row) && !deciderOf(row.state, program).reopensParent(dependencies, program))
    return NO_EFFECTS;
  const branch = row.parent_branch ?? undefined;
  // The child may have failed again within this transaction. Only a parent with a journal takes that failure with the redrive. Any other
  // parent stays as it is, because its step has nothing to go on with.
  const [end] = await store.runEndRead(tx, [row.id]);
  const failure = end &&
    end.outcome !== "succeeded" && { failure: childEnded(step, branch, row.id, end) };
  if (failure && !deciderOf((await runFull(tx, namespaceId, parentId))?.state ?? {}).hasJournal)
    return NO_EFFECTS;
  const options = isItem(row) && {
    requiresDecisions: relatives?.repair.requiresDecisions,
    hasOuterReaction: relatives?.exposesOwner,
  };
  const child = { childId: row.id, ...options, ...failure };
  const redriven = { kind: "redriven", step, branch, ...child } as const;
  try {
    return await tx.savepoint((part) =>
      repairIn(part, { ...run, runId: parentId }, () => redriven, by),
    );
  } catch (error) {
    if (error instanceof UndecidedRepair && redriven.requiresDecisions === true) {
      const advice = `This repair also continues the run ${parentId}. Retry that run instead.`;
      throw new RefusedForOwner(undecidedText(error.steps, advice));
    }
    if (error instanceof RefusedForOwner) throw error;
    const isGoneOrFull =
      error instanceof AppError &&
      ["run_not_found", "run_limit_reached", "unique_conflict"].includes(error.code);
    if (error instanceof RefusedChange || isGoneOrFull) return NO_EFFECTS;
    throw error;
  }
}

/** A transaction in which the run's decider may refuse the change, or find nothing to do. */
function refusable(run: ChangedRun, work: (tx: Transaction) => Promise<Effects>): Promise<Effects> {
  return run.db.transaction(work).catch((error: unknown) => {
    if (!(error instanceof UndecidedRepair) || error.repairCount === undefined)
      return unlessRefused(error, run.runId);
    const details = { runId: run.runId, repairCount: error.repairCount };
    throw new AppError("change_refused", error.message, details, { cause: error });
  });
}

/**
 * Locks a run for a repair or a restart. A run that has ended is moved back among the live runs. The timer of the run's timeout is
 * deleted, so that an old deadline does not end the repaired run at once.
 *
 * @throws AppError run_not_found
 */
export async function lockRevived(
  tx: Transaction,
  run: ChangedRun,
): Promise<{ readonly row: store.RunRow; readonly wasOver: boolean }> {
  const { namespaceId, runId } = run;
  let wasOver = false;
  const row = await lockRun(tx, run, async () => {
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
