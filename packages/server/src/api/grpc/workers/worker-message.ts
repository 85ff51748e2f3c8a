/** Converts the messages of workers to the engine's types. Texts and numbers are cut to what PostgreSQL can store. */
import type {
  Hello,
  LogEntry,
  Outcome as OutcomeMessage,
  ProgressReport as ProgressMessage,
  LimitReport as LimitReportMessage,
} from "@baton/sdk/contract";
import { cutText, storableText } from "../../../base/cut-text.ts";
import { show } from "../../../base/names.ts";
import { AppError } from "../../../base/errors.ts";
import { isUuid } from "../../../base/job-id.ts";
import { parseJsonText } from "../../../base/json/json-text.ts";
import {
  DELAY_MS_MAX,
  ERROR_MESSAGE_CHARACTERS_MAX,
  ERROR_STACK_CHARACTERS_MAX,
  LOG_MESSAGE_BYTES_MAX,
  NAME_CHARACTERS_MAX,
  PROGRESS_BYTES_MAX,
  INTEGER_MAX,
  KEY_CHARACTERS_MAX,
  LIMITS_PER_JOB_MAX,
} from "../../../base/limits.ts";
import type { HandlerReport } from "../../../engine/limits/domain/limit-report.ts";
import type { AttemptOutcome } from "../../../engine/outcomes/dispatch/outcomes.ts";
import {
  OUTCOMES,
  type AttemptRef,
  type JobError,
  type NewLogLine,
  type Outcome,
} from "../../../engine/jobs/domain/job.ts";
import { LOG_LEVELS } from "../../../engine/jobs/domain/job-view.ts";
import type { WorkerHello } from "../../../engine/workers/domain/worker-hello.ts";
import type { SentProgress } from "../../../engine/connections/dispatch/worker-connection.ts";
import { taskDefinitionFromMessage } from "../task-message.ts";

const OUTCOME_BY_NAME: ReadonlyMap<string, Outcome> = new Map(
  OUTCOMES.map((outcome) => [outcome, outcome]),
);
/** PostgreSQL's integer. */
/** Instants that PostgreSQL and RFC 3339 can write. */
const EARLIEST_MS = Date.parse("0001-01-01T00:00:00Z");
const LATEST_MS = Date.parse("9999-12-31T23:59:59.999Z");

/** @throws AppError invalid_argument and those of task definitions */
export function helloFromMessage(hello: Hello): WorkerHello {
  const { lost = [] } = hello.automaticPrefetch ?? {};
  return {
    instance: hello.workerId,
    connection: hello.connection,
    name: hello.name,
    tasks: hello.tasks.map((task) => ({
      ...taskDefinitionFromMessage(task),
      ...(task.batch && { batch: task.batch }),
      ...(task.hasFailureHook === true && { hasFailureHook: true }),
    })),
    queues: hello.queues,
    slots: hello.slots,
    prefetch: hello.prefetch,
    labels: hello.labels,
    codeVersions: hello.codeVersions,
    ...(hello.sources && { sources: hello.sources.byTask, isTentative: hello.sources.isTentative }),
    ...(hello.keepsDefinitions === true && { keepsDefinitions: true }),
    ...(hello.hasDeadline === true && { hasDeadline: true }),
    host: hello.host,
    pid: hello.pid,
    sdk: hello.sdk,
    leaseMs: hello.leaseMs,
    held: [...hello.held, ...lost.map((ref) => ({ ...ref, isLost: true }))],
    ...(hello.heldSecrets && { heldSecrets: hello.heldSecrets.secrets }),
    ...(hello.automaticPrefetch && { isPrefetchAutomatic: true }),
  };
}

/**
 * Translates an outcome. A result that is no JSON, or too large, turns a success into a failure that says so.
 *
 * @throws AppError invalid_argument for an invalid fence or an unknown kind
 */
export function outcomeFromMessage(
  message: OutcomeMessage,
  payloadBytesMax: number,
): AttemptOutcome {
  const outcome = plainOutcome(message, payloadBytesMax);
  const { limitReport } = message;
  return limitReport ? { ...outcome, limitReport: reportFromMessage(limitReport) } : outcome;
}

/** Bounds what a handler has told its limits. An error would lose the outcome, so a number that is no amount of units becomes NaN. */
export function reportFromMessage({ closedLimit, usage }: LimitReportMessage): HandlerReport {
  const nameOf = (name: string): string => storableText(cutText(name, KEY_CHARACTERS_MAX * 2));
  const amounts = Object.entries(usage).slice(0, LIMITS_PER_JOB_MAX + 1);
  const unitsOf = (units: number): number => (Number.isFinite(units) && units >= 0 ? units : NaN);
  return {
    closedLimit: closedLimit && nameOf(closedLimit),
    usage: new Map(amounts.map(([name, units]) => [nameOf(name), unitsOf(units)])),
  };
}

function plainOutcome(message: OutcomeMessage, payloadBytesMax: number): AttemptOutcome {
  const kind = OUTCOME_BY_NAME.get(message.kind);
  if (kind === undefined) {
    throw new AppError(
      "invalid_argument",
      `outcome.kind must be one of ${OUTCOMES.join(", ")}, got ${show(message.kind)}`,
      { ...refOf(message) },
    );
  }
  const durationMs = clamp(message.durationMs, INTEGER_MAX);
  const isEmpty = message.result === undefined || message.result.length === 0;
  // Most outcomes are successes without a result, so this path allocates only one object.
  if (kind === "succeeded" && isEmpty && isRef(message)) {
    return { jobId: message.jobId, attempt: message.attempt, kind, durationMs };
  }
  const ref = refOf(message);
  const delayMs = message.delayMs === undefined ? undefined : clamp(message.delayMs, DELAY_MS_MAX);
  const doubt = message.isInDoubt === true && { isInDoubt: true };
  const error = message.error && { ...errorOf(message.error), ...doubt };
  if (kind === "snoozed" && (message.delayMs === undefined || message.delayMs < 0)) {
    // A snooze without a delay is refused, because the job would run again at once, in an endless loop.
    const problem = {
      code: "invalid_outcome",
      message: "a snoozed outcome needs delay_ms of 0 or more",
    };
    return { ...ref, kind: "failed", durationMs, error: problem };
  }
  if (kind === "snoozed" && delayMs === 0 && message.isUnstarted === true)
    return { ...ref, kind, durationMs, delayMs, isUnstarted: true };
  if (kind !== "succeeded" || message.result === undefined || isEmpty) {
    const closesLimits = message.closesLimits || undefined;
    return {
      ...ref,
      kind,
      durationMs,
      delayMs,
      error,
      closesLimits,
      ...(message.isAbandoned === true && { isAbandoned: true }),
      ...(message.isShared === true && { isShared: true }),
      ...(kind === "failed" && message.isUnstarted === true && { isInputRefused: true }),
    };
  }
  const result = parseJsonText(message.result, { bytesMax: payloadBytesMax });
  if (result.kind === "ok") return { ...ref, kind, durationMs, result: result.text };
  const code = result.code === "payload_too_large" ? result.code : "invalid_result";
  return {
    ...ref,
    kind: "failed",
    durationMs,
    error: { code, message: `result: ${result.message}` },
  };
}

/** Converts a progress report. If its value is invalid JSON or too large, the report counts only as a heartbeat. */
export function progressFromMessage(message: ProgressMessage): SentProgress {
  const { isTransferring, isOverdue } = message;
  const ref = {
    ...refOf(message),
    ...(isTransferring !== undefined && { isTransferring }),
    ...(isOverdue === true && { isOverdue }),
  };
  if (message.value === undefined) return { ...ref, value: undefined };
  const value = parseJsonText(message.value, { bytesMax: PROGRESS_BYTES_MAX });
  return { ...ref, value: value.kind === "ok" ? value.text : undefined };
}

export function logLineFromMessage(message: LogEntry): NewLogLine {
  return {
    ...refOf(message),
    at: isStorable(message.at) ? message.at : new Date(),
    level: LOG_LEVELS.find((level) => level === message.level) ?? "info",
    message: storable(message.message, LOG_MESSAGE_BYTES_MAX),
    fields: message.fields.length === 0 ? undefined : fieldsFromBytes(message.fields),
  };
}

/**
 * Returns the fields of a log line as a JSON object, which readers expect. Invalid fields are replaced by a note, so that the line is
 * kept.
 */
function fieldsFromBytes(bytes: Buffer): string {
  const fields = parseJsonText(bytes, { bytesMax: LOG_MESSAGE_BYTES_MAX });
  if (fields.kind === "invalid") {
    return JSON.stringify({ note: `fields were left out: ${fields.message}` });
  }
  const { value, text } = fields;
  const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
  return isObject ? text : `{"value":${text}}`;
}

function isRef({ jobId, attempt }: AttemptRef): boolean {
  return attempt >= 0 && isUuid(jobId);
}

/** @throws AppError invalid_argument */
function refOf(message: AttemptRef): AttemptRef {
  const { jobId, attempt } = message;
  if (isRef(message)) return { jobId, attempt };
  throw new AppError(
    "invalid_argument",
    `A fence is a job's UUID and an attempt, got ${show(jobId)}, ${attempt}`,
  );
}

export function errorOf(error: {
  readonly code: string;
  readonly message: string;
  readonly stack: string;
}): JobError {
  return {
    code: storable(error.code, NAME_CHARACTERS_MAX),
    message: storable(error.message, ERROR_MESSAGE_CHARACTERS_MAX),
    ...(error.stack !== "" && { stack: storable(error.stack, ERROR_STACK_CHARACTERS_MAX) }),
  };
}

/** Text that PostgreSQL can keep: without NUL, and of bounded length. */
function storable(text: string, charactersMax: number): string {
  return storableText(cutText(text, charactersMax));
}

/** Whether PostgreSQL can store an instant. A time from a worker's wrong clock is accepted as long as it is in this range. */
function isStorable(at: Date | undefined): at is Date {
  return at !== undefined && at.getTime() >= EARLIEST_MS && at.getTime() <= LATEST_MS;
}

function clamp(value: number, most: number): number {
  return Math.min(most, Math.max(0, Math.round(value)));
}
