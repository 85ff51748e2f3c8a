/**
 * How the updates of Conductor's workers are stored in the attempts of jobs. Only a success has a result, so a failed or postponed
 * (IN_PROGRESS) task is stored as an error: the status is its `code`, the reason its `message`, and the output its `stack`.
 */
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type { JobProgress } from "../../../workflows/interpreters/domain/interpreter.ts";
import { asObject, parseJson } from "./system-output.ts";

const NO_REASON = "The worker gave no reason.";
/** This sentence is a stored format: the attempts of running executions hold it. Never reword it. */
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

/** What the worker has given with the last postponement of a job. */
export function outputSoFar(job: JobProgress | undefined): object | undefined {
  return job?.snoozed?.code === "IN_PROGRESS" ? asObject(parseJson(job.snoozed.stack)) : undefined;
}

export function reportedSeconds({ message }: JobError): number {
  return Number(POSTPONED.exec(message)?.[1] ?? 0);
}

/** The names of workers that stand for clients: one that polls without a name, and one that updates a task without polling. */
const UNNAMED = "polls for ";
const UPDATING = "updates by ";

export function unnamedWorker(task: string): string {
  return `${UNNAMED}${task}`;
}

export function updatingWorker(workerId: string | null | undefined): string {
  return `${UPDATING}${workerId ?? ""}`;
}

export interface Polls {
  readonly count: number;
  /** Of the first one; 0 without. */
  readonly firstMs: number;
  readonly workerId: string | undefined;
}

export function pollsOf({ leases = [] }: Partial<JobProgress> = {}): Polls {
  const polls = leases.filter(({ worker }) => worker?.startsWith(UPDATING) !== true);
  const names = leases.map(({ worker }) =>
    worker?.startsWith(UNNAMED) === false ? worker.replace(UPDATING, "") : "",
  );
  return {
    count: polls.length,
    firstMs: polls[0]?.atMs ?? 0,
    workerId: names.findLast(Boolean),
  };
}
