/**
 * Validates what callers send: job specs, options of runs, task definitions, tags, reasons and filters. It also picks the options that are
 * stored with a job's row. Checks return the first problem instead of throwing.
 */
import {
  JOB_OPTIONS,
  optionsAt,
  RUN_OPTIONS,
  type Option,
  type OptionValues,
  type RowsWith,
} from "@baton/sdk/internal";

import { isUuid, jobIdsFrom } from "../../../base/job-id.ts";
import {
  BULK_JOBS_MAX,
  DESCRIPTION_CHARACTERS_MAX,
  KEY_CHARACTERS_MAX,
  MAX_ATTEMPTS_DEFAULT,
  NAME_CHARACTERS_MAX,
  NOTIFY_NAMES_MAX,
  REASON_CHARACTERS_MAX,
} from "../../../base/limits.ts";
import {
  checkName,
  checkText,
  checkWorkName,
  show,
  type SpecProblem,
} from "../../../base/names.ts";
import { validTraceParent } from "../../../base/trace-parent.ts";
import { checkInteger, checkOption, checkOptions, checkTag } from "./check-options.ts";
import type { JobSpec } from "./job-spec.ts";
import type { JobFilter } from "./job-filter.ts";
import type { TaskDefinition } from "../../queues/domain/task-view.ts";
import { validStartedBy } from "./started-by.ts";

/** The column `options` of a job: the spec's options that have no column of their own, and the engine's own notes about the job. */
export interface JobOptions extends Pick<
  JobSpec,
  keyof RowsWith<typeof JOB_OPTIONS, { isStored: true }>
> {
  readonly resultBytesMax?: number | undefined;
  readonly mapping?: JobSpec["mapping"];
  readonly nextStep?: JobSpec["nextStep"];
  readonly failure?: JobSpec["failure"];
  /** The W3C trace context of the span that submitted the job. */
  readonly traceParent?: string | undefined;
  /** The work that has started the job. The trigger `note_link` links the job to that work's tags, so that an erasure finds it. */
  readonly startedBy?: string | undefined;
  /** A debounced job can stand for the calls of several customers, so the trigger `note_link` marks its links as shared. */
  readonly isDebounced?: true | undefined;
  /** The `idempotencyKey` that its handler gets. Absent: its id. */
  readonly effectKey?: string | undefined;
  /** Earlier work may have written chunks to the job's streams. Its attempts must void them. */
  readonly hasStreams?: true | undefined;
  /**
   * Set if a limit must read its key from an input that the server cannot read. An owner has no caller to refuse, so its job is inserted,
   * and fails with this message instead of starting.
   */
  readonly refusal?: string | undefined;
  /** Earlier jobs with the same debounce key. This job stays scheduled until they have finished. */
  readonly afterIds?: readonly string[] | undefined;
  /** A later job has taken this job's debounce key, so this job gets no further attempt. */
  readonly isSuperseded?: boolean | undefined;
  /** Set after a batch with this job has failed: the size of the largest batch that the job may join. */
  readonly batchSizeMax?: number | undefined;
  /**
   * The tasks that the submitter was restricted to; only for a job with a unique key. A later submit of a task outside this list is refused instead
   * of being answered with this job. See `withHolder` in submit/transactions/job-keys.ts.
   */
  readonly callerTasks?: readonly string[] | undefined;
}

const TASK_OPTIONS = optionsAt("task");
const STORED_NAMES: ReadonlySet<string> = new Set([
  ...Object.entries<Option>(JOB_OPTIONS).flatMap(([name, { isStored }]) => (isStored ? name : [])),
  "resultBytesMax",
  "mapping",
  "nextStep",
  "failure",
]);

/** Where steps of workflows wait that need no code of users. Each server runs a worker for it. */
export const SYSTEM_QUEUE = "system";
/**
 * The task whose jobs carry the messages for Conductor's status listeners. Callers cannot submit it to the system queue, or they could
 * forge such messages.
 */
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
    checkOptions(JOB_OPTIONS, spec) ??
    checkWaited(spec)
  );
}

/**
 * The first problem of a run's options, or undefined. `version` is not checked, so that a version out of range is reported as not found.
 */
export function checkRunOptions(
  run: OptionValues<typeof RUN_OPTIONS> & Pick<JobSpec, "waitedMs">,
): SpecProblem | undefined {
  // Conductor's clients send an empty text for no correlation id.
  const checked = { ...run, version: undefined, correlationId: run.correlationId || undefined };
  return checkOptions(RUN_OPTIONS, checked) ?? checkWaited(run);
}

function checkWaited({ waitedMs = 0 }: Pick<JobSpec, "waitedMs">): SpecProblem | undefined {
  return checkInteger("waitedMs", waitedMs, { min: 0, max: Number.MAX_SAFE_INTEGER });
}

/** The first problem of a task's definition, or undefined. */
export function checkDefinition(
  spec: Omit<TaskDefinition, "name" | "updatedAt" | "inputSchema">,
): SpecProblem | undefined {
  return (
    checkText("description", spec.description, DESCRIPTION_CHARACTERS_MAX) ??
    checkOptions(TASK_OPTIONS, spec) ??
    checkNotify(spec.notify)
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

/**
 * The first problem of a filter, or undefined. A value that no job can have, such as a malformed id, is refused: an empty result would
 * hide the mistake.
 */
export function checkFilter(filter: JobFilter): SpecProblem | undefined {
  const { queue, task, tag, jobIds, idPrefix, errorCode, version } = filter;
  return (
    checkJobIds(jobIds) ??
    checkIdPrefix(idPrefix) ??
    checkText("errorCode", errorCode, NAME_CHARACTERS_MAX) ??
    checkText("version", version, 2 * KEY_CHARACTERS_MAX) ??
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

/** The options of a spec that are stored in the job's row, or undefined when it has none. */
export function jobOptions(spec: JobSpec): JobOptions | undefined {
  const traceParent = validTraceParent(spec.traceParent);
  let options: Record<string, unknown> | undefined =
    traceParent === undefined ? undefined : { traceParent };
  for (const name in spec) {
    const value: unknown = STORED_NAMES.has(name) ? Reflect.get(spec, name) : undefined;
    if (value !== undefined) (options ??= {})[name] = value;
  }
  const startedBy = validStartedBy(spec);
  if (startedBy !== undefined) (options ??= {})["startedBy"] = startedBy;
  if (spec.debounce !== undefined) (options ??= {})["isDebounced"] = true;
  // The default is written out, because a row without a scope shares its key with all tasks. Releases up to 0.5 stored such rows.
  if (spec.uniqueKey !== undefined)
    (options ??= {})["uniqueScope"] ??= JOB_OPTIONS.uniqueScope.default;
  return options;
}

/** The number of failed attempts after which a job is dead: from the job, else its task, else the spec's fallback, else the default. */
export function maxAttemptsOf(spec: JobSpec, task: TaskDefinition): number {
  return spec.maxAttempts ?? task.maxAttempts ?? spec.fallback?.maxAttempts ?? MAX_ATTEMPTS_DEFAULT;
}

export function checkTags(tags: readonly string[] | undefined): SpecProblem | undefined {
  return checkOption(JOB_OPTIONS.tags, "tags", tags);
}
