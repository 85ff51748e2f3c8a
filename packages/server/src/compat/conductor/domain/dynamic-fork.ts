/** Forks whose branches are known when the workflow runs; `forked-tasks.ts` finds them out. */
import type { StepDefinition } from "../../../workflows/domain/definition.ts";
import type { ConductorTask } from "./definition.ts";
import { at, type Template } from "./references.ts";

const FORK_TASK_MEMBERS = [
  "forkTaskInputs",
  "forkTaskName",
  "forkTaskType",
  "forkTaskWorkflow",
  "forkTaskWorkflowVersion",
];

/**
 * What says which tasks a fork runs.
 *
 * @param input of the fork; a template or a value @param workflow the execution, as references name it; also as a template
 * @returns undefined when the definition says nothing of that
 */
export function forkGiven(
  task: ConductorTask,
  input: Template,
  workflow: Template,
): object | undefined {
  const { dynamicForkTasksParam, dynamicForkTasksInputParamName, dynamicForkJoinTasksParam } = task;
  if (typeof dynamicForkTasksParam === "string") {
    const inputs = dynamicForkTasksInputParamName ?? "";
    return { tasks: at(input, [dynamicForkTasksParam]), inputs: at(input, [inputs]), workflow };
  }
  if (typeof dynamicForkJoinTasksParam === "string") {
    return { joinTasks: at(input, [dynamicForkJoinTasksParam]), workflow };
  }
  if (at(input, ["forkTaskInputs"]) === null) return undefined;
  const members = FORK_TASK_MEMBERS.map((name) => [name, at(input, [name])] as const);
  return { reference: task.taskReferenceName, workflow, ...Object.fromEntries(members) };
}

/** The JOIN behind a dynamic fork. @param name of the step that forks */
export function dynamicJoin(name: string): StepDefinition {
  const pass = {
    forked: `\${${name}__forked.output}`,
    tasks: `\${${name}.output}`,
    system: `\${${name}__system.output}`,
    workflows: `\${${name}__workflows.output}`,
    given: `\${${name}__given.output}`,
  };
  const others = ["system", "workflows", "given", "variables"].map((kind) => `${name}__${kind}`);
  return { pass, compute: "conductor_join", needs: [name, ...others] };
}
