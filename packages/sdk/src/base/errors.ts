import type { Job, JobError } from "../jobs/views.ts";
import { brand } from "./brand.ts";

/** Codes that only a client makes; docs/sdk.md explains each. */
export type ClientErrorCode =
  | "invalid_input"
  | "connection_failed"
  | "deadline_exceeded"
  | "job_failed"
  | "run_failed";

/** Codes of docs/errors.md that a caller over gRPC can meet. */
export type ServerErrorCode =
  | "invalid_argument"
  | "invalid_input"
  | "input_check_timed_out"
  | "malformed_json"
  | "invalid_cursor"
  | "bulk_rejected"
  | "payload_too_large"
  | "route_not_found"
  | "unauthenticated"
  | "permission_denied"
  | "namespace_not_found"
  | "wrong_home"
  | "home_unknown"
  | "job_not_found"
  | "task_not_found"
  | "queue_not_found"
  | "bulk_change_not_found"
  | "key_not_found"
  | "role_not_found"
  | "secret_not_found"
  | "secret_key_missing"
  | "idempotency_conflict"
  | "unique_conflict"
  | "job_finished"
  | "workflow_not_found"
  | "invalid_workflow"
  | "run_not_found"
  | "run_finished"
  | "run_not_failed"
  | "step_not_found"
  | "job_not_dead"
  | "outbox_pending"
  | "outbox_set_aside"
  | "stale_lease"
  | "connection_replaced"
  | "protocol_violation"
  | "resource_exhausted"
  | "unavailable"
  | "internal";

/** A code; open, because a newer server may know more. */
export type BatonErrorCode = ClientErrorCode | ServerErrorCode | (string & {});

/**
 * The base error class of this package. `code` says what happened and is stable, and `message` is human-readable. `details` has ids,
 * indexes and limits, and `cause` is the underlying error, if any. `details.mayHaveHappened` is true if a call that changes something got
 * no response.
 */
export class BatonError extends Error {
  static {
    brand(this, "BatonError");
  }

  readonly code: BatonErrorCode;
  readonly details: Readonly<Record<string, unknown>>;

  constructor(
    code: BatonErrorCode,
    message: string,
    details: Readonly<Record<string, unknown>> = {},
    options?: ErrorOptions,
  ) {
    super(message, options);
    this.name = "BatonError";
    this.code = code;
    this.details = details;
  }
}

/** `job.result()` of a job that ended dead or cancelled. Its code is `job_failed`. */
export class JobFailedError extends BatonError {
  static {
    brand(this, "JobFailedError");
  }

  /** The job as it ended; without `attempts`. */
  readonly job: Job;
  /** The error of the last attempt; absent when the job was cancelled before one failed. */
  readonly error: JobError | undefined;

  constructor(job: Job) {
    super("job_failed", failureMessage(job), { jobId: job.id, task: job.task, state: job.state });
    this.name = "JobFailedError";
    this.job = job;
    this.error = job.error;
  }
}

function failureMessage(job: Job): string {
  const subject = `job ${job.id} (task ${job.task})`;
  if (job.state === "cancelled") {
    return `${subject} was cancelled${job.cancelReason === undefined ? "" : `: ${job.cancelReason}`}`;
  }
  const attempts = job.attempt === 1 ? "1 attempt" : `${job.attempt} attempts`;
  const error = job.error === undefined ? "" : `: ${job.error.code}: ${job.error.message}`;
  return `${subject} is ${job.state} after ${attempts}${error}`;
}

/** Whether any item of a refused bulk has this error code. @param items `details.items` of the bulk's error */
function hasItemCode(items: unknown, code: string): boolean {
  return (
    Array.isArray(items) &&
    items.some(
      (item: unknown) =>
        typeof item === "object" && item !== null && "code" in item && item.code === code,
    )
  );
}

/** @throws BatonError invalid_argument */
export function refuse(message: string): never {
  throw new BatonError("invalid_argument", message);
}

/** Whether a call failed because its task or workflow is not defined. A missing namespace counts too: its first definition creates it. */
export function lacksDefinition(error: unknown, kind: "task" | "workflow"): boolean {
  if (!(error instanceof BatonError)) return false;
  const code = `${kind}_not_found` as const;
  if (error.code === "bulk_rejected") return hasItemCode(error.details["items"], code);
  return error.code === code || error.code === "namespace_not_found";
}
