/** How long WAIT tasks wait. */
import { StepProblem } from "../../../workflows/domain/step-problem.ts";
import { memberOf } from "./references.ts";

const DURATION =
  /^\s*(?:(\d+)\s*(?:days?|d))?\s*(?:(\d+)\s*(?:hours?|hrs?|h))?\s*(?:(\d+)\s*(?:minutes?|mins?|m))?\s*(?:(\d+)\s*(?:seconds?|secs?|s))?\s*$/i;

/** Milliseconds of a text such as `1 day 2 hours`; undefined when it is none. */
export function durationMs(text: string): number | undefined {
  const parts = DURATION.exec(text)?.slice(1);
  if (parts === undefined || parts.every((part) => part === undefined)) return undefined;
  const [days = 0, hours = 0, minutes = 0, seconds = 0] = parts.map((part) => Number(part ?? 0));
  return (((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 1_000;
}

/** `2026-01-31 12:00` and `2026-01-31` are in UTC; anything else stays as it is. */
export function instantText(text: string): string {
  const match = /^(\d{4}-\d\d-\d\d)(?: (\d\d:\d\d))?$/.exec(text.trim());
  return match === null ? text : `${match[1]}T${match[2] ?? "00:00"}:00Z`;
}

/** The end of a wait whose `duration` or `until` is known only when the workflow runs. @throws StepProblem */
export function waitEnd(given: unknown, nowMs: number): string {
  const until = memberOf(given, ["until"]);
  if (typeof until === "string") return instantText(until);
  const duration = memberOf(given, ["duration"]);
  const forMs = typeof duration === "string" ? durationMs(duration) : undefined;
  if (forMs !== undefined) return new Date(nowMs + forMs).toISOString();
  const got = JSON.stringify(duration ?? until);
  throw new StepProblem("invalid_duration", `A duration is a text such as 1 h 30 m, got ${got}.`);
}
