/**
 * The transaction of a repair. It locks the run, reviving it if it has ended, checks that the repair is allowed, asks the questions of
 * its tree, records the command, and lets the run decide. Any refusal rolls all of that back, so a run that had ended stays ended. A dry run
 * takes the same steps, and is always rolled back.
 *
 * The commands for a run's interpreter (`commanded`) use the same transaction, without the plan of other runs.
 */
import { cutText, storableText } from "../../../base/cut-text.ts";
import { AppError } from "../../../base/errors.ts";
import { REASON_CHARACTERS_MAX } from "../../../base/limits.ts";
import type { Transaction } from "../../../db/transaction.ts";
import {
  mergeEffects,
  NO_EFFECTS,
  type Effects,
} from "../../../engine/jobs/transactions/effects.ts";
import type { Approver } from "../../approvals/domain/approvers.ts";
import { advanceRuns, isItem } from "../../decisions/transactions/advance-runs.ts";
import { readmitTick } from "../../decisions/transactions/awaited-tick.ts";
import { unlessRefused, type ChangedRun } from "../../decisions/transactions/change-runs.ts";
import { childEnded } from "../../decisions/transactions/child-runs.ts";
import { batchBudget, decideRun } from "../../decisions/transactions/decide-run.ts";
import { deciderOf } from "../../decisions/transactions/deciders/choose-decider.ts";
import type { LockedRun } from "../../decisions/transactions/deciders/decider.ts";
import { leaveQuestion } from "../../decisions/transactions/own-pause.ts";
import { NOT_YET } from "../../graphs/domain/run-draft.ts";
import { timerInsert } from "../../runs/store/timer.ts";
import type { Program } from "../../definitions/domain/program.ts";
import { stepOf } from "../../graphs/domain/refusals.ts";
import { decisionsText, UndecidedRepair } from "../../repair-rules/domain/decisions.ts";
import { RefusedChange, UnchangedRun, type Command } from "../../runs/domain/decision.ts";
import { StepStates, type Repair } from "../../runs/domain/run-state.ts";
import { runCommandSupersede, type NewRunCommand } from "../../runs/store/run-command.ts";
import { runFull } from "../../runs/store/run-read.ts";
import * as store from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { admitRepair, type AdmittedRepair } from "./admit-repair.ts";
import { askPaused, type PausedQuestions } from "./ask-paused.ts";
import { askTree, NOTHING_ASKED, type Asked, type Shown } from "./ask-tree.ts";
import { recordRepair } from "./record-repair.ts";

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

/** @param planned the plan of an item's repair, which has asked the questions of the runs above the item too */
async function repairIn(
  tx: Transaction,
  run: ChangedRun,
  repairOf: (locked: LockedRun) => Repair | Command,
  by?: Approver,
  planned?: Asked,
): Promise<Effects> {
  const { dependencies, namespaceId, runId } = run;
  const admitted = await admitRepair(tx, run, repairOf, by);
  const { program, repair } = admitted;
  // A bulk retry takes no repair count, so its refusal must not suggest one.
  const repairCount = repair.kind === "retried" && repair.isBulk ? undefined : admitted.repairCount;
  const record = (): Promise<void> =>
    recordRepair(tx, runId, commandOf(repair, by), {
      given: repair.kind === "commanded" ? {} : repair,
      repairCount: admitted.repairCount,
    });
  const paused = await pausedOf(tx, dependencies, admitted);
  if (paused !== undefined) {
    if (paused.undecided.length > 0) throw new UndecidedRepair(paused.undecided, repairCount);
    await record();
    return mergeEffects([await paused.answer(), await keepTimeout(tx, admitted.row)]);
  }

  const { asked, event } = await ask(tx, run, admitted, planned);
  if (asked.undecided.length > 0) {
    // An operator is not asked about a repair that would be refused anyway, or that has nothing to do.
    await decideRun(tx, dependencies, { row: admitted.row, program }, [event], batchBudget());
    throw new UndecidedRepair(asked.undecided, repairCount);
  }
  if (asked !== planned) await asked.store();
  const readmitted = admitted.startsAgain
    ? await readmitTick(tx, dependencies, admitted.row)
    : admitted.row;
  const { row, resumed } = await leaveQuestion(tx, readmitted);
  const failedSteps = failedStepsOf(row.state, program);
  await record();
  const effects = await advanceRuns(tx, dependencies, [row], () => [event, ...resumed]);
  if (repair.kind === "rerun" || repair.kind === "skipped") {
    // The failed children of the steps that this repair has replaced are marked as superseded, because a later retry of such a child would
    // do work that was skipped or repeated. `runIsSuperseded` also recognises a replacement with the same input by itself. So the mark is
    // needed after a skip, or if the replacement has another input or has not started yet.
    const { state: after = {} } = (await runFull(tx, namespaceId, runId)) ?? {};
    const still = failedStepsOf(after, program);
    await runCommandSupersede(tx, runId, [repair.step, ...failedSteps.difference(still)]);
  }
  return mergeEffects([effects, await reopenParent(tx, run, row, by, asked)]);
}

function pausedOf(
  tx: Transaction,
  dependencies: RunDependencies,
  { row, repair, repairCount, wasOver }: AdmittedRepair,
): Promise<PausedQuestions | undefined> | undefined {
  return repair.kind === "retried" && !wasOver
    ? askPaused(tx, dependencies, row, repair, repairCount)
    : undefined;
}

/** Every repair deletes the timer of its run's timeout. A run that has only passed an answer on to a child needs it back. */
async function keepTimeout(tx: Transaction, { id, state }: store.RunRow): Promise<Effects> {
  const dueMs = state.timeoutAtMs;
  if (dueMs === undefined || dueMs === NOT_YET) return NO_EFFECTS;
  await timerInsert(tx, [{ runId: id, step: 0, what: "run_timeout", dueMs }]);
  return { timerInMs: 0 };
}

/** @returns the questions, and the repair as the run's decider takes it */
async function ask(
  tx: Transaction,
  { dependencies, runId }: ChangedRun,
  { row, program, repair, repairCount }: AdmittedRepair,
  planned: Asked | undefined,
): Promise<{ readonly asked: Asked; readonly event: Repair | Command }> {
  // The retry of a function that has not ended changes no step. It only ends a pause.
  const isLive = program.isFunction === true && row.state.isClosed !== true;
  if (repair.kind === "commanded" || (isLive && repair.kind !== "skipped"))
    return { asked: NOTHING_ASKED, event: repair };
  const asked = planned?.instructions.has(runId)
    ? planned
    : await askTree(tx, dependencies, runId, repair, repairCount);
  // The plan of a parent's repair is over once an operator repairs the child itself.
  delete row.state.plan;
  return { asked, event: { ...repair, instructions: asked.instructions.get(runId) } };
}

export interface DryRun extends Shown {
  /** False: an interpreter decides about the run, and lists no steps. */
  readonly isKnown: boolean;
  readonly warnings: readonly string[];
  readonly repairCount: number;
}

export const EMPTY_PLAN: DryRun = {
  ...NOTHING_ASKED.show([]),
  isKnown: true,
  warnings: [],
  repairCount: 0,
};

/** Decides about a repair, and rolls it back. */
export async function planRepair(
  run: ChangedRun,
  repairOf: (locked: LockedRun) => Repair,
  by: Approver,
): Promise<DryRun> {
  const { dependencies } = run;
  let found = EMPTY_PLAN;
  await refusable(run, async (tx) => {
    const admitted = await admitRepair(tx, run, repairOf, by);
    const { row, program, repair, repairCount } = admitted;
    const paused = await pausedOf(tx, dependencies, admitted);
    found = { ...found, ...paused, repairCount };
    // This rolls the transaction back.
    if (paused !== undefined) throw new UnchangedRun();

    // The plan shows only the warnings that this repair adds.
    row.state.warnings = [];
    const { asked, event } = await ask(tx, run, admitted, undefined);
    const { plan, state } = await decideRun(
      tx,
      dependencies,
      { row, program },
      [event],
      batchBudget(),
    );
    // A redrive takes no decisions. A list of questions would suggest that it does, so its dry run is refused as it is.
    if (repair.kind === "redriven" && asked.undecided.length > 0)
      throw new UndecidedRepair(asked.undecided, repairCount);
    found = {
      ...asked.show(plan ?? []),
      isKnown: plan !== undefined,
      warnings: state.warnings ?? [],
      repairCount,
    };
    throw new UnchangedRun();
  });
  return found;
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
 * Continues the parent's step that had failed because of this run. That applies to an item of an `each`, and to translated and
 * interpreted children. If the parent refuses, only the savepoint is rolled back, and the child goes on alone.
 *
 * @param planned the plan of the child's repair
 */
export async function reopenParent(
  tx: Transaction,
  run: ChangedRun,
  row: store.RunRow,
  by: Approver | undefined,
  planned: Asked,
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
  const redriven = { kind: "redriven", step, branch, childId: row.id, ...failure } as const;
  try {
    return await tx.savepoint((part) =>
      repairIn(part, { ...run, runId: parentId }, () => redriven, by, planned),
    );
  } catch (error) {
    const isGoneOrFull =
      error instanceof AppError &&
      ["run_not_found", "run_limit_reached", "unique_conflict"].includes(error.code);
    if (error instanceof RefusedChange || isGoneOrFull) return NO_EFFECTS;
    throw error;
  }
}

/** A transaction in which the run's decider may refuse the change, or find nothing to do. */
export function refusable(
  run: ChangedRun,
  work: (tx: Transaction) => Promise<Effects>,
): Promise<Effects> {
  return run.db.transaction(work).catch((error: unknown) => {
    if (!(error instanceof UndecidedRepair) || error.repairCount === undefined)
      return unlessRefused(error, run.runId);
    const details = { runId: run.runId, repairCount: error.repairCount };
    throw new AppError("change_refused", error.message, details, { cause: error });
  });
}
