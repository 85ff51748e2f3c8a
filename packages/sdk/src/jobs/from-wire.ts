/** Turns messages into the shapes of views.ts: "" becomes undefined, bytes become JSON. */
import { BatonError } from "../base/errors.ts";
import { toView } from "../base/view.ts";
import { readValue } from "../values/large-integers.ts";
import type * as wire from "../wire.ts";
import type { RetryPolicy } from "../gen/options.ts";
import { JOB_OPTIONS } from "./option-table.ts";
import { toTaskLimit } from "./task-limit.ts";
import type {
  Attempt,
  AttemptOutcome,
  ErrorGroups,
  Hold,
  Job,
  JobCounts,
  JobError,
  JobEvent,
  JobState,
  LogLevel,
  LogLine,
  QueueView,
  ServerView,
  TaskDefinition,
  WorkerView,
} from "./views.ts";
import { toWants } from "./wants.ts";

const JOB_STATES: readonly JobState[] = [
  "waiting",
  "scheduled",
  "queued",
  "running",
  "succeeded",
  "dead",
  "cancelled",
];
const NO_JOBS: Readonly<Record<JobState, number>> = {
  waiting: 0,
  scheduled: 0,
  queued: 0,
  running: 0,
  succeeded: 0,
  dead: 0,
  cancelled: 0,
};
const OUTCOMES: readonly AttemptOutcome[] = [
  "succeeded",
  "retry",
  "failed",
  "snoozed",
  "cancelled",
  "timed_out",
  "lost",
];
/** The wire may omit a result that is null. This is the JSON text that replaces it. */
const JSON_NULL = Buffer.from("null");
const LOG_LEVELS: readonly LogLevel[] = ["debug", "info", "warn", "error"];
const WORKER_HEALTH: readonly WorkerView["health"][] = [
  "active",
  "suspected",
  "failed",
  "recovered",
  "left",
];
const WORKER_STATES: readonly WorkerView["state"][] = [
  "active",
  "paused",
  "draining",
  "detached",
  "gone",
];
const STRATEGIES = JOB_OPTIONS.retry.fields.strategy.choices;
const JITTERS = JOB_OPTIONS.retry.fields.jitter.choices;

/**
 * Converts a job's wire message to its view.
 *
 * @typeParam Output what the caller knows of the task's result; trusted, not checked
 * @param hasPayloads false for list entries without payloads, where an absent result does not mean null
 */
export function toJob<Output = unknown>(
  job: wire.Job,
  hasPayloads: boolean,
  parse?: ParseJson,
): Job<Output> {
  const inputContentType = present(job.inputContentType);
  const state = toJobState(job.state);
  const result = job.result ?? (hasPayloads && state === "succeeded" ? JSON_NULL : undefined);
  return {
    ...toView(job, "inputContentType", "cancelReason", "uniqueKey", "worker"),
    state,
    input: hasPayloads ? toInput(job.input, inputContentType, parse) : undefined,
    result: result === undefined ? undefined : parseTrusted<Output>(result, "result", parse),
    error: toJobError(job.error),
    createdAt: job.createdAt ?? new Date(0),
    progress: job.progress === undefined ? undefined : parseJson(job.progress, "progress", parse),
    checkpoint: job.checkpoint && parseJson(job.checkpoint, "checkpoint", parse),
    attempts: job.attempts.map(toAttempt),
    holds: job.holds.map(toHold),
  };
}

export function toHold(hold: wire.Hold): Hold {
  return toView(hold, "by", "command");
}

/** Counts by state. */
export function toJobCounts({
  counts,
  isPartial,
  kinds,
  countedAt,
}: wire.CountJobsResponse): JobCounts {
  const byState = { ...NO_JOBS };
  for (const { state, count } of counts) byState[toJobState(state)] = count;
  return {
    counts: byState,
    isPartial,
    ...(kinds.length > 0 && { kinds: kinds.map((one) => toView(one)) }),
    ...(countedAt && { countedAt }),
  };
}

export function toErrorGroups({ groups, isPartial }: wire.ListErrorsResponse): ErrorGroups {
  return {
    groups: groups.map(({ firstAt = new Date(0), lastAt = firstAt, ...group }) => ({
      ...toView(group),
      firstAt,
      lastAt,
    })),
    isPartial,
  };
}

/** @throws BatonError internal: a state that this version does not know */
export function toJobState(state: string): JobState {
  return oneOf(JOB_STATES, state, "job state");
}

export function toJobEvent(event: wire.WatchResponse): JobEvent {
  const { job } = event;
  if (job === undefined) throw new BatonError("internal", "the server sent an event without a job");
  return {
    sequence: event.sequence,
    at: event.at ?? new Date(0),
    job: {
      id: job.id,
      task: job.task,
      queue: job.queue,
      state: toJobState(job.state),
      attempt: job.attempt,
    },
  };
}

export function toLogLine(line: wire.LogLine, parse?: ParseJson): LogLine {
  return {
    attempt: line.attempt,
    at: line.at ?? new Date(0),
    level: oneOf(LOG_LEVELS, line.level, "log level"),
    message: line.message,
    fields:
      line.fields.length === 0 ? undefined : toObject(parseJson(line.fields, "log fields", parse)),
  };
}

export function toQueue(queue: wire.Queue): QueueView {
  return toView(queue, "pauseReason");
}

export function toTaskDefinition(
  { wants, clearsLimits: _clearsLimits, ...task }: wire.TaskDefinition,
  parse?: ParseJson,
): TaskDefinition {
  return {
    ...toView(task, "description", "queue"),
    // If any of `requires`, `prefers` and `slots` is set, the others are `{}` or 0. Released programs rely on that.
    ...(wants ?? toWants(wants)),
    retry: task.retry === undefined ? undefined : toRetryPolicy(task.retry),
    inputSchema:
      task.inputSchema.length === 0
        ? undefined
        : toObject(parseJson(task.inputSchema, "input schema", parse)),
    limits: task.limits.length === 0 ? undefined : task.limits.map(toTaskLimit),
    notify: task.notify.length === 0 ? undefined : task.notify,
  };
}

export function toWorker(worker: wire.Worker): WorkerView {
  return {
    ...worker,
    state: oneOf(WORKER_STATES, worker.state, "worker state"),
    health: oneOf(WORKER_HEALTH, worker.health, "worker health"),
  };
}

export function toServer(server: wire.Server): ServerView {
  return toView(server, "term", "grpcAddress", "httpAddress");
}

/** Bytes of a payload as the handler or the caller sees them: parsed JSON, or a Buffer of another content type. */
export function toInput(
  input: Buffer,
  contentType: string | undefined,
  parse?: ParseJson,
): unknown {
  if (!isJson(contentType)) return input;
  return input.length === 0 ? undefined : parseJson(input, "input", parse);
}

/** Tells whether a content type means JSON; absent and "" do. */
export function isJson(contentType: string | undefined): boolean {
  return contentType === undefined || contentType === "" || contentType === "application/json";
}

/** "" is how proto3 says that a string is absent. */
export function present(text: string | undefined): string | undefined {
  return text === "" ? undefined : text;
}

export function toAttempt(attempt: wire.Attempt): Attempt {
  const outcome = present(attempt.outcome);
  return {
    ...toView(attempt, "worker"),
    outcome: outcome === undefined ? undefined : oneOf(OUTCOMES, outcome, "outcome"),
    error: toJobError(attempt.error),
  };
}

export function toJobError(error: wire.JobError | undefined): JobError | undefined {
  return error && toView(error, "stack");
}

export function toRetryPolicy(retry: wire.RetryPolicy): RetryPolicy {
  return {
    strategy: retry.strategy === "" ? undefined : oneOf(STRATEGIES, retry.strategy, "strategy"),
    baseMs: retry.baseMs,
    maxMs: retry.maxMs,
    jitter: retry.jitter === "" ? undefined : oneOf(JITTERS, retry.jitter, "jitter"),
  };
}

/** @throws BatonError internal: a name that this version does not know */
export function oneOf<Name extends string>(
  names: readonly Name[],
  text: string,
  what: string,
): Name {
  const name = names.find((candidate) => candidate === text);
  if (name !== undefined) return name;
  throw new BatonError(
    "internal",
    `the server sent the unknown ${what} "${text}"; a newer @baton/sdk may know it`,
    { [what]: text },
  );
}

/** The one place where JSON gets the type that its task or workflow declares: JSON carries none, so it is trusted. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters
export function parseTrusted<Value>(json: Buffer | string, what: string, parse?: ParseJson): Value {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return parseJson(json, what, parse) as Value;
}

/** The client option `parseJson`. */
export type ParseJson = (text: string) => unknown;

function parseJson(json: Buffer | string, what: string, parse: ParseJson = readValue): unknown {
  try {
    return parse(String(json));
  } catch (cause) {
    throw new BatonError("internal", `the server sent a ${what} that is not JSON`, {}, { cause });
  }
}

function toObject(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null ? { ...value } : { value };
}
