/** Workflows and runs as callers see them. */
import type { JobError } from "../job.ts";
import type { Decision } from "./decision.ts";
import type { WorkflowDefinition } from "./definition.ts";
import type { Approvers } from "./program.ts";
import type { JobDefaults, StepState } from "./run-state.ts";

export const RUN_STATES = ["running", "succeeded", "failed", "cancelled"] as const;
export type RunOutcome = (typeof RUN_STATES)[number];

export interface WorkflowView {
  readonly name: string;
  readonly version: number;
  readonly createdAt: Date;
  readonly definition: WorkflowDefinition;
}

export interface WorkflowDetails extends WorkflowView {
  /** As in a run that has not begun: with the steps that each one waits for because it refers to them. */
  readonly steps: readonly StepView[];
}

export interface StartedRun {
  readonly runId: string;
  /** An idempotency key led to an earlier run. */
  readonly isDuplicate: boolean;
}

export interface RunSummary {
  readonly id: string;
  readonly workflow: string;
  /** Absent: the graph was sent with the run. */
  readonly workflowVersion: number | undefined;
  readonly state: RunOutcome;
  readonly startedAt: Date;
  readonly finishedAt: Date | undefined;
  readonly error: JobError | undefined;
  readonly parentId: string | undefined;
  readonly correlationId: string | undefined;
  readonly tags: readonly string[];
  readonly limitKey: string | undefined;
  /** It waits for other runs with its limit key to end. */
  readonly isWaiting: boolean;
  /** Grows with each restart, from 1 on. */
  readonly generation: number;
  /** JSON text. Absent where payloads were not asked for. */
  readonly input?: string | undefined;
  /** JSON text; of a run that succeeded. */
  readonly output?: string | undefined;
  readonly jobDefaults?: JobDefaults | undefined;
  readonly pause:
    | { readonly at: Date; readonly by: string; readonly reason: string | undefined }
    | undefined;
}

/** What a step does, for people. */
export const STEP_KINDS = [
  "job",
  "run",
  "each",
  "group",
  "switch",
  "loop",
  "wait",
  "approval",
  "set",
  "end",
  "pass",
] as const;
export type StepKind = (typeof STEP_KINDS)[number];

export interface BranchFailure {
  /** The place of its item in the list. */
  readonly branch: number;
  /** Its job or its run. */
  readonly jobId: string | undefined;
  readonly childId: string | undefined;
}

export interface StepView {
  readonly name: string;
  readonly kind: StepKind;
  /** Steps that it needs, by name. */
  readonly needs: readonly string[];
  /** The step that it is in. */
  readonly block: string | undefined;
  readonly case: string | undefined;
  readonly isFinally: boolean;
  /** Of a compensation: the step that it undoes. */
  readonly compensates?: string | undefined;
  readonly state: StepState;
  readonly startedAt: Date | undefined;
  readonly finishedAt: Date | undefined;
  /** Of a step that runs a task. */
  readonly task: string | undefined;
  /** Its latest job. */
  readonly jobId: string | undefined;
  /** The latest attempt of that job; 0 before the first. */
  readonly attempt: number | undefined;
  /** When that attempt began: before it, the job waited. */
  readonly jobStartedAt: Date | undefined;
  /** The signal that it waits for. */
  readonly signal: string | undefined;
  /** When a wait is over by itself. */
  readonly dueAt: Date | undefined;
  /** Its latest child run. */
  readonly childId: string | undefined;
  readonly error: JobError | undefined;
  /** What the signal brought that it waited for. */
  readonly output: unknown;
  /** Of a loop. */
  readonly iteration: number | undefined;
  /** Of an approval that names who may decide. */
  readonly approvers?: Approvers | undefined;
  /** Of an approval whose latest request was decided. */
  readonly decision?: (Decision & { readonly at: Date }) | undefined;
  /** Of a step that runs for each item of a list. */
  readonly branches:
    | {
        readonly count: number;
        readonly running: number;
        readonly failed: number;
        readonly started: number;
        /** The first of those that failed. */
        readonly failures: readonly BranchFailure[];
      }
    | undefined;
}

/** A job of a run's step, or a run that it started. */
export interface StepWorkView {
  readonly id: string;
  readonly step: string;
  /** Of a step that runs for each item of a list. */
  readonly branch: number | undefined;
}

/** Where the job of a step belongs. */
export interface StepPlace {
  readonly runId: string;
  readonly workflow: string;
  readonly workflowVersion: number | undefined;
  readonly correlationId: string | undefined;
  readonly step: string;
  /** Of the loop that the step is in. */
  readonly iteration: number | undefined;
  /** What the run's definition was translated from, if a compatibility door did that. */
  readonly origin?: unknown;
}

export interface RunLogLine {
  /** The name of the step. */
  readonly step: string;
  readonly branch: number | undefined;
  readonly jobId: string;
  readonly attempt: number;
  readonly at: Date;
  readonly level: string;
  readonly message: string;
  /** JSON text. */
  readonly fields: string | undefined;
}

export interface RunView extends RunSummary {
  /** JSON text. */
  readonly input: string;
  /** JSON text; of a run that succeeded. */
  readonly output: string | undefined;
  readonly variables: Readonly<Record<string, unknown>>;
  /** Of a delayed run that has not started. */
  readonly startsAt?: Date | undefined;
  /** What the run's definition was translated from, if a compatibility door did that. */
  readonly origin?: unknown;
  /** In the order of the definition. */
  readonly steps: readonly StepView[];
}
