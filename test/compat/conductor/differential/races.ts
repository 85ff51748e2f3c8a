/** Fields in which two plays of one scenario on Conductor differ. They are not compared. */
import type { Fields } from "./json.ts";

/** Threads of Conductor poll these, as often as time allows. */
const POLLED = new Set(["JOIN", "WAIT"]);

/** @param task or execution, as Conductor shows it */
export function isRacy(task: Fields, field: string): boolean {
  const type = task["workflowTask"];
  if (typeof type !== "string") return false;
  // Either the decision cancels it, or a thread that polls it and then gives a reason.
  if (POLLED.has(type) && task["status"] === "CANCELED" && field === "reasonForIncompletion")
    return true;
  return POLLED.has(type) && ["pollCount", "callbackAfterSeconds", "updateTime"].includes(field);
}
