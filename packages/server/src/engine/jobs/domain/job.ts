/**
 * States and outcomes of jobs, and the one table of transitions. The diagram in docs/job-reference.md is generated from that table. Three
 * tests compare the rest of the server with it:
 * - engine/jobs/store/job-state.test.ts: the constraints of the tables;
 * - test/engine/jobs.ci.test.ts: each change that a random sequence of commands makes;
 * - engine/outcomes/domain/outcome.test.ts: each decision about an attempt.
 */

export const JOB_STATES = [
  "waiting",
  "scheduled",
  "queued",
  "running",
  "succeeded",
  "dead",
  "cancelled",
] as const;
export type JobState = (typeof JOB_STATES)[number];

/** States of jobs that are not over: their rows are in `baton.job`. */
export const LIVE_STATES = [
  "waiting",
  "scheduled",
  "queued",
  "running",
] as const satisfies readonly JobState[];
/** States that a job never leaves by itself: their rows are in `baton.job_finished`. */
export const FINAL_STATES = [
  "succeeded",
  "dead",
  "cancelled",
] as const satisfies readonly JobState[];
export type FinalState = (typeof FINAL_STATES)[number];

/** How an attempt ended. */
export const OUTCOMES = [
  "succeeded",
  "retry",
  "failed",
  "snoozed",
  "cancelled",
  "timed_out",
  "lost",
] as const;
export type Outcome = (typeof OUTCOMES)[number];

/** Which states may follow which. */
export const TRANSITIONS = {
  waiting: ["queued", "scheduled", "dead", "cancelled"],
  scheduled: ["queued", "dead", "cancelled"],
  queued: ["running", "waiting", "scheduled", "dead", "cancelled"],
  running: ["succeeded", "queued", "scheduled", "dead", "cancelled"],
  succeeded: [],
  dead: ["queued"],
  cancelled: [],
} as const satisfies Record<JobState, readonly JobState[]>;

/** Tells whether a state is final. */
export function isFinal(state: JobState): state is FinalState {
  return (FINAL_STATES as readonly JobState[]).includes(state);
}

/** An error as kept with a job or an attempt. */
export interface JobError {
  /** A code of docs/errors.md or the name of the handler's error class. */
  readonly code: string;
  readonly message: string;
  readonly stack?: string | undefined;
  /** The error allows no retry, but the attempt may have had its effect. */
  readonly isInDoubt?: boolean | undefined;
}

/** Whose job it is: a step of a workflow run, or what a schedule fired. Its owner reacts when it ends. */
export type Owner =
  | {
      readonly kind: "run";
      readonly id: string;
      readonly step: number;
      /** The index of the branch, if the step forks. */
      readonly branch: number | undefined;
    }
  | { readonly kind: "schedule"; readonly id: string };

/**
 * The fence: a write about a running job names the job and the attempt, and changes nothing unless that attempt still runs. So a worker
 * that has lost the job cannot overwrite the work of a later attempt.
 */
export interface AttemptRef {
  readonly jobId: string;
  readonly attempt: number;
}

/** A fence as one string, for sets and maps. */
export function fenceOf(jobId: string, attempt: number): string {
  return `${jobId} ${attempt}`;
}

export interface NewLogLine extends Readonly<Record<"jobId" | "level" | "message", string>> {
  readonly attempt: number;
  readonly at: Date;
  /** JSON object as text. */
  readonly fields: string | undefined;
}

/** The jobs that run a durable function have a task that is this prefix and the function's name. */
export const FUNCTION_TASK_PREFIX = "function:";

/** The error of a redriven job, and the reason for the pause of a retried run, while its tick waits. */
export const TICK_AWAITED = {
  code: "tick_awaited",
  message: "It waits for the running tick of its schedule, whose ticks must not overlap.",
} as const;

/** How often a job or run that waits for a tick checks by itself. Normally the schedule wakes it, but a deleted schedule cannot. */
export const TICK_AWAITED_POLL_MS = 30_000;

/** The tag by which the jobs of a failure hook name their dead job. */
export function hookTagOf(deadJobId: string): string {
  return `failure-of:${deadJobId}`;
}
