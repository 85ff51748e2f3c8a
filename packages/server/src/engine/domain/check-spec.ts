/** Checks a job spec and fills in what its task's definition says. */
import { cutText } from "../../base/cut-text.ts";
import { isUuid, jobIdsFrom } from "../../base/job-id.ts";
import {
  BULK_JOBS_MAX,
  CANCEL_GRACE_MS_MAX,
  DELAY_MS_MAX,
  DESCRIPTION_CHARACTERS_MAX,
  KEY_CHARACTERS_MAX,
  MAX_ATTEMPTS_DEFAULT,
  MAX_ATTEMPTS_MAX,
  NAME_CHARACTERS_MAX,
  NOTIFY_NAMES_MAX,
  PRIORITY_MAX,
  PRIORITY_MIN,
  REASON_CHARACTERS_MAX,
  RETRY_BASE_MS_MAX,
  RETRY_MAX_MS_MAX,
  TAG_CHARACTERS_MAX,
  TAGS_MAX,
  TIMEOUT_MS_MAX,
  WANTED_LABELS_MAX,
  WORKER_SLOTS_MAX,
} from "../../base/limits.ts";
import {
  checkName,
  checkText,
  checkWorkName,
  isPlain,
  show,
  type SpecProblem,
} from "../../base/names.ts";
import { validTraceParent } from "../../base/trace-parent.ts";
import type { JobSpec } from "./job-spec.ts";
import { RETRY_JITTERS, RETRY_STRATEGIES, type RetryPolicy } from "./retry.ts";
import type { JobFilter } from "./views/job-filter.ts";
import type { TaskDefinition } from "./views/task-view.ts";
import type { Labels, Wants } from "./wants.ts";

/** What a job asks for beyond its task's definition; kept with its row, absent when it asks for nothing. */
export interface JobOptions {
  readonly retry?: RetryPolicy | undefined;
  readonly attemptTimeoutMs?: number | undefined;
  readonly heartbeatTimeoutMs?: number | undefined;
  readonly cancelGraceMs?: number | undefined;
  /** Kept for copies of the job: its columns have the instants. */
  readonly queueTimeoutMs?: number | undefined;
  readonly deadlineMs?: number | undefined;
  readonly resultBytesMax?: number | undefined;
  /** Of the span that submitted the job. */
  readonly traceParent?: string | undefined;
  /** The `idempotencyKey` that its handler gets. Absent: its id. */
  readonly effectKey?: string | undefined;
  /** Earlier jobs with its debounce key. It stays scheduled until they have finished. */
  readonly afterIds?: readonly string[] | undefined;
  /** A later job has its debounce key, so it gets no further attempt. */
  readonly isSuperseded?: boolean | undefined;
  /** Of a job with a unique key whose submitter is restricted to these tasks. */
  readonly callerTasks?: readonly string[] | undefined;
}

export const ON_CONFLICT = ["return_existing", "reject"] as const;

/** Where steps of workflows wait that need no code of users. Each server runs a worker for it. */
export const SYSTEM_QUEUE = "system";
/** Its jobs carry what Conductor's status listeners get. They cannot be submitted to the servers' queue, so that listeners can trust them. */
export const STATUS_TASK = "conductor-status";
const RESERVED_TASK: SpecProblem = {
  field: "task",
  message: `task must not be ${STATUS_TASK} in the queue ${SYSTEM_QUEUE}: only servers create its jobs there`,
};

/** The first problem of a spec, or undefined. Whether its task exists and its input is JSON is checked elsewhere. */
export function checkSpec(spec: JobSpec): SpecProblem | undefined {
  return (
    checkWorkName("task", spec.task) ??
    (spec.task === STATUS_TASK && spec.queue === SYSTEM_QUEUE ? RESERVED_TASK : undefined) ??
    checkInteger("priority", spec.priority, PRIORITY_MIN, PRIORITY_MAX) ??
    checkInteger("delayMs", spec.delayMs, 0, DELAY_MS_MAX) ??
    checkInteger("waitedMs", spec.waitedMs, 0, Number.MAX_SAFE_INTEGER) ??
    checkRunAt(spec) ??
    checkDefinition(spec) ??
    checkTags(spec.tags) ??
    checkKey("idempotencyKey", spec.idempotencyKey) ??
    checkKey("uniqueKey", spec.uniqueKey) ??
    checkKey("inputContentType", spec.inputContentType) ??
    checkMember("onConflict", spec.onConflict, ON_CONFLICT) ??
    checkDebounce(spec)
  );
}

function checkDebounce(
  spec: Pick<JobSpec, "debounce" | "delayMs" | "runAt" | "uniqueKey">,
): SpecProblem | undefined {
  if (spec.debounce === undefined) return undefined;
  const other = (["delayMs", "runAt", "uniqueKey"] as const).find(
    (name) => spec[name] !== undefined,
  );
  if (other !== undefined) {
    return { field: "debounce", message: `debounce and ${other} are mutually exclusive, got both` };
  }
  const { key, delayMs, maxDelayMs } = spec.debounce;
  return (
    checkKey("debounce.key", key) ??
    checkInteger("debounce.delayMs", delayMs, 1, DELAY_MS_MAX) ??
    checkInteger("debounce.maxDelayMs", maxDelayMs, delayMs, DELAY_MS_MAX)
  );
}

/** The first problem of the options that runs share with jobs. */
export function checkRunOptions(
  run: Pick<JobSpec, "tags" | "delayMs" | "waitedMs" | "runAt" | "debounce"> & {
    readonly correlationId?: string | undefined;
  },
): SpecProblem | undefined {
  return (
    checkInteger("delayMs", run.delayMs, 0, DELAY_MS_MAX) ??
    checkInteger("waitedMs", run.waitedMs, 0, Number.MAX_SAFE_INTEGER) ??
    checkRunAt(run) ??
    checkDebounce(run) ??
    checkText("tags", run.tags?.join(), RUN_LABELS_CHARACTERS_MAX) ??
    checkText("correlationId", run.correlationId, RUN_LABELS_CHARACTERS_MAX)
  );
}

/** Of the tags of a run together, and of its correlation id: every list and event of the run has them. */
const RUN_LABELS_CHARACTERS_MAX = 65_536;

/** Where the tags and the correlation id of a run exceed the limits of a job's tags and keys. */
export function untidyRunOptions(
  run: Pick<JobSpec, "tags"> & { readonly correlationId?: string | undefined },
): readonly (SpecProblem | undefined)[] {
  // Conductor's clients send an empty one for none.
  return [checkTags(run.tags), checkKey("correlationId", run.correlationId || undefined)];
}

/** The part of a spec that a task's definition shares. */
export function checkDefinition(
  spec: Omit<TaskDefinition, "name" | "updatedAt" | "inputSchema">,
): SpecProblem | undefined {
  return (
    checkText("description", spec.description, DESCRIPTION_CHARACTERS_MAX) ??
    (spec.queue === undefined ? undefined : checkName("queue", spec.queue)) ??
    checkInteger("maxAttempts", spec.maxAttempts, 1, MAX_ATTEMPTS_MAX) ??
    checkInteger("attemptTimeoutMs", spec.attemptTimeoutMs, 0, TIMEOUT_MS_MAX) ??
    checkInteger("queueTimeoutMs", spec.queueTimeoutMs, 0, TIMEOUT_MS_MAX) ??
    checkInteger("deadlineMs", spec.deadlineMs, 0, TIMEOUT_MS_MAX) ??
    checkInteger("heartbeatTimeoutMs", spec.heartbeatTimeoutMs, 0, TIMEOUT_MS_MAX) ??
    checkInteger("cancelGraceMs", spec.cancelGraceMs, 0, CANCEL_GRACE_MS_MAX) ??
    checkRetry(spec.retry) ??
    checkNotify(spec.notify) ??
    checkInteger("slots", spec.slots, 1, WORKER_SLOTS_MAX) ??
    (spec.requires === undefined && spec.prefers === undefined ? undefined : checkWants(spec))
  );
}

function checkNotify(names: readonly string[] = []): SpecProblem | undefined {
  if (names.length > NOTIFY_NAMES_MAX) {
    return {
      field: "notify",
      message: `notify must have at most ${NOTIFY_NAMES_MAX} entries, got ${names.length}`,
    };
  }
  return names.map((name, index) => checkName(`notify[${index}]`, name)).find(Boolean);
}

/** Problem with the reason to cancel or pause, or undefined. */
export function checkReason(reason: string | undefined): SpecProblem | undefined {
  return checkText("reason", reason, REASON_CHARACTERS_MAX);
}

/** The first problem of a filter, or undefined: what no job can have is more likely a mistake than a wish for none. */
export function checkFilter(filter: JobFilter): SpecProblem | undefined {
  const { queue, task, tag, jobIds, idPrefix, errorCode } = filter;
  return (
    checkJobIds(jobIds) ??
    checkIdPrefix(idPrefix) ??
    checkText("errorCode", errorCode, NAME_CHARACTERS_MAX) ??
    (queue === undefined ? undefined : checkName("queue", queue)) ??
    (task === undefined ? undefined : checkWorkName("task", task)) ??
    (tag === undefined ? undefined : checkTag("tag", tag))
  );
}

function checkJobIds(jobIds: readonly string[] | undefined): SpecProblem | undefined {
  if (jobIds === undefined) return undefined;
  if (jobIds.length === 0 || jobIds.length > BULK_JOBS_MAX) {
    return {
      field: "jobIds",
      message: `jobIds must hold 1 to ${BULK_JOBS_MAX} ids, got ${jobIds.length}`,
    };
  }
  const wrong = jobIds.find((id) => !isUuid(id));
  if (wrong === undefined) return undefined;
  return { field: "jobIds", message: `a job id is a UUID, got ${show(wrong)}` };
}

function checkIdPrefix(prefix: string | undefined): SpecProblem | undefined {
  if (prefix === undefined || jobIdsFrom(prefix) !== undefined) return undefined;
  return {
    field: "idPrefix",
    message: `idPrefix must be the first 8 or more characters of a job id, got ${show(prefix)}`,
  };
}

/** What of a spec goes beyond its task's definition, or undefined when nothing does. */
export function jobOptions(spec: JobSpec): JobOptions | undefined {
  const { retry, attemptTimeoutMs, heartbeatTimeoutMs, cancelGraceMs } = spec;
  const { queueTimeoutMs, deadlineMs, resultBytesMax } = spec;
  const traceParent = validTraceParent(spec.traceParent);
  if (
    retry === undefined &&
    attemptTimeoutMs === undefined &&
    heartbeatTimeoutMs === undefined &&
    cancelGraceMs === undefined &&
    queueTimeoutMs === undefined &&
    deadlineMs === undefined &&
    resultBytesMax === undefined &&
    traceParent === undefined
  ) {
    return undefined;
  }
  return {
    retry,
    attemptTimeoutMs,
    heartbeatTimeoutMs,
    cancelGraceMs,
    queueTimeoutMs,
    deadlineMs,
    resultBytesMax,
    traceParent,
  };
}

/** Failed attempts until a job is dead: its own wish, its task's, or the default. */
export function maxAttemptsOf(spec: JobSpec, task: TaskDefinition): number {
  return spec.maxAttempts ?? task.maxAttempts ?? spec.fallback?.maxAttempts ?? MAX_ATTEMPTS_DEFAULT;
}

function checkInteger(
  field: string,
  value: number | undefined,
  least: number,
  most: number,
): SpecProblem | undefined {
  if (value === undefined) return undefined;
  if (Number.isInteger(value) && value >= least && value <= most) return undefined;
  return {
    field,
    message: `${field} must be a whole number from ${least} to ${most}, got ${show(value)}`,
  };
}

function checkRunAt(spec: Pick<JobSpec, "delayMs" | "runAt">): SpecProblem | undefined {
  const { runAt, delayMs } = spec;
  if (runAt === undefined) return undefined;
  if (delayMs !== undefined) {
    return { field: "runAt", message: "runAt and delayMs are mutually exclusive, got both" };
  }
  // A fixed range: how far ahead an instant lies is for the database's clock to say, not for this process's.
  const time = runAt.getTime();
  if (time >= 0 && time <= RUN_AT_MS_MAX) return undefined;
  const received = Number.isNaN(time) ? "none" : runAt.toISOString();
  return {
    field: "runAt",
    message: `runAt must be an instant from 1970 to 2200, got ${received}`,
  };
}

const RUN_AT_MS_MAX = Date.UTC(2200, 0, 1);

function checkRetry(retry: RetryPolicy | undefined): SpecProblem | undefined {
  if (retry === undefined) return undefined;
  const problem =
    checkMember("retry.strategy", retry.strategy, RETRY_STRATEGIES) ??
    checkMember("retry.jitter", retry.jitter, RETRY_JITTERS) ??
    checkInteger("retry.baseMs", retry.baseMs, 0, RETRY_BASE_MS_MAX) ??
    checkInteger("retry.maxMs", retry.maxMs, 0, RETRY_MAX_MS_MAX);
  if (problem !== undefined) return problem;
  if (retry.maxMs !== undefined && retry.baseMs !== undefined && retry.maxMs < retry.baseMs) {
    return {
      field: "retry.maxMs",
      message: `retry.maxMs must be at least retry.baseMs (${retry.baseMs}), got ${retry.maxMs}`,
    };
  }
  return undefined;
}

export function checkTags(tags: readonly string[] | undefined): SpecProblem | undefined {
  if (tags === undefined || tags.length === 0) return undefined;
  if (tags.length > TAGS_MAX) {
    return { field: "tags", message: `at most ${TAGS_MAX} tags are kept, got ${tags.length}` };
  }
  return tags.map((tag) => checkTag("tags", tag)).find(Boolean);
}

function checkTag(field: string, tag: string): SpecProblem | undefined {
  if (tag.length > 0 && tag.length <= TAG_CHARACTERS_MAX && isPlain(tag)) return undefined;
  return {
    field,
    message: `a tag must be 1 to ${TAG_CHARACTERS_MAX} characters without control characters, got ${show(tag)}`,
  };
}

function checkKey(field: string, key: string | undefined): SpecProblem | undefined {
  if (key === undefined) return undefined;
  if (key.length > 0 && key.length <= KEY_CHARACTERS_MAX && isPlain(key)) return undefined;
  return {
    field,
    message: `${field} must be 1 to ${KEY_CHARACTERS_MAX} characters without control characters, got ${show(key)}`,
  };
}

export function checkWants({ requires, prefers }: Wants): SpecProblem | undefined {
  return checkWanted("requires", requires) ?? checkWanted("prefers", prefers);
}

/** Problem with labels that a job wants of workers, or undefined. */
export function checkWanted(field: string, labels: Labels = {}): SpecProblem | undefined {
  const entries = Object.entries(labels);
  if (entries.length > WANTED_LABELS_MAX) {
    const message = `${field} must have at most ${WANTED_LABELS_MAX} labels, got ${entries.length}`;
    return { field, message };
  }
  const bad = entries.flat().find((text) => {
    return text === "" || text.length > NAME_CHARACTERS_MAX || !isPlain(text);
  });
  if (bad === undefined) return undefined;
  const message = `${field} must have names and values of 1 to ${NAME_CHARACTERS_MAX} plain characters, got ${JSON.stringify(cutText(bad, 80))}`;
  return { field, message };
}

function checkMember(
  field: string,
  value: string | undefined,
  members: readonly string[],
): SpecProblem | undefined {
  if (value === undefined || members.includes(value)) return undefined;
  return {
    field,
    message: `${field} must be one of ${members.join(", ")}, got ${show(value)}`,
  };
}
