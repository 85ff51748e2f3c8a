/** Whether a server still has something to do by itself. */
import { isDeepStrictEqual } from "node:util";

import { fieldsOf, textOf } from "./json.ts";
import type { Outline } from "./outline.ts";
import { SHORT_SECONDS } from "./scenario.ts";
import {
  childOf,
  entryOf,
  executionsOf,
  hasFailed,
  isOpen,
  membersOf,
  tasksOf,
  type Entry,
  type State,
  type TaskEntry,
} from "./state.ts";

const SELF_ENDING = new Set([
  "HTTP",
  "START_WORKFLOW",
  "INLINE",
  "LAMBDA",
  "JSON_JQ_TRANSFORM",
  "EVENT",
]);

/** @returns what is going to change without an action, or nothing */
export function pendingChange(outline: Outline, state: State): string | undefined {
  for (const execution of executionsOf(state)) {
    if (awaitsFailureWorkflow(outline, execution))
      return `${execution.key} has no failure workflow`;
    const tasks = tasksOf(state, execution.key);
    if (hasFailed(execution) && tasks.some(isOpen)) return `${execution.key} has open tasks`;
    if (!isOpen(execution)) continue;
    const moving = tasks.find((task) => isOpen(task) && isMoving(outline, state, task));
    if (moving !== undefined) return `${moving.key} is ${moving.status}`;
  }
  return runningTimer(outline, state);
}

/** @returns the timeout that ends within seconds, or nothing */
export function runningTimer(outline: Outline, state: State): string | undefined {
  for (const execution of executionsOf(state).filter(isOpen)) {
    const definition = outline.workflows.get(textOf(execution.fields["workflowName"]));
    if (isShort(definition?.["timeoutSeconds"])) return `${execution.key} has not timed out`;
    if (execution.status === "PAUSED") continue;
    const timed = tasksOf(state, execution.key).find((task) => {
      const limits = outline.taskDefinitions.get(textOf(task.fields["taskDefName"])) ?? {};
      if (task.status === "IN_PROGRESS") return isShort(limits["responseTimeoutSeconds"]);
      const hasStarted = task.fields["startTime"] === 1;
      return (
        task.status === "SCHEDULED" &&
        (isShort(limits["pollTimeoutSeconds"]) || (hasStarted && isShort(limits["timeoutSeconds"])))
      );
    });
    if (timed !== undefined) return `${timed.key} has not timed out`;
  }
  return undefined;
}

/** The running executions that lack their first task, or have not gone on from one that has ended. */
export function undecided(state: State): readonly Entry[] {
  const isNew = (task: TaskEntry): boolean =>
    !isOpen(task) &&
    task.status !== "SKIPPED" &&
    !task.fields["executed"] &&
    !task.fields["retried"];
  return executionsOf(state).filter(({ key, status }) => {
    const tasks = tasksOf(state, key);
    return status === "RUNNING" && (!tasks.some(isOpen) || tasks.some(isNew));
  });
}

function isShort(seconds: unknown): boolean {
  return typeof seconds === "number" && seconds > 0 && seconds <= SHORT_SECONDS;
}

function awaitsFailureWorkflow(outline: Outline, { status, fields }: Entry): boolean {
  return (
    (status === "FAILED" || status === "TIMED_OUT") &&
    "failureWorkflow" in (outline.workflows.get(textOf(fields["workflowName"])) ?? {}) &&
    !("conductor.failure_workflow" in fieldsOf(fields["output"]))
  );
}

function isMoving(outline: Outline, state: State, task: TaskEntry): boolean {
  if (SELF_ENDING.has(task.type)) return true;
  if (task.type === "JOIN") return isJoinBehind(outline, state, task);
  if (task.type === "WAIT") {
    return task.status === "SCHEDULED" || "duration" in fieldsOf(task.fields["inputData"]);
  }
  if (task.type !== "SUB_WORKFLOW") return false;
  return task.status === "SCHEDULED" || !isOpen(entryOf(state, childOf(task)));
}

/** A `JOIN` that waits already collects the outputs of its members. */
function isJoinBehind(outline: Outline, state: State, join: TaskEntry): boolean {
  const members = membersOf(state, join);
  if (members.every((member) => member !== undefined && !isOpen(member))) return true;
  return members.some((member) => {
    if (member === undefined) return false;
    const isPermissive = outline.positions.get(member.reference)?.task["permissive"] === true;
    if (hasFailed(member) && !isPermissive) return true;
    const output = fieldsOf(member.fields["outputData"]);
    // Of a child that ends with a child, the JOIN and the task itself show different ids.
    const withoutId = (value: unknown): unknown => ({
      ...fieldsOf(value),
      subWorkflowId: "subWorkflowId" in fieldsOf(value),
    });
    const collected = fieldsOf(join.fields["outputData"])[
      textOf(member.fields["referenceTaskName"])
    ];
    return (
      Object.keys(output).length > 0 && !isDeepStrictEqual(withoutId(output), withoutId(collected))
    );
  });
}
