// Code generated from jobs/option-table.ts by npm run gen. DO NOT EDIT.
import type { WantedLabels } from "../jobs/option.ts";
import type { Duration } from "../time/duration.ts";
import type { Moment } from "../time/instant.ts";

/** How long to wait before the next attempt. */
export interface RetryPolicy {
  /** After n failures, fixed waits base, linear base · n, and exponential base · 2^(n−1). Takes fixed, linear or exponential. Default: exponential. */
  readonly strategy?: "fixed" | "linear" | "exponential" | undefined;
  /** First delay between attempts. Takes 0 ms to 1 d. Default: 1 s. */
  readonly baseMs?: number | undefined;
  /** First delay between attempts. Takes 0 ms to 1 d. Default: 1 s. */
  readonly base?: Duration | undefined;
  /** Longest delay between attempts, unless the first is longer. Takes 0 ms to 30 d. Default: 1 h. */
  readonly maxMs?: number | undefined;
  /** Longest delay between attempts, unless the first is longer. Takes 0 ms to 30 d. Default: 1 h. */
  readonly max?: Duration | undefined;
  /** Full jitter picks a random delay between 0 and the computed one. Takes full or none. Default: full. */
  readonly jitter?: "full" | "none" | undefined;
}

/** Calls with one key become one job or run, with the input and options of the last call. */
export interface Debounce {
  /** Debounce key. Each task and workflow has its own keys. Takes 1 to 255 characters. */
  readonly key: string;
  /** From the last call to the start. Takes 1 ms to 3650 d. */
  readonly delayMs?: number | undefined;
  /** From the last call to the start. Takes 1 ms to 3650 d. */
  readonly delay?: Duration | undefined;
  /** Longest time from the first call to the start. Takes delayMs to 3650 d. */
  readonly maxDelayMs?: number | undefined;
  /** Longest time from the first call to the start. Takes delayMs to 3650 d. */
  readonly maxDelay?: Duration | undefined;
}

export interface JobOptions {
  /** Queue of the job. Takes 1 to 128 letters, digits or _ - . : /. Default: default. */
  readonly queue?: string | undefined;
  /** Jobs with a higher priority start first. Takes -100 to 100. Default: 0. */
  readonly priority?: number | undefined;
  /** Delay until the earliest start. Takes 0 ms to 3650 d. */
  readonly delayMs?: number | undefined;
  /** Delay until the earliest start. Takes 0 ms to 3650 d. */
  readonly delay?: Duration | undefined;
  /** Earliest start. Not together with delayMs. Takes a time with an offset, such as 2026-11-22T14:00:00Z. */
  readonly runAt?: Moment | undefined;
  /** Failed attempts until the job is dead. Takes 1 to 1000. Default: 10. */
  readonly maxAttempts?: number | undefined;
  /** How long to wait before the next attempt. */
  readonly retry?: RetryPolicy | undefined;
  /** Timeout of one attempt; 0 means none. Takes 0 ms to 365 d. Default: 1 h. */
  readonly attemptTimeoutMs?: number | undefined;
  /** Timeout of one attempt; 0 means none. Takes 0 ms to 365 d. Default: 1 h. */
  readonly attemptTimeout?: Duration | undefined;
  /** Timeout from when the job is due until its first attempt starts; 0 means none. Takes 0 ms to 365 d. Default: 0. */
  readonly queueTimeoutMs?: number | undefined;
  /** Timeout from when the job is due until its first attempt starts; 0 means none. Takes 0 ms to 365 d. Default: 0. */
  readonly queueTimeout?: Duration | undefined;
  /** Deadline of the whole job, retries included; 0 means none. Takes 0 ms to 365 d. Default: 0. */
  readonly deadlineMs?: number | undefined;
  /** Deadline of the whole job, retries included; 0 means none. Takes 0 ms to 365 d. Default: 0. */
  readonly deadline?: Duration | undefined;
  /** Timeout between two progress reports or heartbeats of the handler; 0 means none. Takes 0 ms to 365 d. Default: 0. */
  readonly heartbeatTimeoutMs?: number | undefined;
  /** Timeout between two progress reports or heartbeats of the handler; 0 means none. Takes 0 ms to 365 d. Default: 0. */
  readonly heartbeatTimeout?: Duration | undefined;
  /** Grace period for a handler to stop after it is aborted. Takes 0 ms to 365 d. Default: 10 s. */
  readonly cancelGraceMs?: number | undefined;
  /** Grace period for a handler to stop after it is aborted. Takes 0 ms to 365 d. Default: 10 s. */
  readonly cancelGrace?: Duration | undefined;
  /** Tags to find the job by. Takes up to 16 tags of 1 to 128 characters. */
  readonly tags?: readonly string[] | undefined;
  /** The same key with the same job returns the first one; with another job it is refused as idempotency_conflict. It lasts until 24 hours after the job has ended, by default. Takes 1 to 255 characters. */
  readonly idempotencyKey?: string | undefined;
  /** At most one unfinished job holds this key. Takes 1 to 255 characters. */
  readonly uniqueKey?: string | undefined;
  /** What happens when another unfinished job holds the unique key. Takes return_existing or reject. Default: return_existing. */
  readonly onConflict?: "return_existing" | "reject" | undefined;
  /** With namespace, jobs of other tasks that also say so share the unique key. Takes task or namespace. Default: task. */
  readonly uniqueScope?: "task" | "namespace" | undefined;
  /** Calls with one key become one job or run, with the input and options of the last call. Not together with delayMs, runAt or uniqueKey. */
  readonly debounce?: Debounce | undefined;
  /** Content type of an input that is bytes, not JSON. Takes 1 to 255 characters. */
  readonly inputContentType?: string | undefined;
  /** Only workers with these labels run the job; >=2.1 is a minimum version. Takes up to 8 labels. */
  readonly requires?: WantedLabels | undefined;
  /** Workers with these labels get the job first, if they have a free slot. Takes up to 8 labels. */
  readonly prefers?: WantedLabels | undefined;
  /** Slots of its worker that the job takes while it runs. Takes 1 to 10000. Default: 1. */
  readonly slots?: number | undefined;
  /** If false, here or in the task, an attempt that may have had its effect is the last. Takes true or false. */
  readonly idempotent?: boolean | undefined;
  /** Deletes the job this long after it has succeeded or was cancelled, if the server's retention is not over earlier. Takes 60000 ms to 365 d. */
  readonly retentionMs?: number | undefined;
  /** Deletes the job this long after it has succeeded or was cancelled, if the server's retention is not over earlier. Takes 60000 ms to 365 d. */
  readonly retention?: Duration | undefined;
  /** Deletes a dead job this long after its end, even if it was not dismissed. Takes 60000 ms to 365 d. */
  readonly deadRetentionMs?: number | undefined;
  /** Deletes a dead job this long after its end, even if it was not dismissed. Takes 60000 ms to 365 d. */
  readonly deadRetention?: Duration | undefined;
  /** Replaces the text ${secret.name} in the input by that secret, even if a user has typed it. In an SDK, secret(name) needs no option. Takes true or false. */
  readonly fillSecrets?: boolean | undefined;
}

export interface RunOptions {
  /** Version of the workflow, if not the latest. Takes 1 to 2147483647. */
  readonly version?: number | undefined;
  /** An id of yours, such as that of an order, to find the run by. Takes 1 to 255 characters. */
  readonly correlationId?: string | undefined;
  /** Tags to find the run by. Takes up to 16 tags of 1 to 128 characters. */
  readonly tags?: readonly string[] | undefined;
  /** The same key with the same request returns the first run. Takes 1 to 255 characters. */
  readonly idempotencyKey?: string | undefined;
  /** Concurrency limit for runs with one key. */
  readonly limit?: {
    /** Concurrency key. Takes 1 to 255 characters. */
    readonly key: string;
    /** Maximum number of concurrent runs with this key. Takes 1 to 10000. */
    readonly count: number;
  } | undefined;
  /** What happens beyond the limit: drop cancels the new run, replace the others. Takes wait, refuse, drop or replace. Default: wait. */
  readonly whenFull?: "wait" | "refuse" | "drop" | "replace" | undefined;
  /** Delay of the first steps and the timeout. The run counts for its limit at once. Takes 0 ms to 3650 d. */
  readonly delayMs?: number | undefined;
  /** Delay of the first steps and the timeout. The run counts for its limit at once. Takes 0 ms to 3650 d. */
  readonly delay?: Duration | undefined;
  /** When the first steps and the timeout start. Not together with delayMs. Takes a time with an offset, such as 2026-11-22T14:00:00Z. */
  readonly runAt?: Moment | undefined;
  /** Calls with one key become one job or run, with the input and options of the last call. Not together with delayMs or runAt. */
  readonly debounce?: Debounce | undefined;
  /** If an unfinished run of the workflow has this key, that run is returned. Messages can be addressed to it. Not together with debounce. Takes 1 to 255 characters. */
  readonly uniqueKey?: string | undefined;
  /** If an unfinished run has the unique key: return it, fail, or start when it has ended. Takes return_existing, reject or start_after. Default: return_existing. */
  readonly onConflict?: "return_existing" | "reject" | "start_after" | undefined;
}
