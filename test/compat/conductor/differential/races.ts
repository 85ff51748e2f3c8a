/** Where two plays of one scenario on Conductor differ. */
import { isDeepStrictEqual } from "node:util";

import { fieldsOf, textOf, type Fields } from "./json.ts";
import type { Move } from "./listed-differences.ts";
import { entryOf, hasFailed, isOpen, membersOf, taskOf, tasksOf, type TaskEntry } from "./state.ts";

export const OVERTAKEN = "the thread of a JOIN or WAIT came between an update and its decision";

/** Threads of Conductor poll these, as often as time allows. */
const POLLED = new Set(["JOIN", "WAIT"]);

/** Whether a field is not compared. @param task or execution, as Conductor shows it */
export function isRacy(task: Fields, field: string): boolean {
  // Whether it is set depends on how often the store has written the row.
  if (field === "updateTime") return true;
  // Conductor puts off the decision after the end of a fork's branch.
  if (field === "executed") return true;
  const type = task["workflowTask"];
  if (typeof type !== "string") return false;
  // The name of the server's machine.
  if (type === "HTTP" && field === "workerId") return true;
  // Either the decision cancels it, or a thread that polls it and then gives a reason.
  if (POLLED.has(type) && task["status"] === "CANCELED" && field === "reasonForIncompletion")
    return true;
  return POLLED.has(type) && ["pollCount", "callbackAfterSeconds"].includes(field);
}

/**
 * Whether a `JOIN` has seen a failure before the decision to retry or to go on, or a `WAIT` has overwritten its own
 * update. Mostly they come too late for that, as in Baton.
 */
export function isOvertaken(move: Move): boolean {
  const { action, before, after } = move;
  if ("execution" in action && action.kind !== "terminate") return false;
  return (
    isUpdateLost(move) ||
    tasksOf(after).some(
      (task) =>
        task.type === "JOIN" &&
        entryOf(before, task.key).status === "IN_PROGRESS" &&
        entryOf(before, task.execution).status === "RUNNING" &&
        hasSeenFailure(move, task),
    )
  );
}

function isUpdateLost({ action, before, after }: Move): boolean {
  if (action.kind !== "update" && action.kind !== "updateByReference") return false;
  const status = action.kind === "update" ? action.result["status"] : action.status;
  const { execution, fields } = taskOf(after, action.task);
  const isNamed = (one: TaskEntry): boolean =>
    one.fields["referenceTaskName"] === fields["referenceTaskName"];
  const latest = action.kind === "update" ? undefined : tasksOf(after, execution).findLast(isNamed);
  const task = latest ?? taskOf(after, action.task);
  return (
    task.type === "WAIT" &&
    isOpen(task) &&
    status !== "IN_PROGRESS" &&
    isOpen(entryOf(before, task.execution))
  );
}

function hasSeenFailure({ outline, before, after }: Move, join: TaskEntry): boolean {
  const isPermissive = (task: TaskEntry): boolean =>
    outline.positions.get(task.reference)?.task["permissive"] === true;
  const members = membersOf(after, join).filter((member) => member !== undefined);
  if (members.some((member) => hasFailed(member) && isPermissive(member))) return false;
  if (join.status === "FAILED") return true;
  return membersOf(before, join).some((was) => {
    if (was === undefined || !isOpen(was) || was.type === "JOIN") return false;
    const { status, fields } = entryOf(after, was.key);
    if (status === "COMPLETED_WITH_ERRORS") return join.status === "COMPLETED";
    const collected = fieldsOf(join.fields["outputData"])[textOf(fields["referenceTaskName"])];
    return (
      status.startsWith("FAILED") &&
      isDeepStrictEqual(collected, fields["outputData"]) &&
      !isDeepStrictEqual(collected, was.fields["outputData"])
    );
  });
}
