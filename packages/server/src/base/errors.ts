import { status as Rpc } from "@grpc/grpc-js";

import type { SpecProblem } from "./names.ts";

/**
 * Every error that a caller can meet. docs/errors.md has one heading for each and a test keeps both equal.
 * `isRetryable`: the same call may succeed later without a change.
 */
export const ERRORS = {
  invalid_argument: { http: 400, rpc: Rpc.INVALID_ARGUMENT, isRetryable: false },
  invalid_workflow: { http: 400, rpc: Rpc.INVALID_ARGUMENT, isRetryable: false },
  invalid_input: { http: 400, rpc: Rpc.INVALID_ARGUMENT, isRetryable: false },
  input_check_timed_out: { http: 400, rpc: Rpc.INVALID_ARGUMENT, isRetryable: false },
  malformed_json: { http: 400, rpc: Rpc.INVALID_ARGUMENT, isRetryable: false },
  invalid_cursor: { http: 400, rpc: Rpc.INVALID_ARGUMENT, isRetryable: false },
  sequence_expired: { http: 410, rpc: Rpc.OUT_OF_RANGE, isRetryable: false },
  bulk_rejected: { http: 400, rpc: Rpc.INVALID_ARGUMENT, isRetryable: false },
  payload_too_large: { http: 413, rpc: Rpc.INVALID_ARGUMENT, isRetryable: false },
  unsupported_media_type: { http: 415, rpc: Rpc.INVALID_ARGUMENT, isRetryable: false },
  malformed_request: { http: 400, rpc: Rpc.INVALID_ARGUMENT, isRetryable: false },
  headers_too_large: { http: 431, rpc: Rpc.INVALID_ARGUMENT, isRetryable: false },
  host_not_allowed: { http: 403, rpc: Rpc.PERMISSION_DENIED, isRetryable: false },
  origin_not_allowed: { http: 403, rpc: Rpc.PERMISSION_DENIED, isRetryable: false },
  request_timeout: { http: 408, rpc: Rpc.DEADLINE_EXCEEDED, isRetryable: true },
  method_not_allowed: { http: 405, rpc: Rpc.UNIMPLEMENTED, isRetryable: false },
  route_not_found: { http: 404, rpc: Rpc.UNIMPLEMENTED, isRetryable: false },
  unauthenticated: { http: 401, rpc: Rpc.UNAUTHENTICATED, isRetryable: false },
  signature_invalid: { http: 401, rpc: Rpc.UNAUTHENTICATED, isRetryable: false },
  permission_denied: { http: 403, rpc: Rpc.PERMISSION_DENIED, isRetryable: false },
  namespace_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  wrong_home: { http: 421, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  home_unknown: { http: 503, rpc: Rpc.UNAVAILABLE, isRetryable: true },
  job_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  schedule_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  calendar_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  channel_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  webhook_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  app_event_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  subscription_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  task_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  workflow_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  run_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  step_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  limit_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  bulk_change_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  worker_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  server_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  no_other_server: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  clock_wrong: { http: 500, rpc: Rpc.INTERNAL, isRetryable: false },
  server_name_in_use: { http: 500, rpc: Rpc.INTERNAL, isRetryable: false },
  queue_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  key_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  role_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  value_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  value_unreadable: { http: 500, rpc: Rpc.DATA_LOSS, isRetryable: false },
  opaque_value: { http: 400, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  secret_not_found: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  secret_key_missing: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  idempotency_conflict: { http: 409, rpc: Rpc.ALREADY_EXISTS, isRetryable: false },
  request_id_used: { http: 409, rpc: Rpc.ALREADY_EXISTS, isRetryable: false },
  already_done: { http: 409, rpc: Rpc.ALREADY_EXISTS, isRetryable: false },
  outcome_unknown: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  unique_conflict: { http: 409, rpc: Rpc.ALREADY_EXISTS, isRetryable: false },
  not_paused: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  job_finished: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  job_not_dead: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  outbox_pending: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  outbox_set_aside: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  approval_link_invalid: { http: 404, rpc: Rpc.NOT_FOUND, isRetryable: false },
  approval_not_waiting: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  job_limit_reached: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: true },
  order_required: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: true },
  run_limit_reached: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: true },
  plugin_refused: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  plugin_failed: { http: 500, rpc: Rpc.INTERNAL, isRetryable: false },
  change_refused: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  run_finished: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  no_reply: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  reply_timed_out: { http: 504, rpc: Rpc.DEADLINE_EXCEEDED, isRetryable: true },
  precondition_failed: { http: 412, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  calendar_in_use: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  stale_lease: { http: 409, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  connection_replaced: { http: 409, rpc: Rpc.ABORTED, isRetryable: true },
  sdk_too_old: { http: 400, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  protocol_violation: { http: 400, rpc: Rpc.FAILED_PRECONDITION, isRetryable: false },
  resource_exhausted: { http: 429, rpc: Rpc.RESOURCE_EXHAUSTED, isRetryable: true },
  query_timed_out: { http: 504, rpc: Rpc.DEADLINE_EXCEEDED, isRetryable: true },
  unavailable: { http: 503, rpc: Rpc.UNAVAILABLE, isRetryable: true },
  internal: { http: 500, rpc: Rpc.INTERNAL, isRetryable: false },
  invalid_config: { http: 500, rpc: Rpc.INTERNAL, isRetryable: false },
  schema_too_new: { http: 500, rpc: Rpc.INTERNAL, isRetryable: false },
  schema_too_old: { http: 500, rpc: Rpc.INTERNAL, isRetryable: false },
  data_directory_in_use: { http: 500, rpc: Rpc.INTERNAL, isRetryable: false },
  data_directory_unusable: { http: 500, rpc: Rpc.INTERNAL, isRetryable: false },
  postgres_start_failed: { http: 500, rpc: Rpc.INTERNAL, isRetryable: false },
  postgres_version_mismatch: { http: 500, rpc: Rpc.INTERNAL, isRetryable: false },
  address_in_use: { http: 500, rpc: Rpc.INTERNAL, isRetryable: false },
} as const;

export type ErrorCode = keyof typeof ERRORS;

export function isErrorCode(code: string | undefined): code is ErrorCode {
  return code !== undefined && Object.hasOwn(ERRORS, code);
}

/**
 * An error that is the caller's or the environment's fault, with a code of {@link ERRORS}.
 * The message says what was expected and what was received; `details` hold ids and indexes.
 */
export class AppError extends Error {
  readonly code: ErrorCode;
  readonly details: Readonly<Record<string, unknown>>;

  constructor(
    code: ErrorCode,
    message: string,
    details: Readonly<Record<string, unknown>> = {},
    options?: ErrorOptions,
  ) {
    super(message, options);
    this.name = "AppError";
    this.code = code;
    this.details = details;
  }
}

/** No job has this id, or its retention is over. */
export function jobNotFound(jobId: string): AppError {
  return new AppError("job_not_found", `Job ${jobId} not found.`, { jobId });
}

/** A request refers to a stored value, which is a large payload that was uploaded in parts, and the namespace does not have all of it. */
export function valueNotFound(valueId: string): AppError {
  const message = `The stored value ${valueId} is not in this namespace, or is incomplete.`;
  return new AppError("value_not_found", message, { valueId });
}

/** A worker connects with a number that is not higher than that of its last known connection. */
export function connectionReplaced(): AppError {
  return new AppError(
    "connection_replaced",
    "Cannot connect this worker: it has a newer connection, or another process uses the same worker_id. " +
      "Connect again with a higher connection number.",
  );
}

/** A job or run of a call that cannot be accepted. Index: its place in the call. */
export interface BadJob {
  readonly index: number;
  readonly error: AppError;
}

/**
 * Refuses a call when any of its jobs is bad.
 *
 * @param count jobs of the call, the good ones included
 * @param what the noun for the message
 * @throws AppError the error of the only job, otherwise bulk_rejected, which lists the bad jobs in `items`, and counts them in `itemCount`
 */
export function refuseBadJobs(
  problems: readonly BadJob[],
  count: number,
  what: "job" | "run" = "job",
): void {
  const inOrder = problems.toSorted((left, right) => left.index - right.index);
  const [first] = inOrder;
  if (first === undefined) return;
  if (count === 1) throw first.error;
  const items = inOrder.map(({ index, error: { code, message } }) => ({ index, code, message }));
  throw new AppError(
    "bulk_rejected",
    `${items.length} of ${count} ${what}s are invalid, so no ${what} was accepted. ` +
      `First, at index ${first.index}: ${first.error.message}`,
    { items, itemCount: items.length },
  );
}

export function invalidWorkflow(problems: readonly SpecProblem[]): AppError {
  const messages = problems.map((problem) => problem.message);
  const more = problems.length > 1 ? ` (and ${problems.length - 1} more)` : "";
  return new AppError("invalid_workflow", `${messages[0]}${more}`, { problems });
}

/** For `catch`: an error with this code becomes undefined, and others are thrown again. */
export function ignoring(code: ErrorCode): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof AppError) || error.code !== code) throw error;
  };
}
