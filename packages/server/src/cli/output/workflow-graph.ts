/** The graph of a workflow for people: its steps, what they do and when. */
import { isNested } from "../../base/json/exact-json.ts";
import { compileWorkflow } from "../../workflows/definitions/domain/compile-workflow.ts";
import type { WorkflowDefinition } from "../../workflows/definitions/domain/definition.ts";
import type { Program, Step, StepAction } from "../../workflows/definitions/domain/program.ts";
import { countText } from "../../base/count-text.ts";
import { stepLines, type GraphStep } from "./step-graph.ts";
import { stepLinesText, type Cell } from "./step-lines-text.ts";
import { durationText } from "./time-text.ts";

interface ProgramStep extends GraphStep {
  readonly step: Step;
}

/** @param definition one without problems */
export function workflowGraphText(definition: WorkflowDefinition): string {
  const compiled = compileWorkflow(definition);
  if (compiled.kind === "problems") throw new Error("the workflow has problems");
  const steps: ProgramStep[] = [];
  addSteps(steps, compiled.program, compiled.parts, undefined);
  return stepLinesText(["STEP", "WHAT IT DOES", "WHEN"], stepLines(steps), (line) => {
    const own = line.steps.flatMap((step) => steps[step]?.step ?? []);
    const [first] = own;
    return {
      mark: ["●", "cyan"],
      cells:
        first === undefined ? [] : [namesCell(own, line.depth), whatCell(first), whenCell(first)],
    };
  });
}

/** The names of the steps on one line, indented as deep as they are in blocks. */
export function namesCell(steps: readonly { readonly name: string }[], depth: number): Cell {
  const indent = "  ".repeat(depth);
  const [first, last] = [steps[0], steps.at(-1)];
  if (steps.length < 2) return [indent + (first?.name ?? "")];
  return [`${indent}${first?.name} … ${last?.name} (${steps.length})`];
}

/** Steps that run for each item are a program of their own, which is shown inside of its step. */
function addSteps(
  steps: ProgramStep[],
  program: Program,
  parts: ReadonlyMap<string, Program>,
  around: { readonly block: number; readonly isFinally: boolean } | undefined,
): void {
  const places: number[] = [];
  for (const [number, step] of program.steps.entries()) {
    const place = steps.length;
    places.push(place);
    const isFinally = around?.isFinally ?? number >= program.finallyFrom;
    const block = step.block === undefined ? around?.block : places[step.block];
    const kind = `${step.action.kind} ${whatCell(step)[0]}`;
    const isCompensation = around === undefined && step.compensates !== undefined;
    // `needs` has indexes into the program here. The loop below replaces them with indexes into `steps`.
    steps.push({ step, needs: step.needs ?? [], block, isFinally, isCompensation, kind });
    // The compensation of an `each` with steps runs those of its part, which is shown already.
    const part = step.compensates === undefined ? partOf(step.action, parts) : undefined;
    if (part !== undefined) addSteps(steps, part, parts, { block: place, isFinally });
  }
  for (const place of places) {
    const one = steps[place];
    if (one === undefined) continue;
    steps[place] = { ...one, needs: one.needs.flatMap((need) => places[need] ?? []) };
  }
}

function partOf(action: StepAction, parts: ReadonlyMap<string, Program>): Program | undefined {
  const run = action.kind === "each" ? action.action : action;
  return run.kind === "run" && "programHash" in run.workflow
    ? parts.get(run.workflow.programHash)
    : undefined;
}

function whatCell({ action }: Step): Cell {
  switch (action.kind) {
    case "job":
      return [action.job.task, "cyan"];
    case "run":
      return ["name" in action.workflow ? `workflow ${action.workflow.name}` : "its steps", "cyan"];
    case "each": {
      const { action: work, items, parallelMax } = action;
      const what =
        work.kind === "job"
          ? work.job.task
          : "name" in work.workflow
            ? work.workflow.name
            : "its steps";
      const parallel = parallelMax === undefined ? "" : `, ${parallelMax} at once`;
      return [`${what} for each of ${textOf(items)}${parallel}`, "cyan"];
    }
    case "group":
      return ["its steps"];
    case "switch":
      return [`one of ${action.cases.join(", ")}, by ${textOf(action.on)}`];
    case "loop":
      return [
        action.items === undefined
          ? `repeats its steps while ${action.while}`
          : `its steps for ${textOf(action.items)}, one after another`,
      ];
    case "wait":
      return [waitText(action), "yellow"];
    case "set":
      return [`sets ${namesOf(action.variables)}`];
    case "end":
      return [`ends the run as ${action.state}`];
    case "pass":
      return [""];
  }
}

function waitText(action: Extract<StepAction, { kind: "wait" }>): string {
  const { forMs, until, signal, isApproval } = action;
  const atMost =
    forMs === undefined ? until && ` until ${until}` : `, at most ${durationText(forMs)}`;
  if (isApproval === true) return `waits for an approval${atMost ?? ""}`;
  if (signal !== undefined) return `waits for the signal ${signal}${atMost ?? ""}`;
  return forMs === undefined ? `waits until ${until}` : `waits ${durationText(forMs)}`;
}

function whenCell(step: Step): Cell {
  if (step.compensates !== undefined) {
    return [`undoes ${step.name.replace(/\.compensate$/, "")}`, "dim"];
  }
  const conditions = [
    step.case === undefined ? undefined : `case ${step.case}`,
    step.when === "failed" ? "when one before it failed" : undefined,
    step.when === "ended" ? "also after failures" : undefined,
    step.needsAny === true
      ? `after the first of ${countText(step.needs?.length ?? 0, "step")}`
      : undefined,
    step.if === undefined ? undefined : `if ${step.if}`,
    step.isOptional === true ? "may fail" : undefined,
  ];
  return [conditions.filter((one) => one !== undefined).join(", "), "dim"];
}

function namesOf(variables: unknown): string {
  return isNested(variables) ? Object.keys(variables).join(", ") : "variables";
}

function textOf(template: unknown): string {
  return typeof template === "string" ? template : JSON.stringify(template);
}
