/** What the start of a run returns. */
import { brand } from "../base/brand.ts";
import { BatonError } from "../base/errors.ts";
import type { ResultOptions } from "../jobs/job-handle.ts";
import type { GetRunOptions, Run, RunLogLine, StepRange } from "./workflow-views.ts";
import type { ReadStream } from "../streams/stream.ts";
import type { RunMessage, SentMessage } from "./run-address.ts";

export type WaitOptions = ResultOptions;

export interface CancelRunOptions {
  readonly reason?: string | undefined;
  /** Also stops compensations and `finally` steps. Steps that are not undone become unresolved. */
  readonly force?: boolean | undefined;
}

/** A started run. */
export interface RunHandle<Output = unknown> {
  readonly id: string;
  /** True when an idempotency, unique or debounce key matched an earlier run. This is then the handle of that run. */
  readonly isDuplicate: boolean;
  /**
   * Waits for the end of the run, and gives its output.
   *
   * @throws RunFailedError the run failed or was cancelled; BatonError deadline_exceeded after `timeoutMs` (the run goes on)
   */
  result(options?: WaitOptions): Promise<Output>;
  /** The run with its steps. @throws BatonError run_not_found */
  get(options?: GetRunOptions): Promise<Run<Output>>;
  /** Yields the run now and after each change. The iteration stops when the run ends, or without an error when the signal aborts. */
  watch(
    options?: StepRange & { readonly signal?: AbortSignal | undefined },
  ): AsyncIterable<Run<Output>>;
  /** Stops the steps, and then runs compensations and `finally` steps. @throws BatonError run_not_found, run_finished */
  cancel(options?: string | CancelRunOptions): Promise<void>;
  /** Log lines of all steps, in the order in which they arrived. @throws BatonError run_not_found */
  logs(): AsyncIterable<RunLogLine>;
  /** The events of one of its streams, as by `client.streams.read`. */
  readonly stream: ReadStream;
  /** See `runs.send`. */
  send(message: RunMessage): Promise<SentMessage>;
  /** See `runs.ask`. */
  ask<Reply = unknown>(message: RunMessage, options?: WaitOptions): Promise<Reply>;
  /** What the run has published under this name. @throws BatonError run_not_found */
  state<Value = unknown>(name: string): Promise<Value | undefined>;
}

/** `result()` of a run that failed or was cancelled. Its code is `run_failed`. */
export class RunFailedError extends BatonError {
  static {
    brand(this, "RunFailedError");
  }

  /** The run as it ended. */
  readonly run: Run;

  constructor(run: Run) {
    const { id, workflow, state, error } = run;
    const reason = error === undefined ? "" : `: ${error.message}`;
    const what = state === "cancelled" ? "was cancelled" : "failed";
    const details = { runId: id, workflow, state };
    super("run_failed", `run ${id} (workflow ${workflow}) ${what}${reason}`, details);
    this.name = "RunFailedError";
    this.run = run;
  }
}
