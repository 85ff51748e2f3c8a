/** The types of workflows and runs as callers see them. Most derive from the schemas in run-schemas.ts. */
import type { View } from "../../../base/schema.ts";
import type { WorkflowDefinition } from "../../definitions/domain/definition.ts";
import type { Approvers } from "../../definitions/domain/program.ts";
import type {
  RetryPlan,
  Run,
  RunEntry,
  RunLogEntry,
  RunStep,
  STEP_KINDS,
  Workflow,
} from "./run-schemas.ts";
import type { ApprovalRequest, JobDefaults } from "./run-state.ts";
import type { RUN_STATES } from "./shown-states.ts";

export type RunOutcome = (typeof RUN_STATES)[number];

export interface WorkflowView extends View<typeof Workflow> {
  readonly definition: WorkflowDefinition;
}

export interface WorkflowDetails extends WorkflowView {
  /** As in a run that has not begun: with the steps that each one waits for because it refers to them. */
  readonly steps: readonly StepView[];
}

export interface StartedRun {
  readonly runId: string;
  /**
   * The start made no run, and `runId` is that of an earlier one: the run with the same idempotency key, the unfinished run that has the
   * unique key, or the waiting run with the same debounce key. Only in the last case does that run get the new input.
   */
  readonly isDuplicate: boolean;
}

export interface RunSummary extends View<typeof RunEntry> {
  /** JSON text. Absent where payloads were not asked for. */
  readonly input?: string | undefined;
  /** JSON text; of a run that succeeded. */
  readonly output?: string | undefined;
  readonly jobDefaults?: JobDefaults | undefined;
}

export type StepKind = (typeof STEP_KINDS)[number];

export type StepView = View<typeof RunStep>;
export type BranchFailure = NonNullable<StepView["branches"]>["failures"][number];

/** A job of a run's step, or a run that it started. */
export interface StepWorkView {
  readonly id: string;
  readonly step: string;
  /** Of a step that runs for each item of a list. */
  readonly branch: number | undefined;
}

/** Where the job of a step belongs. Only polling workers get it. */
export interface StepContext {
  readonly runId: string;
  readonly workflow: string;
  readonly workflowVersion: number | undefined;
  readonly correlationId: string | undefined;
  readonly step: string;
  /** Of the loop that the step is in. */
  readonly iteration: number | undefined;
  /** What the run's definition was translated from, if a compatibility adapter did that. */
  readonly origin?: unknown;
}

export type RunLogLine = View<typeof RunLogEntry>;

export interface RunView extends RunSummary, View<typeof Run> {
  /** JSON text. */
  readonly input: string;
  /** JSON text; of a run that succeeded. */
  readonly output: string | undefined;
  /** The definition that the run's was translated from, if a compatibility adapter did that. */
  readonly origin?: unknown;
  /**
   * Set if a parent run supplied the definition: `origin` without its values. Such a definition can contain parts of inputs and outputs,
   * so callers without `payloads:read` get this instead.
   */
  readonly outline?: unknown;
}

/** The steps that a view of a run has. */
export interface StepRange {
  /** @default all */
  readonly stepLimit?: number | undefined;
  /** Steps to skip. A negative number counts from the end. */
  readonly stepOffset?: number | undefined;
}

export type RetryPlanView = View<typeof RetryPlan>;

/** What an approval link asks. */
export interface ApprovalView extends ApprovalRequest {
  readonly namespace: string;
  readonly runId: string;
  readonly workflow: string;
  readonly step: string;
  /** Who may decide. Absent: anyone who has the link. */
  readonly approvers: Approvers | undefined;
  /** False when it was decided, or does not wait yet. */
  readonly isWaiting: boolean;
}
