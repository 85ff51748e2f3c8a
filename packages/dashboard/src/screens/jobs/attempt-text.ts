import type { Job } from "../../gen/api.ts";

/** "2 of 3". A job that was redriven after its end may have had more attempts than its limit says. */
export function attemptText({ attempt, maxAttempts }: Job): string {
  return attempt > maxAttempts ? String(attempt) : `${attempt} of ${maxAttempts}`;
}
