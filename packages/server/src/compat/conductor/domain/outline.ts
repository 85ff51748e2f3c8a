/** A definition of Conductor as a workflow of Baton. The interpreter runs its `origin`; the steps only show its tasks and their order. */
import { checkWorkName, type SpecProblem } from "../../../base/names.ts";
import type {
  StepDefinition,
  WorkflowDefinition,
} from "../../../workflows/definitions/domain/definition.ts";
import { checkDefinition, type Templates } from "./check-definition.ts";
import {
  allTasks,
  stepNames,
  typeOf,
  type ConductorTask,
  type ConductorWorkflow,
} from "./definition.ts";
import { OUTLINE_CONDITION } from "../../../workflows/definitions/domain/program.ts";

export type OutlinedWorkflow =
  | { readonly kind: "definition"; readonly definition: WorkflowDefinition }
  | { readonly kind: "problems"; readonly problems: readonly SpecProblem[] };

const BUILT_IN_TASKS: ReadonlyMap<string, string> = new Map([
  ["HTTP", "http"],
  ["INLINE", "script"],
  ["LAMBDA", "script"],
  ["JSON_JQ_TRANSFORM", "jq"],
]);

/** @param origin the definition as it was sent */
export function outlineWorkflow(
  workflow: ConductorWorkflow,
  origin: unknown,
  templates?: Templates,
): OutlinedWorkflow {
  const { name, description, variables, tasks, failureWorkflow } = workflow;
  const polled = allTasks(tasks).filter((task) => typeOf(task) === "SIMPLE");
  const problems = [
    ...checkDefinition(workflow, templates),
    ...polled.map(
      (task) => checkWorkName(`${task.taskReferenceName}.name`, task.name ?? "SIMPLE") ?? [],
    ),
  ].flat();
  if (problems.length > 0) return { kind: "problems", problems };
  const names = stepNames(tasks);
  const steps = new Map<string, StepDefinition>();
  /** @returns the steps that the next task follows */
  const add = (list: readonly ConductorTask[], before: readonly string[]): readonly string[] =>
    list.reduce((needs, task) => {
      const step = names.get(task.taskReferenceName) ?? "";
      if (steps.has(step)) return needs;
      steps.set(step, {
        ...actionOf(task),
        if: OUTLINE_CONDITION,
        ...(needs.length > 0 && { needs }),
      });
      const lists = [
        ...(task.forkTasks ?? []),
        ...Object.values(task.decisionCases ?? {}),
        task.defaultCase ?? [],
        task.loopOver ?? [],
      ];
      const ends = lists.filter((inner) => inner.length > 0).flatMap((inner) => add(inner, [step]));
      return ends.length > 0 ? [...new Set(ends)] : [step];
    }, before);
  add(tasks, []);
  const definition: WorkflowDefinition = {
    name,
    ...(typeof description === "string" && { description }),
    ...(variables && { variables }),
    // For a run that Baton gives up without its interpreter.
    ...(failureWorkflow && { onFailure: failureWorkflow, onFailureCompute: "conductor_failure" }),
    ...{ steps: Object.fromEntries(steps), output: null, dialect: "conductor", origin },
  };
  return { kind: "definition", definition };
}

function actionOf(task: ConductorTask): StepDefinition {
  const type = typeOf(task);
  const builtIn = BUILT_IN_TASKS.get(type);
  if (type === "SIMPLE" || builtIn !== undefined) return { task: builtIn ?? task.name ?? type };
  if (type === "WAIT" || type === "HUMAN") return { wait: { signal: task.taskReferenceName } };
  if (type !== "SUB_WORKFLOW") return { pass: null };
  const workflow = task.subWorkflowParam?.name ?? task.name ?? "";
  return { workflow: checkWorkName("name", workflow) === undefined ? workflow : type };
}
