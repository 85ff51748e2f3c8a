/** What follows from a job's spec alone, before anything is looked up or written. */
import { hasOpaque } from "@baton/sdk/internal";

import { fingerprintsOf, type Fingerprints } from "../../../base/json/fingerprints.ts";
import type { SpecProblem } from "../../../base/names.ts";
import { isAtMostOnce } from "./at-most-once.ts";
import { jobOptions, STATUS_TASK, SYSTEM_QUEUE, type JobOptions } from "./check-spec.ts";
import type { FairShare } from "../../limits/domain/fair-share.ts";
import type { Permits, PermitsOfJob } from "../../limits/domain/job-limit.ts";
import type { JobSpec } from "./job-spec.ts";
import type { Owner } from "./job.ts";
import type { TaskDefinition } from "../../queues/domain/task-view.ts";
import type { Cap } from "../../limits/domain/when-full.ts";

/** Where jobs go that name no queue. */
export const DEFAULT_QUEUE = "default";
export { SYSTEM_QUEUE };
/** Jobs of that queue that a server runs itself: events that workflows publish. */
export const EVENT_TASK = "conductor-event";
/** The built-in tasks of that worker. */
export const SYSTEM_TASKS: ReadonlySet<string> = new Set(["script", "jq", "http"]);

/** Where a job goes: where it says, else where its task says. */
export function queueOf(spec: Pick<JobSpec, "queue">, task: TaskDefinition | undefined): string {
  const isReserved = task?.name === STATUS_TASK && task.queue === SYSTEM_QUEUE;
  return spec.queue ?? (isReserved ? undefined : task?.queue) ?? DEFAULT_QUEUE;
}

/** What few jobs have. */
export interface NewJobExtra {
  readonly delayMs?: number | undefined;
  readonly runAt?: Date | undefined;
  readonly queueTimeoutMs?: number | undefined;
  readonly deadlineMs?: number | undefined;
  readonly inputContentType?: string | undefined;
  readonly uniqueKey?: string | undefined;
  readonly tags?: readonly string[] | undefined;
  readonly options?: JobOptions | undefined;
  /** Of a job that had finished under the same id. */
  readonly attemptsBefore?: number | undefined;
  readonly owner?: Owner | undefined;
  /** What it takes while it runs. Its lane is a limited one. */
  readonly permits?: Permits | undefined;
  /** Its part of a line that keys share. */
  readonly share?: FairShare | undefined;
  /** Limits that do not let it wait. */
  readonly caps?: readonly Cap[] | undefined;
  /** Those of its keys in which it takes a turn. */
  readonly orderedKeys?: readonly string[] | undefined;
  readonly batchesTurns?: boolean;
  readonly hasListKey?: boolean;
  /** It is inserted as waiting for this, unless it is delayed. */
  readonly waitsFor?: string | undefined;
}

/** Whether a job may conflict with another one. */
export function hasKey(spec: JobSpec): boolean {
  return (spec.idempotencyKey ?? spec.uniqueKey ?? spec.debounce) !== undefined;
}

/** Each task has its own debounce keys. Keys have no control characters, so the two parts stay apart. */
export function debounceKeyOf({
  task,
  debounce,
}: Partial<Pick<JobSpec, "task" | "debounce">>): string | undefined {
  return debounce && `${task}\n${debounce.key}`;
}

/** The jobs or runs of a call with their places in it; those between them could not be read. */
export function numberedSpecs<Spec>(
  specs: readonly Spec[],
  unread: readonly { readonly index: number }[],
): readonly { readonly spec: Spec; readonly index: number }[] {
  const unreadIndexes = new Set(unread.map(({ index }) => index));
  let index = -1;
  return specs.map((spec) => {
    do index += 1;
    while (unreadIndexes.has(index));
    return { spec, index };
  });
}

/** A key that an earlier job or run of the same call has, if there is one. @param keys of those before, by field and key */
export function repeatedKey(
  keys: Map<string, number>,
  spec: Partial<Pick<JobSpec, "task" | "idempotencyKey" | "uniqueKey" | "debounce">>,
  index: number,
): SpecProblem | undefined {
  let twin: SpecProblem | undefined;
  for (const [field, key, scoped = key] of [
    ["idempotencyKey", spec.idempotencyKey],
    ["uniqueKey", spec.uniqueKey],
    ["debounce.key", spec.debounce?.key, debounceKeyOf(spec)],
  ] as const) {
    if (key === undefined) continue;
    const before = keys.get(`${field} ${scoped}`);
    if (before === undefined) {
      keys.set(`${field} ${scoped}`, index);
      continue;
    }
    twin ??= {
      field,
      message: `${field} ${JSON.stringify(key)} is already used at index ${before}; keys must differ within one call`,
    };
  }
  return twin;
}

/** The part of a delay that has not passed in an outbox. */
export function delayLeftMs({
  delayMs = 0,
  waitedMs = 0,
}: Pick<JobSpec, "delayMs" | "waitedMs">): number {
  return Math.max(0, delayMs - waitedMs);
}

/** What a job has beyond the plain, with its task's definition filled in; undefined when it has nothing. */
export function newJobExtra(
  spec: JobSpec,
  task: TaskDefinition,
  namespaceId: number,
  { permits, share, caps, orderedKeys, batchesTurns, hasListKey }: Partial<PermitsOfJob> = {},
): NewJobExtra | undefined {
  const { runAt, inputContentType, uniqueKey } = spec;
  const delayMs =
    delayLeftMs({ delayMs: spec.debounce?.delayMs ?? spec.delayMs, waitedMs: spec.waitedMs }) ||
    // A debounced job is always scheduled first: it may have to wait for the one before it.
    (spec.debounce && 1);
  const queueTimeoutMs = (spec.queueTimeoutMs ?? task.queueTimeoutMs) || undefined;
  const deadlineMs = (spec.deadlineMs ?? task.deadlineMs) || undefined;
  const tags = spec.tags?.length ? spec.tags : undefined;
  // The statement that ends a job at its queue timeout sees only the job's row.
  const needsPolicy = queueTimeoutMs !== undefined && task.retry?.isTimeoutFatal === true;
  const retry =
    needsPolicy || task.retry === undefined ? (task.retry ?? spec.fallback?.retry) : undefined;
  const own = jobOptions(retry === undefined ? spec : { ...spec, retry: spec.retry ?? retry });
  const options = isAtMostOnce(task) ? { ...own, idempotent: false } : own;
  const isPlain =
    (delayMs ?? runAt ?? queueTimeoutMs ?? deadlineMs ?? inputContentType) === undefined &&
    (uniqueKey ?? tags ?? options ?? permits) === undefined;
  if (isPlain) return undefined;
  return {
    delayMs,
    runAt,
    queueTimeoutMs,
    deadlineMs,
    inputContentType,
    uniqueKey: uniqueKey === undefined ? undefined : `${namespaceId}:${uniqueKey}`,
    tags,
    options,
    permits,
    share,
    caps,
    orderedKeys,
    ...(batchesTurns && { batchesTurns }),
    ...(hasListKey && { hasListKey }),
  };
}

/** Tells whether two jobs with one idempotency key ask for the same. */
export function fingerprintOf(spec: JobSpec): Fingerprints {
  const { idempotencyKey: _key, traceParent: _trace, waitedMs: _waited, retry, ...rest } = spec;
  // It only says that Python will read the result.
  const tags = spec.tags?.filter((tag) => tag !== "batonq:exact");
  const around = (input = spec.input): unknown => {
    // What is left away means the same as its default.
    const filled = {
      ...rest,
      isInOrder: undefined,
      mapping: undefined,
      input,
      tags: tags?.length === 0 && spec.tags?.length === 1 ? undefined : tags,
      queue: spec.queue ?? DEFAULT_QUEUE,
      priority: spec.priority ?? 0,
      debounce: spec.debounce && [
        spec.debounce.key,
        spec.debounce.delayMs,
        spec.debounce.maxDelayMs,
      ],
      retry: retry && [retry.strategy, retry.baseMs, retry.maxMs, retry.jitter],
    };
    return Object.entries(filled)
      .filter(([, value]) => value !== undefined)
      .sort(([a], [b]) => (a < b ? -1 : 1));
  };
  const isJson = spec.inputContentType === undefined || hasOpaque(spec.input);
  return fingerprintsOf(around, isJson ? spec.input : undefined);
}

/** Whether a task has only the default options that a compatibility API gives to undefined tasks. */
export function isWithoutDefinition({ origin, retry }: TaskDefinition): boolean {
  return origin === undefined && retry?.isTimeoutFatal === true;
}

/** Whether an ordered limit applies to the job. */
export function isOrdered({ extra }: { readonly extra: NewJobExtra | undefined }): boolean {
  return extra?.orderedKeys !== undefined;
}
