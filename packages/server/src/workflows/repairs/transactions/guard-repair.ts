/**
 * Prevents repairs from bypassing a run's approvers. Without it, a caller who may change runs could skip an approval, or rerun an approved
 * payment so that one approval pays twice. All functions throw ForbiddenChange.
 */
import type { Db } from "../../../db/db.ts";
import { requireApprover, type Approver } from "../../approvals/domain/approvers.ts";
import { graphOf, stepsFrom } from "../../runs/domain/program-graph.ts";
import {
  approvalOf,
  childOf,
  unpackStep,
  type Program,
  type Step,
} from "../../definitions/domain/program.ts";
import { storedStepStates, type Repair, type StepState } from "../../runs/domain/run-state.ts";
import { runFull } from "../../runs/store/run-read.ts";
import { runProgramsBelow } from "../../runs/store/run-tree.ts";
import type { RunRow } from "../../runs/store/run.ts";
import { programFind, workflowProgram } from "../../definitions/store/workflow.ts";
import { deciderOf } from "../../decisions/transactions/deciders/choose-decider.ts";
import type { Programs } from "../../definitions/transactions/programs.ts";
import { recordedApprovals } from "../../functions/store/function-record.ts";

interface Guard {
  readonly tx: Db;
  readonly programs: Programs;
  readonly row: Pick<
    RunRow,
    "id" | "namespace_id" | "program_id" | "parent_id" | "parent_step" | "state"
  >;
  /** Absent: no approver. */
  readonly by: Approver | undefined;
}

/** Refuses a repair unless its caller may decide all approvals that it affects. */
export async function guardRepair(guard: Guard, program: Program, repair: Repair): Promise<void> {
  const { isOrderKnown } = deciderOf(guard.row.state, program);
  // In a durable function, the server does not know which steps follow the named one. So it assumes that all approvals are affected.
  if (!isOrderKnown && (repair.kind === "skipped" || repair.kind === "rerun"))
    return guardRestart(guard, true);
  if (repair.kind === "skipped") {
    const end = graphOf(program).end[repair.step] ?? 0;
    const mayBeLeftOut = leftOutAfter(program, repair.step);
    await guardSteps(
      guard,
      (number) => (number >= repair.step && number < end) || mayBeLeftOut(number),
    );
    // The missing output reaches the conditions of all runs above.
    await guardParents(guard, leftOutAfter);
  }
  if (repair.kind !== "rerun") return;
  // Another input can change what was approved, or what is about to be.
  if (repair.input !== undefined) return guardRestart(guard, true);
  const states = storedStepStates(guard.row.state);
  const reset = stepsFrom(program, [repair.step]);
  if (![...reset].some((number) => mayHaveWorked(program.steps[number], states.get(number))))
    return;
  // The rerun repeats work under approvals that stay decided, so one decision would pay twice. An approval that the rerun resets is asked
  // again, and needs no check.
  await guardSteps(guard, (number) => !reset.has(number) && states.get(number) === "succeeded");
  await guardParents(guard, () => ALL);
}

/**
 * A restart asks the run's own approvals again, but not those of the runs above it. With `isChanged`, this is the strictest guard, so
 * repairs use it too: one with decisions, a rerun with another input, the rerun or skip of a function's step, and a command for an
 * interpreter.
 *
 * @param isChanged it has another input or definition
 */
export async function guardRestart(guard: Guard, isChanged: boolean): Promise<void> {
  if (isChanged) await guardSteps(guard, ALL);
  await guardParents(guard, () => ALL);
}

type IsAffected = (number: number) => boolean;

const ALL: IsAffected = () => true;

async function guardParents(
  guard: Guard,
  affectedBy: (program: Program, step: number) => IsAffected,
): Promise<void> {
  const { tx, programs, row } = guard;
  const parent =
    row.parent_id === null ? undefined : await runFull(tx, row.namespace_id, row.parent_id);
  if (parent === undefined) return;
  const program = await programs.get(tx, parent.program_id);
  const above = { ...guard, row: parent };
  await guardSteps(above, affectedBy(program, unpackStep(row.parent_step ?? 0).step));
  await guardParents(above, affectedBy);
}

/** Includes the approvals of their items and child workflows: those that have started, and those that would. */
async function guardSteps({ tx, programs, row, by }: Guard, isAffected: IsAffected): Promise<void> {
  const program = await programs.get(tx, row.program_id);
  const steps = program.steps.filter((_, number) => isAffected(number));
  const parents = deciderOf(row.state, program).parentSteps(program, isAffected);
  // The approvals of a function are in no program. They are known only from the histories, once the function has asked for them.
  for (const { name, approvers } of parents.length === 0 ? [] : await recordedApprovals(tx, row.id))
    requireApprover(name, approvers, by);
  for (const id of parents.length === 0 ? [] : await runProgramsBelow(tx, row.id, parents)) {
    steps.push(...(await programs.get(tx, id)).steps);
  }
  // The loop appends the steps of each child workflow, and so visits them too. `seen` ends it for a workflow that calls itself.
  const seen = new Set<string>();
  for (const step of steps) {
    requireApprover(step.name, approvalOf(step)?.approvers, by);
    const workflow = childOf(step);
    if (workflow === undefined || "conductor" in workflow) continue;
    if (seen.has(JSON.stringify(workflow)) || workflow.name?.includes("\0")) continue;
    seen.add(JSON.stringify(workflow));
    const version =
      "version" in workflow && typeof workflow.version === "number" ? workflow.version : undefined;
    const id =
      "programHash" in workflow
        ? await programFind(tx, workflow.programHash)
        : (await workflowProgram(tx, row.namespace_id, workflow.name, version))?.program_id;
    if (id !== undefined) steps.push(...(await programs.get(tx, id)).steps);
  }
}

/** The later steps that the run can leave out when a step has no output. Other approvals are still asked for. */
function leftOutAfter(program: Program, skipped: number): IsAffected {
  const after = stepsFrom(program, [skipped]);
  return (number) => {
    const step = program.steps[number];
    if (step === undefined || number === skipped || !after.has(number)) return false;
    // An approval with a condition, or inside a block, may be left out once the skipped step has no output. Skipping `score` could then
    // bypass an approval that only high scores need. A later step that is no approval counts for the approvals of its child runs.
    const isCertain = step.if === undefined && step.when === undefined && step.block === undefined;
    return !isCertain || approvalOf(step) === undefined;
  };
}

/** Items and child runs can have done some of their work, however they ended. */
function mayHaveWorked(step: Step | undefined, state: StepState): boolean {
  const kind = step?.action.kind;
  if (kind === "job") return state === "succeeded" || state === "running";
  return (kind === "each" || kind === "run") && state !== "pending" && state !== "skipped";
}
