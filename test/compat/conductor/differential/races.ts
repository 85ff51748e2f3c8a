/** Where two plays of one scenario on Conductor differ. */
import type { Fields } from "./json.ts";
import type { Move } from "./listed-differences.ts";
import { entryOf, hasFailed, membersOf, tasksOf } from "./state.ts";

export const OVERTAKEN = "Conductor's JOIN saw a failure before the decision to retry or to go on";

/** Threads of Conductor poll these, as often as time allows. */
const POLLED = new Set(["JOIN", "WAIT"]);

/** Whether a field is not compared. @param task or execution, as Conductor shows it */
export function isRacy(task: Fields, field: string): boolean {
  // Whether it is set depends on how often the store has written the row.
  if (field === "updateTime") return true;
  const type = task["workflowTask"];
  if (typeof type !== "string") return false;
  // The name of the server's machine.
  if (type === "HTTP" && field === "workerId") return true;
  // Either the decision cancels it, or a thread that polls it and then gives a reason.
  if (POLLED.has(type) && task["status"] === "CANCELED" && field === "reasonForIncompletion")
    return true;
  return POLLED.has(type) && ["pollCount", "callbackAfterSeconds"].includes(field);
}

/** Whether a `JOIN` has won the race against the decision that follows a failure. Mostly it loses, as in Baton. */
export function isOvertaken({ outline, action, before, after }: Move): boolean {
  if ("execution" in action && action.kind !== "terminate") return false;
  return tasksOf(after).some((join) => {
    if (join.type !== "JOIN" || entryOf(before, join.key).status !== "IN_PROGRESS") return false;
    if (entryOf(before, join.execution).status !== "RUNNING") return false;
    const members = membersOf(after, join).filter((member) => member !== undefined);
    if (join.status === "COMPLETED") {
      return members.some(
        ({ key, type, status }) =>
          type !== "JOIN" &&
          status === "COMPLETED_WITH_ERRORS" &&
          entryOf(before, key).status === "IN_PROGRESS",
      );
    }
    return (
      join.status === "FAILED" &&
      !members.some(
        (member) =>
          hasFailed(member) && outline.positions.get(member.reference)?.task["permissive"] === true,
      )
    );
  });
}
