/** What the run of a durable function keeps in its state. Finished steps are only in its history. */
import type { RecordHead } from "./history.ts";

/** The step that shows the job of the function itself. No step of a function can have this name. */
export const FUNCTION_NAME = "(function)";

/** The numbers of steps by which jobs, timers and child runs name their place. See `packStep`. */
export const FUNCTION_STEP = 0;
/** It is past the program's `finallyFrom`, so child runs that start here survive the cancellation of their ancestors. */
export const CLEAN_UP_STEP = 1;

/** Calls, sleeps, signals and approvals that one run waits for at a time. Each decision writes them. */
export const WAITS_MAX = 1_000;

export interface FunctionState {
  /** Grows when records are discarded, so that workers do not continue from a cached history. */
  epoch: number;
  /** The job that runs the function, while there is one. */
  job?: Activation | undefined;
  /** Of the latest such job. */
  jobId?: string | undefined;
  /** The function must run if the server has added records since the revision at which it was suspended. */
  newsRevision: number;
  seenRevision: number;
  /** By their place, see `packStep`. */
  waits: Record<number, Wait>;
  /** Child runs that a repair continues when the function calls them again, as pairs of step name and run id. */
  continued?: (readonly [name: string, runId: string])[] | undefined;
}

export interface Activation {
  readonly id: string;
  readonly step: number;
  /** Of the run, when the job was inserted. */
  readonly revision: number;
  /** The history was empty then. */
  readonly isFirst: boolean;
  /** The run has cancelled the job, and disregards its outcome. */
  isStopping?: boolean;
}

export interface Wait extends Pick<
  RecordHead,
  "name" | "kind" | "target" | "attempts" | "dueMs" | "approvers" | "title" | "details"
> {
  readonly sinceMs: number;
  /** Its job or child run. */
  workId?: string | undefined;
}

export function waitsOf(state: FunctionState | undefined): (readonly [step: number, wait: Wait])[] {
  return Object.entries(state?.waits ?? {}).map(([step, wait]) => [Number(step), wait]);
}

/** The approval of this name, if it waits. */
export function waitingApproval(
  state: FunctionState | undefined,
  name: string,
): readonly [step: number, wait: Wait] | undefined {
  return waitsOf(state).find(([, wait]) => wait.kind === "approval" && wait.name === name);
}
