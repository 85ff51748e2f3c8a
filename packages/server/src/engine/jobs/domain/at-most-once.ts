/**
 * Jobs with `idempotent: false`. An attempt that may have had its effect is their last, until an operator redrives the job by its id.
 *
 * The declaration can come from three sources, and no `true` overrides a `false` from any of them:
 * - The job's row, which has the job's own option and that of its task at the submit. So a rollback of the code does not remove it.
 * - The task's definition, which also covers jobs that were submitted earlier. The current one counts, and so does the one with which the
 *   attempt began (attempt-options.ts).
 * - A connected worker's declaration, because a worker with other code can replace the task's definition.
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

/** Whether an error came from {@link doubtOf}. The code alone does not prove it, because a handler can throw an error with any code. */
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
