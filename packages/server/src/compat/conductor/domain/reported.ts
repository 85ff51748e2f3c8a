/** What a worker says of a task that is not done, as the error of its job's attempt. The output is kept in place of a stack. */
import type { JobError } from "../../../engine/domain/job.ts";

const NO_REASON = "The worker gave no reason.";
const POSTPONED = /^Postponed for (\d+) s\.(?: (.*))?$/s;

export interface Report {
  readonly outputData?: object | null | undefined;
  readonly reasonForIncompletion?: string | null | undefined;
  readonly callbackAfterSeconds?: number | null | undefined;
}

export function reportedError(status: string, report: Report): JobError {
  const { outputData, reasonForIncompletion: reason, callbackAfterSeconds: seconds } = report;
  const postponed = `Postponed for ${Math.ceil(seconds ?? 0)} s.${reason ? ` ${reason}` : ""}`;
  return {
    code: status,
    message: status === "IN_PROGRESS" ? postponed : (reason ?? NO_REASON),
    stack: outputData ? JSON.stringify(outputData) : undefined,
  };
}

export function reportedReason({ code, message }: JobError): string | undefined {
  if (code === "IN_PROGRESS") return POSTPONED.exec(message)?.[2];
  return message === NO_REASON ? undefined : message;
}

export function reportedSeconds({ message }: JobError): number {
  return Number(POSTPONED.exec(message)?.[1] ?? 0);
}
