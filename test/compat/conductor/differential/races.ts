/** Fields in which two plays of one scenario on Conductor differ. They are not compared. */
import type { Fields } from "./json.ts";

/** Threads of Conductor poll these, as often as time allows. */
const POLLED = new Set(["JOIN", "WAIT"]);

/** @param task or execution, as Conductor shows it */
export function isRacy(task: Fields, field: string): boolean {
  const type = task["workflowTask"];
  if (typeof type !== "string") return false;
  return POLLED.has(type) && ["pollCount", "callbackAfterSeconds", "updateTime"].includes(field);
}
