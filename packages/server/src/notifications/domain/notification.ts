/** Messages about events: what they say, and when they are sent. */
import { cutText } from "../../base/cut-text.ts";
import type { JobError } from "../../engine/domain/job.ts";
import type { Channel, ChannelKind } from "./channel.ts";
import {
  asTitle,
  escaped,
  fillMessageTemplate,
  type MessageTemplates,
} from "./message-template.ts";
import type { NotificationEvent } from "./notification-rule.ts";

/** What a rule has collected about one subject for one channel. */
export interface NotificationGroup {
  readonly namespaceId: number;
  readonly rule: string;
  readonly channel: string;
  readonly event: NotificationEvent;
  readonly subject: string;
  readonly count: number;
  readonly firstAt: Date;
  readonly lastAt: Date;
  readonly jobIds: readonly string[];
  readonly reason: string | undefined;
}

/** What is sent. It stays the same through all attempts to send it. */
export interface NotificationMessage {
  readonly event: NotificationEvent | "test";
  /** Whether it tells that something is over. */
  readonly isResolved: boolean;
  readonly namespace: string;
  readonly rule?: string | undefined;
  readonly subject?: string | undefined;
  readonly title: string;
  readonly text: string;
  readonly count: number;
  /** Instants as JSON has them. */
  readonly firstAt: string;
  readonly lastAt: string;
  readonly jobs: readonly NotificationJob[];
}

export interface NotificationJob {
  readonly id: string;
  readonly error?: Pick<JobError, "code" | "message"> | undefined;
}

/** How an attempt to send a message ended. */
export type SendResult =
  | { readonly kind: "delivered" }
  | {
      readonly kind: "failed";
      readonly error: string;
      /** Whether another attempt may succeed. */
      readonly isRetryable: boolean;
    };

/** Sends a message. Does not throw; ends within SEND_MS_MAX, and soon after `signal` aborts. */
export type Send = (
  channel: Channel,
  id: string,
  message: NotificationMessage,
  signal: AbortSignal,
) => Promise<SendResult>;

const ERROR_CHARACTERS_MAX = 500;

/**
 * The message about what a group has collected.
 *
 * @param jobs those of the group that are kept still
 * @param kind of the channel: what is markup there is escaped
 */
export function composeMessage(
  group: NotificationGroup,
  namespace: string,
  jobs: readonly NotificationJob[],
  kind: ChannelKind,
  templates: MessageTemplates = {},
): NotificationMessage {
  const { event, subject, count, firstAt, lastAt, rule } = group;
  const shown = jobs.map(({ id, error }) => ({
    id,
    ...(error && {
      error: { code: error.code, message: cutText(error.message, ERROR_CHARACTERS_MAX) },
    }),
  }));
  const usual = titleOf(event, subject, count);
  const usualText = [usual, ...linesOf(shown, count)].join("\n");
  const [from, to] = [firstAt.toISOString(), lastAt.toISOString()];
  const fill = (template: string | undefined): string | undefined => {
    if (template === undefined) return undefined;
    const values = { event, subject, count, namespace, rule, jobs: shown, firstAt: from };
    const more = { lastAt: to, title: usual, text: usualText };
    return fillMessageTemplate(template, { ...values, ...more }, kind);
  };
  const title = asTitle(fill(templates.title) ?? escaped(usual, kind));
  return {
    event,
    isResolved: false,
    namespace,
    rule,
    subject,
    title,
    text: fill(templates.text) ?? [title, ...escaped(linesOf(shown, count), kind)].join("\n"),
    count,
    firstAt: from,
    lastAt: to,
    jobs: shown,
  };
}

/** What `baton channels test` sends. */
export function testMessage(namespace: string, now: Date): NotificationMessage {
  const title = "This is a test message from Baton";
  const at = now.toISOString();
  return {
    event: "test",
    isResolved: false,
    namespace,
    title,
    text: title,
    count: 1,
    firstAt: at,
    lastAt: at,
    jobs: [],
  };
}

function titleOf(event: NotificationEvent, subject: string, count: number): string {
  const jobs = count === 1 ? `A job of ${subject}` : `${count} jobs of ${subject}`;
  const runs = count === 1 ? `A run of ${subject}` : `${count} runs of ${subject}`;
  const have = count === 1 ? "has" : "have";
  const times = count === 1 ? "" : ` ${count} times`;
  switch (event) {
    case "job_dead":
      return `${jobs} ${count === 1 ? "is" : "are"} dead`;
    case "job_cancelled":
      return `${jobs} ${have} been cancelled`;
    case "job_succeeded":
      return `${jobs} ${have} succeeded`;
    case "run_failed":
      return `${runs} ${have} failed`;
    case "run_cancelled":
      return `${runs} ${have} been cancelled`;
    case "run_succeeded":
      return `${runs} ${have} succeeded`;
    case "tick_skipped":
      return `${subject} has skipped ${count === 1 ? "a tick" : `${count} ticks`}`;
    case "worker_lost":
      return `The worker ${subject} was lost${times}`;
    case "worker_left":
      return `The worker ${subject} has left${times}`;
    case "start_late":
      return `${jobs} ${have} not started in time`;
    case "finish_late":
      return `${jobs} ${have} not finished in time`;
    case "run_missing":
      return `No job of ${subject} has succeeded in time`;
  }
}

/** The message that what a group told of is over. */
export function composeResolved(
  group: NotificationGroup,
  namespace: string,
  kind: ChannelKind,
): NotificationMessage {
  const title = escaped(`Resolved: ${resolvedText(group)}`, kind);
  return { ...composeMessage(group, namespace, [], kind), isResolved: true, title, text: title };
}

function resolvedText({ event, subject }: NotificationGroup): string {
  if (event === "start_late") return `jobs of ${subject} start in time again`;
  if (event === "finish_late") return `jobs of ${subject} finish in time again`;
  return `${subject} succeeds again`;
}

function linesOf(jobs: readonly NotificationJob[], count: number): readonly string[] {
  const lines = jobs.map(({ id, error }) =>
    error === undefined ? id : `${id}: ${error.code}: ${error.message}`,
  );
  return count > jobs.length && jobs.length > 0
    ? [...lines, `and ${count - jobs.length} more`]
    : lines;
}
