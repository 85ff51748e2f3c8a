/** The branches of a dynamic fork, in each of the three forms that its input can have. */
import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import { ConductorTask } from "../domain/definition.ts";
import { literal } from "../domain/parameters.ts";
import { looseText, memberOf } from "../domain/references.ts";
import { Failure } from "./execution.ts";
import { asPayload } from "./resolve.ts";
import type { Payload } from "./task-list.ts";

interface Forking {
  /** The execution has no dynamic fork yet. Later forks put their own reference into the generated names of their branches. */
  readonly isFirst: boolean;
  readonly forkId: string;
  readonly isSystemType: (type: string) => boolean;
}

/**
 * References in the definitions of branches are filled in later. Their inputs are data, and stay as they are. `${CPEWF_TASK_ID}` in
 * the fork's parameters is the id of each branch.
 *
 * @throws Failure
 */
export function forkBranches(
  fork: ConductorTask,
  input: Payload,
  forking: Forking,
): readonly ConductorTask[] {
  return givenBranches(fork, input, forking).map((task) => {
    const text = JSON.stringify(task);
    if (!text.includes(forking.forkId)) return task;
    return ConductorTask.parse(readJson(text.replaceAll(forking.forkId, "${CPEWF_TASK_ID}")));
  });
}

function givenBranches(
  fork: ConductorTask,
  input: Payload,
  { isFirst, isSystemType }: Forking,
): readonly ConductorTask[] {
  const member = (name: string | null | undefined): unknown =>
    memberOf(input, [name ?? ""]) ?? undefined;
  const inputs = member("forkTaskInputs");
  if (Array.isArray(inputs)) {
    const type = looseText(member("forkTaskType") ?? "SIMPLE");
    const name = looseText(
      member("forkTaskName") ?? (isSystemType(type) ? type : fork.taskReferenceName),
    );
    const workflow = member("forkTaskWorkflow");
    const version = Number(looseText(member("forkTaskWorkflowVersion"))) || undefined;
    return inputs.map((one: unknown, index) =>
      branch("forkTaskInputs", index, {
        name: workflow ?? name,
        taskReferenceName: `_${isFirst ? "" : `${fork.taskReferenceName}_`}${name}_${index}`,
        type: workflow === undefined ? type : "SUB_WORKFLOW",
        inputParameters: { ...asData(isJsonObject(one) ? one : { input: one }), __index: index },
        optional: fork.optional === true,
        ...(workflow !== undefined && {
          subWorkflowParam: {
            name: workflow,
            version,
            taskToDomain: literal(memberOf(one, ["taskToDomain"])),
          },
        }),
      }),
    );
  }
  if (typeof fork.dynamicForkTasksParam === "string") {
    const { dynamicForkTasksParam: parameter, dynamicForkTasksInputParamName: inputsName } = fork;
    const tasks = listOf(member(parameter), parameter).map((one, index) =>
      branch(parameter, index, one),
    );
    const byReference = member(inputsName);
    if (!isJsonObject(byReference)) {
      throw new Failure(
        `Input to the dynamically forked tasks is not a map. Input '${inputsName}' must have their inputs by reference name.`,
      );
    }
    return tasks.map((task) => {
      const own = asData(memberOf(byReference, [task.taskReferenceName]));
      return { ...task, inputParameters: { ...task.inputParameters, ...own } };
    });
  }
  const parameter = fork.dynamicForkJoinTasksParam ?? "forkTaskInputs";
  return listOf(memberOf(member(parameter), ["dynamicTasks"]), parameter).map((one, index) => {
    const workflow = memberOf(one, ["workflowName"]) ?? undefined;
    return branch(parameter, index, {
      name: memberOf(one, ["taskName"]),
      taskReferenceName: memberOf(one, ["referenceName"]),
      type: memberOf(one, ["type"]) ?? "SIMPLE",
      inputParameters: asData(memberOf(one, ["input"])),
      ...(workflow !== undefined && { subWorkflowParam: { name: workflow } }),
    });
  });
}

function asData(input: unknown): Payload {
  return asPayload(literal(input));
}

function listOf(value: unknown, parameter: string): readonly unknown[] {
  if (Array.isArray(value)) return value;
  throw new Failure(`Input '${parameter}' is invalid. It must have a list of tasks.`);
}

function branch(parameter: string, index: number, value: unknown): ConductorTask {
  const { data, error } = ConductorTask.safeParse(value);
  if (data !== undefined) return data;
  const [issue] = error.issues;
  const field = [`${parameter}[${index}]`, ...(issue?.path ?? [])].join(".");
  throw new Failure(`Input '${parameter}' is invalid. ${field}: ${issue?.message}`);
}
