/** Workflows and runs as the client gives them. */
import type { View } from "../base/view.ts";
import type * as wire from "../wire.ts";
import type { Attempt, JobError, LogLine } from "../jobs/views.ts";
import type { WorkflowDefinition } from "./workflow-definition.ts";

/** One version of a workflow. */
export interface WorkflowView {
  readonly name: string;
  readonly version: number;
  readonly createdAt: Date;
  readonly definition: WorkflowDefinition;
}

export type RunState = "running" | "succeeded" | "failed" | "cancelled";

/**
 * What a run in the state `running` does.
 *
 * - `active`: the run or one of its descendants has a job that is due.
 * - `waiting`: the run waits for a time, a signal, an approval or its limit.
 * - `paused`: a caller has paused the run or its workflow, the deployed code does not fit, or a repair has a question about a step.
 * - `stopping`: its end is decided, and it stops its steps or cleans up.
 */
export type RunActivity = "active" | "waiting" | "paused" | "stopping";

export interface RunSummary {
  readonly id: string;
  readonly workflow: string;
  /** Absent: the definition was sent with the run. */
  readonly workflowVersion: number | undefined;
  readonly state: RunState;
  /** Absent once the run has ended. */
  readonly activity: RunActivity | undefined;
  readonly startedAt: Date;
  readonly finishedAt: Date | undefined;
  readonly error: JobError | undefined;
  /** The run whose step waits for this one. */
  readonly parentId: string | undefined;
  readonly correlationId: string | undefined;
  readonly tags: readonly string[];
  /** The key of the concurrency limit that the run counts against. */
  readonly limitKey: string | undefined;
  /** It waits for a run with the same key to end. */
  readonly isWaiting: boolean;
  /** Counts from 1: a restart or `continueAsNew` begins the next one. */
  readonly generation: number;
  /** How many steps are unresolved. */
  readonly unresolvedCount: number;
  /** The code version that it is pinned to. Lists have it only for unfinished runs. */
  readonly pinnedVersion?: string | undefined;
  /** Absent: it is not paused. */
  readonly pause:
    | { readonly at: Date; readonly by: string; readonly reason: string | undefined }
    | undefined;
}

export interface Run<Output = unknown> extends RunSummary {
  /** When the first steps of a delayed run start; unset from then on. */
  readonly startsAt: Date | undefined;
  readonly input: unknown;
  /** Set if the run has succeeded. */
  readonly output: Output | undefined;
  readonly variables: Readonly<Record<string, unknown>>;
  /** In the order of the definition. */
  readonly steps: readonly RunStep[];
  /** The number of all steps, including those outside the requested range. */
  readonly stepCount: number;
  /** The first 1,000 steps whose effects may remain. A run in any state can have some. */
  readonly unresolved: readonly UnresolvedStep[];
  readonly warnings: readonly string[];
  /** The key by which messages can address it. */
  readonly uniqueKey?: string | undefined;
  /** Its unread messages, if it has any. */
  readonly unreadCount?: number | undefined;
  /** For a durable function: the code versions that have added to its history, oldest first. */
  readonly codeVersions: readonly string[];
  /** For a durable function: the oldest of its earlier generations that can still be read. */
  readonly oldestGeneration?: number | undefined;
  /** Set only if this view shows an earlier generation: the number of the run's current generation. */
  readonly currentGeneration?: number | undefined;
}

/** A step that has a compensation and has begun, but was not undone and is not part of a succeeded run. */
export interface UnresolvedStep extends View<wire.UnresolvedStep> {}

/** The steps that a view of a run has. */
export interface StepRange {
  /** @default all */
  readonly stepLimit?: number | undefined;
  /** Steps to skip. A negative number counts from the end. */
  readonly stepOffset?: number | undefined;
}

/** The generation and the steps that a view of a run has. */
export interface GetRunOptions extends StepRange {
  /** An earlier generation of a durable function. @default the current one */
  readonly generation?: number | undefined;
}

/** A log line of a job of a run. */
export interface RunLogLine extends LogLine {
  readonly step: string;
  /** The branch that wrote the line, if the step runs for each item of a list. */
  readonly branch: number | undefined;
  readonly jobId: string;
}

/**
 * - `ignored`: failed, and optional.
 * - `skipped`: its condition was false, or its case was not chosen.
 * - `blocked`: did not run because a step before it failed.
 */
export type StepState =
  | "pending"
  | "running"
  | "succeeded"
  | "failed"
  | "ignored"
  | "skipped"
  | "blocked"
  | "cancelled";

export interface RunStep extends Omit<
  View<wire.RunStep, "block" | "case" | "compensates" | "task" | "jobId" | "childId">,
  "progress" | "error"
> {
  readonly state: StepState;
  /** What the latest attempt has last given to `step.progress`. */
  readonly progress?: unknown;
  readonly error: JobError | undefined;
}

export interface StepDetails<Output = unknown> extends Pick<RunStep, "name" | "state" | "error"> {
  /** The latest 100 attempts of the step's code or of its latest job, oldest first. */
  readonly attempts: readonly Attempt[];
  /** Absent if the step has no output, or the caller lacks `payloads:read`. */
  readonly output: Output | undefined;
}

/** How the code of a durable function fits a run that has not ended. */
export interface FunctionCheck {
  readonly runId: string;
  /** Why a worker with this code would pause the run. Absent: it would go on. */
  readonly mismatch: string | undefined;
  /** Steps without a record that it would start next. */
  readonly newSteps: readonly string[];
  /** Recorded steps that the code has not reached by then. */
  readonly unusedSteps: readonly string[];
  /** Changes with which the run would go on, and which may not be intended. Absent: none. */
  readonly warnings?: readonly string[];
}
