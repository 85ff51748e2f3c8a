import { visibleText } from "../json/format-json.ts";

/** The sentence of Conductor, which its clients expect letter by letter. */
const CONDUCTOR = /^Task \S+ failed with status: (\w+) and reason: '(.*)'$/s;

/** Why a run has failed, for people. */
export function failureText(message: string): string {
  const [, status, reason] = CONDUCTOR.exec(message) ?? [];
  if (status === undefined) return visibleText(message);
  const what = status === "TIMED_OUT" ? "A task timed out" : "A task failed";
  return visibleText(reason === "null" ? `${what} without a reason` : `${what}: ${reason}`);
}
