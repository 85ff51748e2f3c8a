/** The error of a tool's step whose `prepare` has failed. The tool has not begun, so its call is not in doubt. */
import type { StepFailed } from "../functions/step-failed.ts";
import { RetryAfter } from "../jobs/control-errors.ts";
import { messageOf } from "../worker/job-error.ts";

const CODE = "tool_unavailable";

export function unavailableTool(delayMs: number, cause: unknown): RetryAfter {
  const message = `The tool is not available: ${messageOf(cause)}`;
  return Object.assign(new RetryAfter(delayMs, message, { cause }), { code: CODE });
}

/** Whether a step has failed with {@link unavailableTool}. */
export function isUnavailable({ code, causeCode, message }: RecordedError): boolean {
  if (code !== "RetryAfter") return false;
  return causeCode === undefined ? isUnavailableInReleasedWords(message) : causeCode === CODE;
}

export type RecordedError = Pick<StepFailed, "code" | "message"> &
  Partial<Pick<StepFailed, "causeCode">>;

/** Workers of 0.4 have recorded the error without a code. */
function isUnavailableInReleasedWords(message: string): boolean {
  return message.startsWith("The tool is not available");
}
