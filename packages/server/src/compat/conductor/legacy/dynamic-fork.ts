/** What the dynamic fork of a translated workflow was given; `forked-tasks.ts` finds its branches. */
import type { ConductorTask } from "../domain/definition.ts";
import { memberOf } from "../domain/references.ts";

const FORK_TASK_MEMBERS = [
  "forkTaskInputs",
  "forkTaskName",
  "forkTaskType",
  "forkTaskWorkflow",
  "forkTaskWorkflowVersion",
];

/** @param workflow the execution, as references name it @returns undefined when the definition says nothing of branches */
export function forkGiven(
  task: ConductorTask,
  input: object,
  workflow: unknown,
): object | undefined {
  const { dynamicForkTasksParam, dynamicForkTasksInputParamName, dynamicForkJoinTasksParam } = task;
  const at = (name: string): unknown => memberOf(input, [name]) ?? null;
  if (typeof dynamicForkTasksParam === "string") {
    return {
      tasks: at(dynamicForkTasksParam),
      inputs: at(dynamicForkTasksInputParamName ?? ""),
      workflow,
    };
  }
  if (typeof dynamicForkJoinTasksParam === "string")
    return { joinTasks: at(dynamicForkJoinTasksParam), workflow };
  if (at("forkTaskInputs") === null) return undefined;
  const members = FORK_TASK_MEMBERS.map((name) => [name, at(name)] as const);
  return { reference: task.taskReferenceName, workflow, ...Object.fromEntries(members) };
}
