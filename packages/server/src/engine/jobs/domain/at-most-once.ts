/**
 * Jobs with `idempotent: false`. An attempt that may have had its effect is their last, until an operator names the job.
 *
 * No `true` overrides a `false`, which can come from three places. The job keeps its own, and that of its task at the submit, so a
 * rollback does not take it away. The task's definition also covers older jobs. And a worker's declaration counts for the task until
 * the worker is gone, because a worker with other code can replace the definition.
 */
import { LOST_RESULTS } from "@baton/sdk/internal";

import type { JobError } from "./job.ts";

export const IN_DOUBT = "in_doubt";

interface Declared {
  readonly idempotent?: boolean | undefined;
}

export function isAtMostOnce(declared: Declared | null | undefined): boolean {
  return declared?.idempotent === false;
}

/** The error of such a job whose last attempt may have had its effect. */
export function doubtOf(cause: JobError | undefined): JobError {
  const last = cause === undefined ? "" : ` The last error was ${cause.code}: ${cause.message}`;
  const message = `The job may have had its effect, and is not idempotent.${last}`;
  return { ...cause, code: IN_DOUBT, message, isInDoubt: true };
}

/** The code alone does not say so: handlers choose their own codes. */
export function isDoubt(error: JobError | undefined): boolean {
  return error?.code === IN_DOUBT && error.isInDoubt === true;
}

/** Whether a redrive could repeat the effect of a job that has died with this code. */
export function mayHaveWorked(code: string | null | undefined): boolean {
  return code === IN_DOUBT || LOST_RESULTS.has(code ?? "");
}

/** Whether a fatal error says that its attempt had no effect. */
export function isRefusal(fatal: JobError | null | undefined): boolean {
  return fatal?.isInDoubt !== true && !LOST_RESULTS.has(fatal?.code ?? "");
}
