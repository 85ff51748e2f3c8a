import { visibleText } from "../json/format-json.ts";

/** Conductor's message, which the API keeps verbatim for its clients. */
const CONDUCTOR = /^Task \S+ failed with status: (\w+) and reason: '(.*)'$/s;

/** A run's error message, with Conductor's wording shortened. */
export function failureText(message: string): string {
  const [, status, reason] = CONDUCTOR.exec(message) ?? [];
  if (status === undefined) return visibleText(message);
  const what = status === "TIMED_OUT" ? "A task timed out" : "A task failed";
  return visibleText(reason === "null" ? `${what} without a reason` : `${what}: ${reason}`);
}
