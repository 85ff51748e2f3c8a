/** What a client can do with runs. */
import type { RunOptions } from "../gen/options.ts";
import type { OutboxResultHandle } from "../outbox/result-handle.ts";
import type { InTransaction, OutboxHandle } from "../outbox/transaction.ts";
import type { RunFilter } from "./run-filter.ts";
import type { CancelRunOptions, RunHandle, WaitOptions } from "./run-handle.ts";
import type { RunTriage } from "./run-triage.ts";
import type { RetryOptions } from "./step-decisions.ts";
import type { Workflow } from "./workflow-builder.ts";
import type { WorkflowDefinition } from "./workflow-definition.ts";
import type { GetRunOptions, Run, RunLogLine, RunSummary, StepRange } from "./workflow-views.ts";
import type { RunMessages } from "./run-messages.ts";

export interface StartRunOptions extends RunOptions {
  /** Calls with a transaction use other overloads, which return an outbox handle instead of a run handle. */
  readonly tx?: never;
}

/** Something that a step waits for. */
export interface RunSignal {
  readonly name: string;
  /** The output of the step. @default null */
  readonly payload?: unknown;
  /** Deduplicates the signal: a second signal with the same id is ignored, so you can safely resend after a lost response. */
  readonly id?: string | undefined;
}

export interface ApprovalDecision {
  /** @default true */
  readonly isApproved?: boolean | undefined;
  readonly comment?: string | undefined;
  /** The `execution` of the approval that you saw. The decision is refused if the step has requested approval again since. */
  readonly execution?: number | undefined;
}

/** The options for all runs of a call, or a function that returns the options for each run. */
export type StartRunsOptions<Input> =
  | StartRunOptions
  | ((input: Input, index: number) => StartRunOptions);

export interface Runs extends RunTriage, RunMessages {
  /** Returns a handle for the run with this id, without calling the server. */
  handle<Output = unknown>(id: string): RunHandle<Output>;
  /**
   * Starts a run of the latest version of a workflow, or of a definition for this run alone. Resolves after the server has
   * committed it.
   *
   * If you pass the result of `workflow()`, the input is typed and validated. If the server does not know that workflow yet, the client
   * registers it.
   *
   * @throws BatonError workflow_not_found, invalid_workflow, invalid_input, input_check_timed_out, payload_too_large,
   *   idempotency_conflict, unique_conflict, run_limit_reached
   */
  start<Input, Output>(
    workflow: Workflow<Input, Output>,
    input: NoInfer<Input>,
    options?: StartRunOptions,
  ): Promise<RunHandle<Output>>;
  start<Output = unknown>(
    workflow: string | { readonly definition: WorkflowDefinition },
    input?: unknown,
    options?: StartRunOptions,
  ): Promise<RunHandle<Output>>;
  /**
   * Writes the start of a run to the outbox in your transaction, without calling the server. It starts after the commit.
   *
   * @throws BatonError invalid_input, invalid_argument; the errors of your driver
   */
  start<Input, Output>(
    workflow: Workflow<Input, Output> | string,
    input: NoInfer<Input>,
    options: Omit<StartRunOptions, "tx"> & InTransaction,
  ): Promise<OutboxResultHandle<Output>>;
  /** Repeated, because `ReturnType` and `Parameters` see only the last overload. */
  start<Output = unknown>(
    workflow: string | { readonly definition: WorkflowDefinition },
    input?: unknown,
    options?: StartRunOptions,
  ): Promise<RunHandle<Output>>;
  /**
   * Starts up to 1,000 runs of a workflow in one call, all or none. Options are the same for all, or made for each by a
   * function.
   *
   * @returns their handles, in order
   * @throws BatonError bulk_rejected with `details.items: {index, code, message}[]`; else as {@link start}
   */
  startMany<Input, Output>(
    workflow: Workflow<Input, Output>,
    inputs: readonly NoInfer<Input>[],
    options?: StartRunsOptions<NoInfer<Input>>,
  ): Promise<readonly RunHandle<Output>[]>;
  startMany<Output = unknown, Input = unknown>(
    workflow: string | { readonly definition: WorkflowDefinition },
    inputs: readonly Input[],
    options?: StartRunsOptions<Input>,
  ): Promise<readonly RunHandle<Output>[]>;
  /** Writes the starts to the outbox in your transaction. After the commit, each run starts independently of the others. */
  startMany<Input, Output>(
    workflow: Workflow<Input, Output> | string,
    inputs: readonly NoInfer<Input>[],
    options: Omit<StartRunOptions, "tx"> & InTransaction,
  ): Promise<readonly OutboxResultHandle<Output>[]>;
  /** Repeated, because `ReturnType` and `Parameters` see only the last overload. */
  startMany<Output = unknown, Input = unknown>(
    workflow: string | { readonly definition: WorkflowDefinition },
    inputs: readonly Input[],
    options?: StartRunsOptions<Input>,
  ): Promise<readonly RunHandle<Output>[]>;
  /** One run with its steps. A number, as from `ids.map(runs.get)`, is ignored. @throws BatonError run_not_found */
  get<Output = unknown>(id: string, options?: GetRunOptions | number): Promise<Run<Output>>;
  /** Lists the matching runs, newest first, up to `limit`. */
  list(
    filter?: RunFilter,
    options?: { readonly limit?: number | undefined },
  ): AsyncIterable<RunSummary>;
  /**
   * Yields the run now and after each change. The iteration stops when the run ends, or without an error when the signal aborts.
   * @throws BatonError run_not_found
   */
  watch<Output = unknown>(
    id: string,
    options?: {
      readonly signal?: AbortSignal | undefined;
      readonly stepLimit?: StepRange["stepLimit"];
      readonly stepOffset?: StepRange["stepOffset"];
    },
  ): AsyncIterable<Run<Output>>;
  /** Log lines of all steps, in the order in which they arrived. @throws BatonError run_not_found */
  logs(id: string): AsyncIterable<RunLogLine>;
  /**
   * Waits until the run has ended, and returns it, even if it failed or was cancelled.
   *
   * @throws BatonError run_not_found, deadline_exceeded after `timeoutMs` (the run goes on); the signal's reason when it aborts
   */
  wait<Output = unknown>(id: string, options?: WaitOptions): Promise<Run<Output>>;
  /** Starts no further steps; running ones go on. @throws BatonError run_not_found, run_finished */
  pause(id: string, reason?: string): Promise<void>;
  /** @throws BatonError run_not_found, run_finished */
  resume(id: string): Promise<void>;
  /** Deletes a finished run with its children and their jobs. @throws BatonError run_not_found, change_refused */
  delete(id: string): Promise<void>;
  /**
   * Stops the steps, and then runs compensations and `finally` steps. A second cancel does not interrupt that cleanup.
   *
   * @throws BatonError run_not_found, run_finished
   */
  cancel(id: string, reason?: string): Promise<void>;
  /** The same, optionally with force. */
  cancel(id: string, options?: string | CancelRunOptions): Promise<void>;
  /** Sends a signal to a run. A step may already wait for it, or read it later. @throws BatonError run_not_found, run_finished */
  signal(id: string, signal: RunSignal): Promise<void>;
  /** Writes a signal to the outbox in your transaction. It is sent after the commit. */
  signal(id: string, signal: RunSignal, options: InTransaction): Promise<OutboxHandle>;
  signal(id: string, signal: RunSignal & InTransaction): Promise<OutboxHandle>;
  /** Repeated, because `ReturnType` and `Parameters` see only the last overload. */
  signal(id: string, signal: RunSignal): Promise<void>;
  /**
   * Approves or rejects an approval step. A rejected step fails.
   *
   * @throws BatonError run_not_found, run_finished, change_refused when the step does not wait for a decision
   */
  approve(id: string, step: string, decision?: ApprovalDecision): Promise<void>;
  /**
   * Restarts a run from its beginning, in any state. All steps run again, so each earlier effect that may still exist needs a decision.
   *
   * @param input replaces the run's input
   * @throws BatonError run_not_found; change_refused if steps need decisions
   */
  restart(id: string, input?: unknown, options?: RetryOptions): Promise<void>;
  /**
   * Runs failed and cancelled steps again, and the steps that follow them. It may need `{ decisions }`. A succeeded run stays as it is.
   * @throws BatonError run_not_found; change_refused if steps need decisions
   */
  retry(id: string): Promise<void>;
  retry(id: string, options: RetryOptions): Promise<void>;
  /**
   * Runs a step and all that follow it again.
   *
   * @param input replaces the step's input
   * @throws BatonError run_not_found, step_not_found
   */
  rerun(id: string, step: string, input?: unknown, options?: RetryOptions): Promise<void>;
  /** Goes on as if a step had succeeded without an output. @throws BatonError run_not_found, step_not_found */
  skip(id: string, step: string, options?: RetryOptions): Promise<void>;
  /** A link that decides the step once, within 30 days. Approvers must also sign in. @throws BatonError run_not_found, step_not_found */
  approvalLink(id: string, step: string): Promise<string>;
}
