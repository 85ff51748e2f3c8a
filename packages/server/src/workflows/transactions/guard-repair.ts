/** Keeps repairs from going around the approvers of a run. */
import type { Db } from "../../db/db.ts";
import { requireApprover, type Decider } from "../domain/approvers.ts";
import { graphOf, stepsFrom } from "../domain/program-graph.ts";
import { approvalOf, type Program, type Step } from "../domain/program.ts";
import type { Repair } from "../domain/run-state.ts";
import { runFull } from "../store/run-read.ts";
import type { RunRow } from "../store/run.ts";
import { programFind, workflowProgram } from "../store/workflow.ts";
import type { Programs } from "./programs.ts";

interface Guard {
  readonly tx: Db;
  readonly programs: Programs;
  readonly row: RunRow;
  /** Absent: no approver. */
  readonly by: Decider | undefined;
}

/** Refuses a repair unless its caller may decide all approvals that it affects. @throws ForbiddenChange */
export async function guardRepair(guard: Guard, program: Program, repair: Repair): Promise<void> {
  if (repair.kind === "skipped") await guardSteps(guard, affectedBySkip(program, repair.step));
  if (repair.kind !== "rerun" || repair.input === undefined) return;
  // Another input can change what was approved, or what is about to be.
  await guardSteps(guard, [...program.steps]);
  await guardParents(guard);
}

/** Refuses another input for a run that an approval in a run above it may have let through. @throws ForbiddenChange */
export async function guardParents(guard: Guard): Promise<void> {
  const { tx, programs, row } = guard;
  for (let id = row.parent_id; id !== null;) {
    const parent = await runFull(tx, row.namespace_id, id);
    if (parent === undefined) return;
    await guardSteps(guard, [...(await programs.get(tx, parent.program_id)).steps]);
    id = parent.parent_id;
  }
}

/** @param steps grows by the steps of their items and child workflows */
async function guardSteps({ tx, programs, row, by }: Guard, steps: Step[]): Promise<void> {
  const seen = new Set<string>();
  for (const step of steps) {
    requireApprover(step.name, approvalOf(step)?.approvers, by);
    const work = step.action.kind === "each" ? step.action.action : step.action;
    if (work.kind !== "run" || "conductor" in work.workflow) continue;
    const { workflow } = work;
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

function affectedBySkip(program: Program, skipped: number): Step[] {
  const after = stepsFrom(program, skipped);
  const end = graphOf(program).end[skipped] ?? 0;
  return program.steps.filter((step, number) => {
    if (!after.has(number)) return false;
    if (number >= skipped && number < end) return true;
    // A later approval is still asked for, unless a missing output can make the run leave it out.
    const isCertain = step.if === undefined && step.when === undefined && step.block === undefined;
    return !isCertain || approvalOf(step) === undefined;
  });
}
