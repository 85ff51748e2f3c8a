/**
 * What follows from a job's spec and its task's definition, without I/O: the job's queue, the optional columns of its row, its keys, and
 * the fingerprint that recognises a repeated submit.
 */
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
import { isFollowUpKey } from "./follow-up-key.ts";

/** Where jobs go that name no queue. */
export const DEFAULT_QUEUE = "default";
export { SYSTEM_QUEUE };
/** Jobs of that queue that a server runs itself: events that Conductor workflows publish. */
export const EVENT_TASK = "conductor-event";
/** The built-in tasks that the servers' own workers run in the system queue. */
export const SYSTEM_TASKS: ReadonlySet<string> = new Set(["script", "jq", "http"]);

/** A job's queue: that of its spec, else that of its task, else the default. */
export function queueOf(spec: Pick<JobSpec, "queue">, task: TaskDefinition | undefined): string {
  // `checkSpec` refuses a status job that names the system queue. It must not get there through its task's queue either.
  const isReserved = task?.name === STATUS_TASK && task.queue === SYSTEM_QUEUE;
  return spec.queue ?? (isReserved ? undefined : task?.queue) ?? DEFAULT_QUEUE;
}

/** The optional properties of a new job. A job without any takes the shortest insert. */
export interface NewJobExtra {
  readonly delayMs?: number | undefined;
  readonly runAt?: Date | undefined;
  readonly queueTimeoutMs?: number | undefined;
  readonly deadlineMs?: number | undefined;
  readonly inputContentType?: string | undefined;
  readonly uniqueKey?: string | undefined;
  readonly tags?: readonly string[] | undefined;
  readonly options?: JobOptions | undefined;
  /** The attempts of a finished job with the same id, which this one continues. */
  readonly attemptsBefore?: number | undefined;
  readonly owner?: Owner | undefined;
  /** The permits that the job takes while it runs, by limit key. Such a job is in a limited lane. */
  readonly permits?: Permits | undefined;
  /** The job's fair share, if the keys of a limit share a queue by weight. */
  readonly share?: FairShare | undefined;
  /** The job's limits whose `whenFull` refuses, drops or replaces jobs instead of letting them wait. */
  readonly caps?: readonly Cap[] | undefined;
  /** The ordered limit keys in which the job takes a ticket. */
  readonly orderedKeys?: readonly string[] | undefined;
  /** All its ordered limits count batches, so consecutive jobs of one key can run in one batch. */
  readonly batchesTickets?: boolean;
  /** One of the job's ordered keys is a list, which is probably a mistake. Baton reports that as the risk `order_list_key`. */
  readonly hasListKey?: boolean;
  /** The job is inserted in the state `waiting`, with this value of `waits_for`, unless it is delayed. */
  readonly waitsFor?: string | undefined;
}

/** Whether a job may conflict with another one. */
export function hasKey(spec: JobSpec): boolean {
  return (spec.idempotencyKey ?? spec.uniqueKey ?? spec.debounce) !== undefined;
}

/** The unique indexes cover all namespaces, so the stored key starts with the namespace. */
export function storedUniqueKey(namespaceId: number, uniqueKey: string): string {
  return `${namespaceId}:${uniqueKey}`;
}

/** Each task has its own debounce keys. Keys have no control characters, so the two parts stay apart. */
export function debounceKeyOf({
  task,
  debounce,
}: {
  readonly task?: string | undefined;
  readonly debounce?: { readonly key: string } | undefined;
}): string | undefined {
  return debounce && `${task}\n${debounce.key}`;
}

/**
 * Pairs each spec with its index in the caller's request, so that errors name the right item.
 *
 * @param unread items of the request that could not be parsed, and so are missing from `specs`
 */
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

/**
 * Returns a problem if an earlier job or run of the same call has one of this spec's keys.
 *
 * @param keys the index of each key so far, by field and key. This spec's keys are added
 */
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

/** The delay that remains after the time that the job has already spent in an outbox. */
export function delayLeftMs({
  delayMs = 0,
  waitedMs = 0,
}: Pick<JobSpec, "delayMs" | "waitedMs">): number {
  return Math.max(0, delayMs - waitedMs);
}

/** The optional properties of a new job, with its task's defaults filled in; undefined when it has none. */
export function newJobExtra(
  spec: JobSpec,
  task: TaskDefinition,
  namespaceId: number,
  { permits, share, caps, orderedKeys, batchesTickets, hasListKey }: Partial<PermitsOfJob> = {},
): NewJobExtra | undefined {
  const { runAt, inputContentType, uniqueKey } = spec;
  const delayMs =
    delayLeftMs({ delayMs: spec.debounce?.delayMs ?? spec.delayMs, waitedMs: spec.waitedMs }) ||
    // A debounce delay is at least 1 ms, so none is left only if the job has spent it in an outbox (`waitedMs`). The job then keeps 1 ms.
    // The job may have to wait for its predecessor, and only scheduled jobs are checked for that. With no delay the job would be queued at once,
    // and could run beside the earlier job of its key.
    (spec.debounce && 1);
  const queueTimeoutMs = (spec.queueTimeoutMs ?? task.queueTimeoutMs) || undefined;
  const deadlineMs = (spec.deadlineMs ?? task.deadlineMs) || undefined;
  const tags = spec.tags?.length ? spec.tags : undefined;
  // The task's retry policy is normally not copied to the job. But the statement that ends a job at its queue timeout sees only the job's
  // row, so `isTimeoutFatal`, which only translated Conductor definitions set, must be there. Otherwise the job would die with
  // `queue_timed_out` instead of `fatal_timeout`, and its Conductor workflow would not count that as a timeout. If the task has no policy,
  // the spec's fallback is stored, or it would be lost.
  const needsPolicy = queueTimeoutMs !== undefined && task.retry?.isTimeoutFatal === true;
  const retry =
    needsPolicy || task.retry === undefined ? (task.retry ?? spec.fallback?.retry) : undefined;
  const own = jobOptions(retry === undefined ? spec : { ...spec, retry: spec.retry ?? retry });
  // The job keeps its task's `idempotent: false`, so that it is not repeated after a rollback to code without the declaration.
  const declared = isAtMostOnce(task) ? { ...own, idempotent: false } : own;
  // The trigger that notes when to delete a finished job sees only the job's row, so the task's retention is copied too.
  const { retentionMs = task.retentionMs, deadRetentionMs = task.deadRetentionMs } = spec;
  const hasRetention = (retentionMs ?? deadRetentionMs) !== undefined;
  const options = hasRetention ? { ...declared, retentionMs, deadRetentionMs } : declared;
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
    uniqueKey: uniqueKey === undefined ? undefined : storedUniqueKey(namespaceId, uniqueKey),
    tags,
    options,
    permits,
    share,
    caps,
    orderedKeys,
    ...(batchesTickets && { batchesTickets }),
    ...(hasListKey && { hasListKey }),
  };
}

/**
 * Hashes a spec, to tell whether two submits with one idempotency key ask for the same job. What can differ between two sends of one
 * request is left out, such as the trace or the time in an outbox. Otherwise a retry would get `idempotency_conflict`.
 */
export function fingerprintOf(spec: JobSpec): Fingerprints {
  // An SDK has derived this key from a handler's job and from the request, without the start time, which each attempt computes anew.
  if (isFollowUpKey(spec.idempotencyKey)) return fingerprintsOf(() => [spec.task], undefined);
  const {
    idempotencyKey: _key,
    traceParent: _trace,
    startedBy: _startedBy,
    waitedMs: _waited,
    mayLackLimitKey: _lacks,
    followsAllJobs: _follows,
    retry,
    ...rest
  } = spec;
  // The Python SDK adds this tag to say how it will read the result. It does not make the job a different one.
  const tags = spec.tags?.filter((tag) => tag !== "batonq:exact");
  const around = (input = spec.input): unknown => {
    // An omitted queue or priority hashes like its default.
    const filled = {
      ...rest,
      isInOrder: undefined,
      mapping: undefined,
      // Some SDKs send these two and others do not, and stored fingerprints were made without them.
      uniqueScope: undefined,
      fillSecrets: undefined,
      input,
      // A list that had only that tag hashes like no list, or the same job would conflict with itself once the SDK adds the tag.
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

/** Whether a task has only the default options that the Conductor API gives to undefined tasks. */
export function isWithoutDefinition({ origin, retry }: TaskDefinition): boolean {
  return origin === undefined && retry?.isTimeoutFatal === true;
}

/** Whether an ordered limit applies to the job. */
export function isOrdered({ extra }: { readonly extra: NewJobExtra | undefined }): boolean {
  return extra?.orderedKeys !== undefined;
}
