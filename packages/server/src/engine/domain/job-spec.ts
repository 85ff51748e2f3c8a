import type { RetryPolicy } from "./retry.ts";
import type { Labels } from "./wants.ts";

/** Calls with one key, and one task or workflow, become one job or run, which starts `delayMs` after the last, and at most `maxDelayMs` after the first. */
export interface Debounce {
  readonly key: string;
  readonly delayMs: number;
  readonly maxDelayMs?: number | undefined;
}

/**
 * What a caller asks for, after its door has translated names and before it is checked.
 * Absent options come from the task's definition, then from limits.ts. All durations are milliseconds.
 */
export interface JobSpec {
  readonly task: string;
  /** JSON text, or text in `inputContentType`'s own encoding (base64 for bytes). */
  readonly input: string;
  /** Absent: application/json. */
  readonly inputContentType?: string | undefined;
  readonly queue?: string | undefined;
  readonly priority?: number | undefined;
  readonly delayMs?: number | undefined;
  /** Time spent in an outbox, which is taken off the delay. */
  readonly waitedMs?: number | undefined;
  readonly runAt?: Date | undefined;
  readonly maxAttempts?: number | undefined;
  readonly retry?: RetryPolicy | undefined;
  /** What counts when neither the job nor its task says. It is not checked here. */
  readonly fallback?: Pick<JobSpec, "maxAttempts" | "retry"> | undefined;
  readonly attemptTimeoutMs?: number | undefined;
  readonly queueTimeoutMs?: number | undefined;
  readonly deadlineMs?: number | undefined;
  readonly heartbeatTimeoutMs?: number | undefined;
  readonly cancelGraceMs?: number | undefined;
  /** Replaces the server's limit. Only owners set it, no API. */
  readonly resultBytesMax?: number | undefined;
  readonly tags?: readonly string[] | undefined;
  readonly idempotencyKey?: string | undefined;
  readonly uniqueKey?: string | undefined;
  readonly onConflict?: string | undefined;
  readonly debounce?: Debounce | undefined;
  /** Which workers run it. Absent: as the task says. */
  readonly requires?: Labels | undefined;
  readonly prefers?: Labels | undefined;
  /** Slots of its worker that it takes. Absent: as the task says. */
  readonly slots?: number | undefined;
  /** Of W3C Trace Context; ignored when it is none. */
  readonly traceParent?: string | undefined;
}

/** What became of a spec. */
export interface SubmitResult {
  readonly jobId: string;
  readonly isDuplicate: boolean;
  readonly state: string;
  /** Why the job will wait, when no connected worker serves it. Only on the first job of a queue and task. */
  readonly warning?: string | undefined;
}

/** Wraps the submits of callers. It calls `submit` at most once, with as many specs, and returns its results. */
export type AroundSubmit = (
  namespace: string,
  specs: readonly JobSpec[],
  submit: (specs: readonly JobSpec[]) => Promise<readonly SubmitResult[]>,
) => Promise<readonly SubmitResult[]>;
