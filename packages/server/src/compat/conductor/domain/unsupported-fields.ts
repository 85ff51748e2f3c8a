/**
 * The fields on which Conductor acts, and Baton does not. A new definition that sets one is refused, because it would otherwise run without
 * the field's effect. Stored definitions are not checked, and keep running.
 */
import { isDeepStrictEqual } from "node:util";

import type { SpecProblem } from "../../../base/names.ts";
import { allTasks, ConductorTaskDef, ConductorWorkflow, type ConductorTask } from "./definition.ts";
import type { EventHandler } from "./event-handler.ts";
import { memberOf } from "./references.ts";
import { limitsOf } from "./task-definition.ts";

/** Finds the registered definition of a task, as it is shown. */
export type Registered = (name: string) => unknown;

const SYSTEM_WORKER = "all system tasks run in the server's system worker. Remove it";
/** Each with what to do instead. */
const OF_TASKS = {
  runtimeMetadata: "put ${workflow.secrets.NAME} into the task's inputTemplate",
  isolationGroupId: SYSTEM_WORKER,
  executionNameSpace: SYSTEM_WORKER,
} as const;
/** What clients send for a field that is not set. */
const UNSET: readonly unknown[] = [undefined, null, "", []];
const EVALUATORS: readonly unknown[] = ["value-param", "javascript", "graaljs"];

/** @param place before the names of the fields */
export function unsupportedOfTask(definition: unknown, place = ""): readonly SpecProblem[] {
  return Object.entries(OF_TASKS)
    .filter(
      ([field]) => !UNSET.some((none) => isDeepStrictEqual(none, memberOf(definition, [field]))),
    )
    .map(([field, advice]) => unsupported(place + field, advice));
}

/** @param registered without it, the limits of tasks are not checked */
export function unsupportedOfWorkflow(
  { tasks }: { readonly tasks: readonly ConductorTask[] },
  registered: Registered | undefined,
): readonly SpecProblem[] {
  return nestedTasks(tasks).flatMap((task) => {
    const place = `${task.taskReferenceName}.`;
    return [
      ...unsupportedOfTask(task.taskDefinition, `${place}taskDefinition.`),
      ...(task.type === "SWITCH" ? unsupportedEvaluator(task, place) : []),
      ...(registered ? unsupportedLimits(task, registered(task.name ?? "")) : []),
    ];
  });
}

/** All tasks of a workflow, including the tasks of its inline sub-workflows. */
export function nestedTasks(tasks: readonly ConductorTask[]): readonly ConductorTask[] {
  return allTasks(tasks).flatMap((task) => {
    const inner = ConductorWorkflow.safeParse(task.subWorkflowParam?.workflowDefinition).data;
    return [task, ...nestedTasks(inner?.tasks ?? [])];
  });
}

export function unsupportedOfHandler(handler: EventHandler): readonly SpecProblem[] {
  const agents = handler.actions.flatMap(({ action }, index) =>
    action === "start_agent"
      ? [unsupported(`actions[${index}].action`, "instead of start_agent, use start_workflow")]
      : [],
  );
  return [...(handler.condition ? unsupportedEvaluator(handler, "") : []), ...agents];
}

function unsupportedEvaluator(
  { evaluatorType }: Pick<ConductorTask, "evaluatorType">,
  place: string,
): readonly SpecProblem[] {
  if (!evaluatorType || EVALUATORS.includes(evaluatorType)) return [];
  const advice = `instead of ${evaluatorType}, use one of ${EVALUATORS.join(", ")}`;
  return [unsupported(`${place}evaluatorType`, advice)];
}

/** Limits belong to the registered task. A definition inside of a workflow may only repeat them, as an exported one does. */
function unsupportedLimits(
  { taskReferenceName, taskDefinition: own }: ConductorTask,
  registered: unknown,
): readonly SpecProblem[] {
  const [wanted] = own ? limitsOf(own) : [];
  const [present] = limitsOf(ConductorTaskDef.safeParse(registered).data ?? { name: "" });
  const lacks = (part: "count" | "rate"): boolean =>
    wanted?.[part] !== undefined && !isDeepStrictEqual(wanted[part], present?.[part]);
  const advice = "register the task with this limit, by POST /api/metadata/taskdefs";
  return [lacks("count") && "concurrentExecLimit", lacks("rate") && "rateLimitPerFrequency"]
    .filter((field) => field !== false)
    .map((field) => unsupported(`${taskReferenceName}.taskDefinition.${field}`, advice));
}

function unsupported(field: string, advice: string): SpecProblem {
  return { field, message: `${field} is not supported: ${advice}` };
}
