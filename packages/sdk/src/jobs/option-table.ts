/**
 * The options of jobs and runs. Checks, REST schemas, mappers, CLI flags, SDK types, editor schemas and the reference follow from
 * these tables. Stored workflows are hashed with their options in this order, so rows never change places.
 */
import { DELAY_MS_MAX } from "../base/limits.ts";
import type { Option, OptionTable, Place } from "./option.ts";

const SECOND_MS = 1_000;
const HOUR_MS = 3_600 * SECOND_MS;
const DAY_MS = 24 * HOUR_MS;

const KEY = { kind: "key", max: 255 } as const;
const DELAY = { kind: "duration", min: 0, max: DELAY_MS_MAX } as const;
const TIMEOUT = { kind: "duration", min: 0, max: 365 * DAY_MS, isStored: true } as const;
/** The minimum leaves a client that waits for the job time to reconnect and to read the result. */
const RETENTION = { ...TIMEOUT, min: 60 * SECOND_MS, places: ["task"] } as const;
const LABELS = { kind: "labels", max: 8 } as const;

const TARGETS = ["schedule", "step", "call"] as const;
const TASKS_AND_TARGETS = ["task", ...TARGETS] as const;
const EVERYWHERE = [...TASKS_AND_TARGETS, "function"] as const;

const RETRY = {
  strategy: {
    kind: "choice",
    choices: ["fixed", "linear", "exponential"],
    default: "exponential",
    about: "After n failures, fixed waits base, linear base · n, and exponential base · 2^(n−1).",
  },
  baseMs: { ...DELAY, max: DAY_MS, default: SECOND_MS, about: "First delay between attempts." },
  maxMs: {
    ...DELAY,
    max: 30 * DAY_MS,
    default: HOUR_MS,
    about: "Longest delay between attempts, unless the first is longer.",
  },
  jitter: {
    kind: "choice",
    choices: ["full", "none"],
    default: "full",
    about: "Full jitter picks a random delay between 0 and the computed one.",
  },
} as const satisfies OptionTable;

const DEBOUNCE = {
  key: {
    ...KEY,
    isRequired: true,
    about: "Debounce key. Each task and workflow has its own keys.",
  },
  delayMs: { ...DELAY, min: 1, isRequired: true, about: "From the last call to the start." },
  maxDelayMs: {
    ...DELAY,
    atLeast: "delayMs",
    about: "Longest time from the first call to the start.",
  },
} as const satisfies OptionTable;

/** A submit accepts all of these options. An absent option comes from the task's definition, and then from `default`. */
export const JOB_OPTIONS = {
  queue: { kind: "name", default: "default", places: EVERYWHERE, about: "Queue of the job." },
  priority: {
    kind: "integer",
    min: -100,
    max: 100,
    default: 0,
    places: [...TARGETS, "function"],
    about: "Jobs with a higher priority start first.",
  },
  delayMs: { ...DELAY, places: ["step"], about: "Delay until the earliest start." },
  runAt: { kind: "instant", excludes: ["delayMs"], about: "Earliest start." },
  maxAttempts: {
    kind: "integer",
    min: 1,
    max: 1_000,
    // The nine delays add up to at most 511 s, and to half of that on average, which outlasts a restart or a failover.
    default: 10,
    places: TASKS_AND_TARGETS,
    about: "Failed attempts until the job is dead.",
  },
  retry: {
    kind: "group",
    fields: RETRY,
    typeName: "RetryPolicy",
    isStored: true,
    places: TASKS_AND_TARGETS,
    about: "How long to wait before the next attempt.",
  },
  attemptTimeoutMs: {
    ...TIMEOUT,
    // A handler that never returns must not hold its slot for ever.
    default: HOUR_MS,
    places: TASKS_AND_TARGETS,
    about: "Timeout of one attempt; 0 means none.",
  },
  queueTimeoutMs: {
    ...TIMEOUT,
    default: 0,
    places: TASKS_AND_TARGETS,
    about: "Timeout from when the job is due until its first attempt starts; 0 means none.",
  },
  deadlineMs: {
    ...TIMEOUT,
    default: 0,
    places: TASKS_AND_TARGETS,
    about: "Deadline of the whole job, retries included; 0 means none.",
  },
  heartbeatTimeoutMs: {
    ...TIMEOUT,
    default: 0,
    places: TASKS_AND_TARGETS,
    about: "Timeout between two progress reports or heartbeats of the handler; 0 means none.",
  },
  cancelGraceMs: {
    ...TIMEOUT,
    default: 10 * SECOND_MS,
    places: EVERYWHERE,
    about: "Grace period for a handler to stop after it is aborted.",
  },
  tags: { kind: "tags", max: 16, places: TARGETS, about: "Tags to find the job by." },
  idempotencyKey: {
    ...KEY,
    about:
      "The same key with the same job returns the first one; with another job it is refused as " +
      "idempotency_conflict. It lasts until 24 hours after the job has ended, by default.",
  },
  uniqueKey: { ...KEY, about: "At most one unfinished job holds this key." },
  onConflict: {
    kind: "choice",
    choices: ["return_existing", "reject"],
    default: "return_existing",
    about: "What happens when another unfinished job holds the unique key.",
  },
  uniqueScope: {
    kind: "choice",
    choices: ["task", "namespace"],
    default: "task",
    isStored: true,
    about: "With namespace, jobs of other tasks that also say so share the unique key.",
  },
  debounce: {
    kind: "group",
    fields: DEBOUNCE,
    typeName: "Debounce",
    excludes: ["delayMs", "runAt", "uniqueKey"],
    about: "Calls with one key become one job or run, with the input and options of the last call.",
  },
  inputContentType: { ...KEY, about: "Content type of an input that is bytes, not JSON." },
  requires: {
    ...LABELS,
    places: EVERYWHERE,
    about: "Only workers with these labels run the job; >=2.1 is a minimum version.",
  },
  prefers: {
    ...LABELS,
    places: EVERYWHERE,
    about: "Workers with these labels get the job first, if they have a free slot.",
  },
  slots: {
    kind: "integer",
    min: 1,
    max: 10_000,
    default: 1,
    places: EVERYWHERE,
    about: "Slots of its worker that the job takes while it runs.",
  },
  idempotent: {
    kind: "boolean",
    isStored: true,
    places: TASKS_AND_TARGETS,
    about: "If false, here or in the task, an attempt that may have had its effect is the last.",
  },
  retentionMs: {
    ...RETENTION,
    about:
      "Deletes the job this long after it has succeeded or was cancelled, if the server's retention is not over earlier.",
  },
  deadRetentionMs: {
    ...RETENTION,
    about: "Deletes a dead job this long after its end, even if it was not dismissed.",
  },
  fillSecrets: {
    kind: "boolean",
    flag: "--fill-secrets",
    about:
      "Replaces the text ${secret.name} in the input by that secret, even if a user has typed it. " +
      "In an SDK, secret(name) needs no option.",
  },
} as const satisfies OptionTable;

const RUN_LIMIT = {
  key: { ...KEY, kind: "text", isRequired: true, about: "Concurrency key." },
  count: {
    kind: "integer",
    min: 1,
    max: 10_000,
    isRequired: true,
    about: "Maximum number of concurrent runs with this key.",
  },
} as const satisfies OptionTable;

export const RUN_OPTIONS = {
  version: {
    kind: "integer",
    min: 1,
    max: 2 ** 31 - 1,
    flag: "--workflow-version <n>",
    about: "Version of the workflow, if not the latest.",
  },
  correlationId: {
    ...KEY,
    about: "An id of yours, such as that of an order, to find the run by.",
  },
  tags: {
    kind: "tags",
    max: JOB_OPTIONS.tags.max,
    flag: "--tag <tags...>",
    about: "Tags to find the run by.",
  },
  idempotencyKey: {
    ...KEY,
    kind: "text",
    about: "The same key with the same request returns the first run.",
  },
  limit: { kind: "group", fields: RUN_LIMIT, about: "Concurrency limit for runs with one key." },
  whenFull: {
    kind: "choice",
    choices: ["wait", "refuse", "drop", "replace"],
    default: "wait",
    about: "What happens beyond the limit: drop cancels the new run, replace the others.",
  },
  delayMs: {
    ...DELAY,
    about: "Delay of the first steps and the timeout. The run counts for its limit at once.",
  },
  runAt: { ...JOB_OPTIONS.runAt, about: "When the first steps and the timeout start." },
  debounce: { ...JOB_OPTIONS.debounce, excludes: ["delayMs", "runAt"] },
  uniqueKey: {
    ...KEY,
    excludes: ["debounce"],
    about:
      "If an unfinished run of the workflow has this key, that run is returned. Messages can be addressed to it.",
  },
  onConflict: {
    kind: "choice",
    choices: ["return_existing", "reject", "start_after"],
    default: "return_existing",
    about: "If an unfinished run has the unique key: return it, fail, or start when it has ended.",
  },
} as const satisfies OptionTable;

type Rows = typeof JOB_OPTIONS;
type PlacesOf<Row> = Row extends { readonly places: readonly (infer At)[] } ? At : never;

export type RowsAt<At extends Place> = {
  [Name in keyof Rows as At extends PlacesOf<Rows[Name]> ? Name : never]: Rows[Name];
};

/** The job options that can be set at a {@link Place}, such as a task or a schedule. */
export function optionsAt<At extends Place>(place: At): RowsAt<At>;
export function optionsAt(place: Place): OptionTable {
  const rows = Object.entries<Option>(JOB_OPTIONS);
  return Object.fromEntries(rows.filter(([, { places }]) => places?.includes(place)));
}
