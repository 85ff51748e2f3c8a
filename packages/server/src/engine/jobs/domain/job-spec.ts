import type { JOB_OPTIONS, OptionValues } from "@baton/sdk/internal";

import type { RetryPolicy } from "./retry.ts";
import type { Mapping } from "../../deployments/domain/templates.ts";
import type { NextStep } from "./time-fit.ts";

/** Calls with one key, and one task or workflow, become one job or run, which starts `delayMs` after the last, and at most `maxDelayMs` after the first. */
export type Debounce = NonNullable<JobSpec["debounce"]>;

/**
 * What a caller asks for, after its endpoint has translated names and before it is checked.
 * Absent options come from the task's definition, then from the option table. All durations are milliseconds.
 */
export interface JobSpec extends OptionValues<typeof JOB_OPTIONS> {
  readonly task: string;
  /** JSON text, or text in `inputContentType`'s own encoding (base64 for bytes). */
  readonly input: string;
  /** Time spent in an outbox, which is taken off the delay. */
  readonly waitedMs?: number | undefined;
  /**
   * Whether the sender has no earlier job under way. Only a call's first job is asked; see submit/dispatch/require-order.ts.
   * @default true, but false from an outbox
   */
  readonly isInOrder?: boolean | undefined;
  /** Whether the sender's outbox has no earlier job left, so that middleware may change the ordered keys of this one. */
  readonly followsAllJobs?: boolean | undefined;
  /** A job that lacks a field of a limit's key is accepted. Set for events, webhooks, brokers and the compatibility APIs, by no API. */
  readonly mayLackLimitKey?: boolean | undefined;
  readonly retry?: RetryPolicy | undefined;
  /** Options that apply when neither the job nor its task sets them. They are not validated. */
  readonly fallback?: Retries | undefined;
  /** Replaces the server's limit on the size of the result. Only owners set it, no API. */
  readonly resultBytesMax?: number | undefined;
  /** The step that a function runs next, for workers with deadlines. Only functions set it, no API. */
  readonly nextStep?: NextStep | undefined;
  /** How a template made the input, so that it can be made again for other code. Only events, ticks and their runs set it, no API. */
  readonly mapping?: Mapping | undefined;
  /** Of the job of a failure hook. Only the engine sets it, no API. */
  readonly failure?: JobFailure | undefined;
  /** The header `traceparent` of W3C Trace Context. An invalid value is ignored. */
  readonly traceParent?: string | undefined;
  /** See `Started`. */
  readonly startedBy?: string | undefined;
}

/** The dead job that a failure hook is told of, with the code and message of its error. */
export interface JobFailure {
  readonly jobId: string;
  readonly attempt: number;
  readonly runId?: string | undefined;
  readonly code: string;
  readonly message: string;
}

/** What became of a spec. */
export interface SubmitResult {
  readonly jobId: string;
  readonly isDuplicate: boolean;
  readonly state: string;
  /**
   * Why the job will wait, when no connected worker serves it; only on the first job of a queue and task.
   */
  readonly warning?: string | undefined;
}

/** Wraps the submits of callers. It calls `submit` at most once, with as many specs, and returns its results. */
export type AroundSubmit = (
  namespace: string,
  specs: readonly JobSpec[],
  submit: (specs: readonly JobSpec[]) => Promise<readonly SubmitResult[]>,
) => Promise<readonly SubmitResult[]>;

/** How often a job is tried, and how long it waits between attempts. */
export type Retries = Pick<JobSpec, "maxAttempts" | "retry">;
