/** Workflows of Conductor that come as data while another one runs: for a SUB_WORKFLOW, or as a branch of a dynamic fork. */
import { allTasks, ConductorWorkflow, mapTasks, type ConductorTask } from "./definition.ts";
import { withEnforcement } from "./enforced-schema.ts";
import { knownDefinition } from "./known-definition.ts";
import { outlineWorkflow, type OutlinedWorkflow } from "./outline.ts";
import { memberOf } from "./references.ts";

/** Such a workflow is compiled while the parent run is locked, so its size is bounded. */
const TASKS_MAX = 1_000;

export function translateGiven(value: unknown): OutlinedWorkflow {
  const { data, error } = ConductorWorkflow.safeParse(value);
  if (data === undefined) {
    const [issue] = error.issues;
    const field = `workflowDefinition.${issue?.path.join(".") ?? ""}`;
    return { kind: "problems", problems: [{ field, message: `${field}: ${issue?.message}` }] };
  }
  const { length } = allTasks(data.tasks);
  if (length <= TASKS_MAX) return outlineWorkflow(data, withEnforcement(value));
  const message = `An inline workflow has at most ${TASKS_MAX} tasks, got ${length}. Register it.`;
  return { kind: "problems", problems: [{ field: "workflowDefinition.tasks", message }] };
}

/** What it takes to list the tasks of such a workflow and to address them. Everything else can be a payload. */
export function outlineOf(given: unknown): object | undefined {
  const workflow = knownDefinition(given)?.workflow;
  if (workflow === undefined) return undefined;
  const { name, version, restartable } = workflow;
  const tasks = workflow.tasks.map((task) => mapTasks(task, taskOutline));
  return { name, version, restartable, tasks, ...(isBranch(given) && { isBranch: true }) };
}

function taskOutline(task: ConductorTask): ConductorTask {
  const { name, taskReferenceName, type, optional, asyncComplete, joinOn } = task;
  // They tell a WAIT that ends by itself from one that needs a signal.
  const ends = ["duration", "until"].filter((end) => task.inputParameters?.[end] !== undefined);
  const inputParameters = Object.fromEntries(ends.map((end) => [end, null]));
  return { name, taskReferenceName, type, optional, asyncComplete, joinOn, inputParameters };
}

/** A branch that is a control task runs as a workflow, whose definition says so. */
export function isBranch(definition: unknown): boolean {
  return memberOf(definition, ["isBranch"]) === true;
}
