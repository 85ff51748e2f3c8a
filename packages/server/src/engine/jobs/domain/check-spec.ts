/** Checks a job spec and fills in what its task's definition says. */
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

/** What a job asks for beyond its task's definition; kept with its row, absent when it asks for nothing. */
export interface JobOptions extends Pick<
  JobSpec,
  keyof RowsWith<typeof JOB_OPTIONS, { isStored: true }>
> {
  readonly resultBytesMax?: number | undefined;
  readonly mapping?: JobSpec["mapping"];
  readonly nextStep?: JobSpec["nextStep"];
  /** Of the span that submitted the job. */
  readonly traceParent?: string | undefined;
  /** The `idempotencyKey` that its handler gets. Absent: its id. */
  readonly effectKey?: string | undefined;
  /** Chunks may exist that its attempts must void. */
  readonly hasStreams?: true | undefined;
  /** Why a limit refuses the job of a run: it fails with this instead of starting. */
  readonly refusal?: string | undefined;
  /** Earlier jobs with its debounce key. It stays scheduled until they have finished. */
  readonly afterIds?: readonly string[] | undefined;
  /** A later job has its debounce key, so it gets no further attempt. */
  readonly isSuperseded?: boolean | undefined;
  /** The largest batch that it may be in, since one has failed. */
  readonly batchSizeMax?: number | undefined;
  /** Of a job with a unique key whose submitter is restricted to these tasks. */
  readonly callerTasks?: readonly string[] | undefined;
}

const TASK_OPTIONS = optionsAt("task");
const STORED_NAMES: ReadonlySet<string> = new Set([
  ...Object.entries<Option>(JOB_OPTIONS).flatMap(([name, { isStored }]) => (isStored ? name : [])),
  "resultBytesMax",
  "mapping",
  "nextStep",
]);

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
    checkOptions(JOB_OPTIONS, spec) ??
    checkWaited(spec)
  );
}

/** The first problem of a run's options. A version that cannot exist is reported as not found. */
export function checkRunOptions(
  run: OptionValues<typeof RUN_OPTIONS> & Pick<JobSpec, "waitedMs">,
): SpecProblem | undefined {
  return checkOptions(RUN_OPTIONS, { ...run, version: undefined }) ?? checkWaited(run);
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
  const traceParent = validTraceParent(spec.traceParent);
  let options: Record<string, unknown> | undefined =
    traceParent === undefined ? undefined : { traceParent };
  for (const name in spec) {
    const value: unknown = STORED_NAMES.has(name) ? Reflect.get(spec, name) : undefined;
    if (value !== undefined) (options ??= {})[name] = value;
  }
  return options;
}

/** Failed attempts until a job is dead: its own wish, its task's, or the default. */
export function maxAttemptsOf(spec: JobSpec, task: TaskDefinition): number {
  return spec.maxAttempts ?? task.maxAttempts ?? spec.fallback?.maxAttempts ?? MAX_ATTEMPTS_DEFAULT;
}

export function checkTags(tags: readonly string[] | undefined): SpecProblem | undefined {
  return checkOption(JOB_OPTIONS.tags, "tags", tags);
}
