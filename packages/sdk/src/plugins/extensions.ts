/** What a plugin can add. docs/plugins.md says when each part is called, and what happens when it fails. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import type { EnqueueOptions } from "../jobs/enqueue-options.ts";
import type { Task } from "../jobs/task.ts";
import type { Middleware } from "../middleware/middleware.ts";

type Maybe<Value> = Value | Promise<Value>;
type ByName<Part> = Readonly<Record<string, Part>> | undefined;

/** Workers use `tasks` and the `run` of `middleware`; servers use the rest. */
export interface Extensions {
  readonly tasks?: readonly Task[] | undefined;
  readonly middleware?: readonly Middleware[] | undefined;
  /** By the `kind` of a notification channel. */
  readonly channels?: ByName<ChannelKind>;
  readonly sources?: ByName<EventSource>;
  readonly listeners?: ByName<EventListener>;
  /** By the prefix of the names of Conductor's events and sinks, such as `sqs` for `sqs:orders`. */
  readonly eventQueues?: ByName<EventQueue>;
  /** By the `kind` of a schedule's `custom` rule. */
  readonly rules?: ByName<RuleKind>;
  /** Permits, skips or changes a tick before it fires. It may be asked again after a crash. */
  readonly beforeTick?:
    | ((tick: DueTick, context: CallContext) => Maybe<TickVerdict | null | undefined | void>)
    | undefined;
  /** Called at the end of each tick, at least once. */
  readonly afterTick?: ((tick: EndedTick, context: CallContext) => unknown) | undefined;
  /** Called at shutdown, after all other parts. */
  readonly close?: (() => unknown) | undefined;
}

export interface CallContext {
  /** Aborted after the plugin's `timeoutMs`, and at shutdown. */
  readonly signal: AbortSignal;
}

/** A way to send notifications. */
export interface ChannelKind<Fields = unknown> {
  /** A synchronous validator of the channel's fields, without `name`, `kind` and `quietHours`. */
  readonly fields: StandardSchemaV1<unknown, Fields>;
  /** Never shown, and redacted in errors. */
  readonly secretFields?: readonly string[] | undefined;
  /**
   * Sends a message, at least once. Throw to have it retried, or `Fatal` to give up. A channel with a list `to` can return a
   * result for each recipient; a retry then has only the open ones.
   */
  send(delivery: ChannelDelivery<Fields>): Maybe<readonly RecipientResult[] | void>;
}

export interface ChannelDelivery<Fields> extends CallContext {
  /** The same for all attempts. */
  readonly id: string;
  readonly fields: Fields;
  readonly message: ChannelMessage;
}

/** What a webhook gets as `data`, with its event. */
export interface ChannelMessage {
  readonly event: string;
  readonly namespace: string;
  readonly title: string;
  readonly text: string;
  readonly isResolved: boolean;
  readonly count: number;
  readonly firstAt: string;
  readonly lastAt: string;
  readonly resolvedAt?: string | undefined;
  readonly jobs: readonly { readonly id: string; readonly url?: string | undefined }[];
  readonly runs?: ChannelMessage["jobs"] | undefined;
}

export type RecipientResult = { readonly recipient?: string | undefined } & (
  | { readonly kind: "delivered" }
  | {
      readonly kind: "failed";
      readonly error: string;
      readonly isRetryable: boolean;
      readonly retryAfterMs?: number | undefined;
    }
);

/** Turns messages from elsewhere into jobs, runs and signals. Every server polls it. */
export interface EventSource {
  /** Handles what has arrived. @returns milliseconds until the next poll, by default 1,000 */
  readonly poll: (context: SourceContext) => Maybe<number | void>;
}

/** Its methods resolve after the commit, and reject with an error that has a `code` of docs/errors.md. */
export interface SourceContext extends CallContext {
  /** @param job the body of `POST /api/v1/jobs`, as an object or as JSON in bytes */
  readonly enqueue: (job: SourceJob | Uint8Array, message: SourceMessage) => Promise<string>;
  readonly startRun: (workflow: string, input: unknown, message: SourceMessage) => Promise<string>;
  readonly signalRun: (
    signal: { readonly runId: string; readonly name: string; readonly payload?: unknown },
    message: SourceMessage,
  ) => Promise<void>;
  /** Whether an error of these calls concerns the message, so that a retry would fail again. */
  readonly isRefusal: (error: unknown) => boolean;
  /** Triggers a `poll` at once. The function can be kept and called later. */
  readonly wake: () => void;
  /** Reports the age of the oldest waiting message, for the metrics. */
  readonly reportLag: (lagMs: number) => void;
}

export interface SourceJob extends EnqueueOptions {
  readonly task: string;
  readonly input?: unknown;
}

export interface SourceMessage {
  /** Identifies the message in its namespace. A second call with it changes nothing. */
  readonly key: string;
  /** @default "default" */
  readonly namespace?: string | undefined;
}

/** A message broker for Conductor's event handlers, EVENT tasks and status listeners. `queue` is what follows the first colon. */
export interface EventQueue {
  /** Resolves when the broker has the message. Throw to have it retried, or `Fatal` to give up. */
  readonly publish: (queue: string, message: QueueMessage, context: CallContext) => unknown;
  /** Passes messages to `receive` until the signal aborts. Every server calls it for each queue with a handler, and again when it ends. */
  readonly consume?: ((queue: string, context: QueueContext) => Promise<void>) | undefined;
}

export interface QueueMessage {
  /** The same for all attempts. */
  readonly id: string;
  readonly body: string;
  /** For brokers that partition. */
  readonly key: Uint8Array;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

export interface QueueContext {
  /** Aborted when the queue has no handler left, and at shutdown. */
  readonly signal: AbortSignal;
  /** Resolves when the message is stored or quarantined: acknowledge it then. A repeat with the same `id` and body changes nothing. */
  readonly receive: (body: Uint8Array, id?: string) => Promise<void>;
}

/** Gets events in order and at least once, on one server at a time. It has `handle` or `handleMany`. */
export interface EventListener {
  /** Such as `job_dead`. @default all */
  readonly events?: readonly string[] | undefined;
  readonly handle?: ((event: BatonEvent, context: CallContext) => unknown) | undefined;
  /** Gets up to 256 KiB of events. A batch that fails is halved. */
  readonly handleMany?:
    | ((events: readonly BatonEvent[], context: CallContext) => unknown)
    | undefined;
  /** Calls for one event before it is quarantined. With `Infinity`, only `Fatal` quarantines it. @default 3 */
  readonly maxAttempts?: number | undefined;
  /** Name of the listener's stored position. A new name starts with the events from now on. @default the listener's name */
  readonly cursor?: string | undefined;
}

/** A change of a job, run, schedule or worker. */
export interface BatonEvent {
  /** The same each time it is delivered. */
  readonly id: string;
  readonly at: string;
  readonly event: string;
  readonly namespace: string;
  readonly jobId?: string;
  readonly task?: string;
  readonly queue?: string;
  readonly attempt?: number;
  readonly runId?: string;
  readonly workflow?: string;
  readonly scheduleId?: string;
  readonly worker?: string;
}

/** A way to say when a schedule ticks. */
export interface RuleKind<Options = unknown> {
  /** A synchronous validator of the rule's `options`. */
  readonly options: StandardSchemaV1<unknown, Options>;
  /**
   * The first tick after an instant, or undefined when none follows. Synchronous and deterministic: all servers must get the
   * same answer at any time.
   */
  next(after: Date, options: Options, timeZone: string): Date | undefined;
}

interface TickOfSchedule {
  readonly namespace: string;
  readonly schedule: string;
  readonly nominalAt: Date;
  readonly cause: "rule" | "run_now" | "backfill";
}

export interface DueTick extends TickOfSchedule, Required<TickChange> {
  /** Of the job or run that it will start. */
  readonly id: string;
  /** A task, or `workflow:` and the name of a workflow. */
  readonly task: string;
}

export interface TickChange {
  readonly input?: unknown;
  readonly queue?: string | undefined;
  readonly priority?: number | undefined;
  readonly tags?: readonly string[] | undefined;
}

/** A change of the tick, or `skip` with a reason for the schedule's history. */
export type TickVerdict = TickChange | { readonly skip: string };

export interface EndedTick extends TickOfSchedule {
  /** The same each time it is delivered. */
  readonly id: string;
  readonly endedAt: Date;
  readonly outcome: "succeeded" | "failed" | "cancelled" | "skipped";
  /** Of its job or run. */
  readonly jobId: string | undefined;
  /** Why it failed or was skipped. */
  readonly reason: string | undefined;
  /** Above 1 for a range of skipped ticks. */
  readonly count: number;
}

/** Gives `send` the types of `fields`. */
export function channelKind<Fields>(kind: ChannelKind<Fields>): ChannelKind {
  return kind;
}

/** Gives `next` the types of `options`. */
export function ruleKind<Options>(kind: RuleKind<Options>): RuleKind {
  return kind;
}
