/** What every door may do with workflows and their runs. */
import type { WhenFull } from "../domain/when-full.ts";
import type {
  RunLogLine,
  RunOutcome,
  RunSummary,
  RunView,
  StartedRun,
  StepPlace,
  StepWorkView,
  WorkflowDetails,
  WorkflowView,
} from "../domain/workflow/run-view.ts";
import type { JobDefaults } from "../domain/workflow/run-state.ts";
import type { JobError } from "../domain/job.ts";
import type { Page } from "../domain/views.ts";
import type { BadJob } from "../errors.ts";

/** A workflow, or a definition that is used for one run alone. */
export type RunTarget =
  | { readonly workflow: string; readonly version?: number | undefined }
  | { readonly definition: unknown };

export type RunRequest = RunTarget & {
  /** JSON text. */
  readonly input: string;
  readonly correlationId?: string | undefined;
  readonly tags?: readonly string[] | undefined;
  /** A second call with the same key and the same request gives the first run. */
  readonly idempotencyKey?: string | undefined;
  /** At most `count` runs with this key run at the same time. */
  readonly limit?: { readonly key: string; readonly count: number } | undefined;
  /** What happens beyond the limit. Default: `wait`. */
  readonly whenFull?: WhenFull | undefined;
  /** Time until the first steps and the timeout start. Not together with `runAt`. */
  readonly delayMs?: number | undefined;
  readonly runAt?: Date | undefined;
  /** The caller's span, as the header `traceparent` names it. */
  readonly traceParent?: string | undefined;
  readonly jobDefaults?: JobDefaults | undefined;
  /** For a run that follows others: how many, at most RUN_DEPTH_MAX. @default 0 */
  readonly depth?: number | undefined;
};

export interface RunFilter {
  readonly workflow?: string | undefined;
  readonly states?: readonly RunOutcome[] | undefined;
  readonly correlationId?: string | undefined;
  readonly tag?: string | undefined;
  readonly parentId?: string | undefined;
  /** Any of these. */
  readonly runIds?: readonly string[] | undefined;
}

export interface WorkflowOperations {
  /**
   * Keeps a definition as a new version; one that did not change keeps its version.
   *
   * @param options `isNewOnly`: one that any version had changes nothing, for programs that send it each time they start;
   *   `version`: instead of the next one, where another definition is replaced;
   *   `isSameOriginOnly`: throws change_refused unless the replaced one was translated from the same definition
   * @throws AppError invalid_workflow with `details.problems`, resource_exhausted
   */
  workflowPut(
    definition: unknown,
    options?: {
      readonly isNewOnly?: boolean | undefined;
      readonly version?: number | undefined;
      readonly isSameOriginOnly?: boolean | undefined;
    },
  ): Promise<WorkflowView & { readonly isNew: boolean }>;
  /** @throws AppError workflow_not_found */
  workflowGet(name: string, version?: number): Promise<WorkflowDetails>;
  /** By name, the latest versions. */
  workflowList(options: {
    readonly limit?: number | undefined;
    readonly cursor?: string | undefined;
  }): Promise<Page<WorkflowView>>;
  /** All versions, by name and version. @param options name: of one workflow; absent: of all */
  workflowVersionList(options: {
    readonly name?: string | undefined;
    readonly limit?: number | undefined;
    readonly cursor?: string | undefined;
  }): Promise<Page<WorkflowView>>;
  /** Runs of this version go on. @throws AppError workflow_not_found */
  workflowDelete(name: string, version: number): Promise<void>;
  /**
   * Starts a run; answers after the commit.
   *
   * @param requestId a UUID by which `runStartRecover` finds the answer
   * @throws AppError workflow_not_found, invalid_workflow, invalid_input, payload_too_large, idempotency_conflict, run_limit_reached
   */
  runStart(request: RunRequest, requestId?: string): Promise<StartedRun>;
  /**
   * Starts 1 to BULK_RUNS_MAX runs, all or none; answers in their order, after the commit.
   *
   * @param unread runs of the same call that their door could not read; `requests` are the others, in order. With any, none starts
   * @throws AppError what `runStart` throws, for a single bad run; `bulk_rejected` with `details.items: {index, code, message}[]`
   *   for several
   */
  runStartMany(
    requests: readonly RunRequest[],
    unread?: readonly BadJob[],
    requestId?: string,
  ): Promise<readonly StartedRun[]>;
  /** @throws AppError run_not_found */
  runGet(runId: string): Promise<RunView>;
  /** The jobs and child runs of all its steps, up to 20,000, in the order in which they were made. @throws AppError run_not_found */
  runWorkList(runId: string): Promise<readonly StepWorkView[]>;
  /** Where jobs belong that run now, in order; undefined for a run that is over. @param jobs at most 10,000 */
  stepPlaces(
    jobs: readonly { readonly runId: string; readonly step: number }[],
  ): Promise<readonly (StepPlace | undefined)[]>;
  /** Newest first. */
  runList(options: {
    readonly filter?: RunFilter | undefined;
    readonly includePayloads?: boolean | undefined;
    readonly limit?: number | undefined;
    readonly cursor?: string | undefined;
  }): Promise<Page<RunSummary>>;
  /** The run as it is, then after changes, up to its end. @throws AppError run_not_found */
  watchRun(runId: string, signal: AbortSignal): AsyncIterable<RunView>;
  /** Log lines of all steps, in the order in which they arrived. @throws AppError run_not_found */
  runLogList(options: {
    readonly runId: string;
    readonly limit?: number | undefined;
    readonly cursor?: string | undefined;
  }): Promise<Page<RunLogLine>>;
  /**
   * Begins the run anew, whatever its state is.
   *
   * @param input JSON text; absent: its own
   * @param options `isLatest`: with the latest version of its workflow; the run must have ended. `correlationId`: absent, its own
   */
  runRestart(
    runId: string,
    input: string | undefined,
    options?: { readonly isLatest?: boolean; readonly correlationId?: string | undefined },
  ): Promise<void>;
  /** Deletes a finished run and its jobs before their retention is over. @throws AppError run_not_found, change_refused */
  runRemove(runId: string): Promise<void>;
  /** No further step starts. @throws AppError run_not_found, run_finished */
  runPause(runId: string, reason: string | undefined): Promise<void>;
  /** @throws AppError run_not_found, run_finished */
  runResume(runId: string): Promise<void>;
  /**
   * Stops what runs, and then runs the steps for the end. A second call stops these too.
   *
   * @throws AppError run_not_found, run_finished
   */
  runCancel(runId: string, reason: string | undefined): Promise<void>;
  /**
   * Tells a run something that a step waits for, now or later.
   *
   * @param signal `payload` is JSON text; a second signal with the same `id` counts for nothing
   * @throws AppError run_not_found, run_finished
   */
  runSignal(
    runId: string,
    signal: {
      readonly name: string;
      readonly payload: string;
      /** The step that waits for the signal fails with this. */
      readonly error?: JobError | undefined;
      readonly id?: string | undefined;
    },
  ): Promise<void>;
  /** Continues failed and cancelled steps, and resets what depends on them. @throws AppError run_not_found, change_refused */
  runRetry(runId: string): Promise<void>;
  /** Runs a step and all that follow it again. @param input a template in place of the step's own; JSON text */
  runRerun(runId: string, step: string, input: string | undefined): Promise<void>;
  /** Goes on as if a step had succeeded without an output. @throws AppError run_not_found, step_not_found */
  runSkip(runId: string, step: string): Promise<void>;
}
