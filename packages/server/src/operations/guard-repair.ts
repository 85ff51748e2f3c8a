/** Keeps repairs from going around the approvers of a run. */
import { requireApprover, type Decider } from "../domain/workflow/approvers.ts";
import { graphOf, stepsFrom } from "../domain/workflow/program-graph.ts";
import { approvalOf, type Program, type Step } from "../domain/workflow/program.ts";
import type { Repair } from "../domain/workflow/run-state.ts";
import type { Db } from "../store/db.ts";
import { programFind, workflowProgram } from "../store/workflow.ts";
import type { Programs } from "./programs.ts";

/** Refuses a repair unless `by` may decide all approvals that it affects, also those of items and child workflows. @throws ForbiddenChange */
export async function guardRepair(
  tx: Db,
  programs: Programs,
  run: { readonly namespaceId: number; readonly program: Program },
  { repair, by }: { readonly repair: Repair; readonly by: Decider | undefined },
): Promise<void> {
  // It grows while it is walked.
  const steps = affectedBy(repair, run.program);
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
        : (await workflowProgram(tx, run.namespaceId, workflow.name, version))?.program_id;
    if (id !== undefined) steps.push(...(await programs.get(tx, id)).steps);
  }
}

function affectedBy(repair: Repair, program: Program): Step[] {
  // Another input can change what was approved, or what is about to be.
  if (repair.kind === "rerun" && repair.input !== undefined) return [...program.steps];
  if (repair.kind !== "skipped") return [];
  const after = stepsFrom(program, repair.step);
  const end = graphOf(program).end[repair.step] ?? 0;
  return program.steps.filter((step, number) => {
    if (!after.has(number)) return false;
    if (number >= repair.step && number < end) return true;
    // A later approval is still asked for, unless a missing output can make the run leave it out.
    const isCertain = step.if === undefined && step.when === undefined && step.block === undefined;
    return !isCertain || approvalOf(step) === undefined;
  });
}
