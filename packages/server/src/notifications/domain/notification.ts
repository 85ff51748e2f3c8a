/** Messages about events: what they say, and when they are sent. */
import { cutText, storableText } from "../../base/cut-text.ts";
import type { JobError } from "../../engine/jobs/domain/job.ts";
import { RISK_KINDS, RISKS } from "../../engine/risks/domain/risks.ts";
import type { Channel, ChannelKind } from "./channel.ts";
import { escaped, oneLine, printable } from "./message-markup.ts";
import { asTitle, fillMessageTemplate, type MessageTemplates } from "./message-template.ts";
import { RISK_EVENT, type NotificationEvent } from "./notification-rule.ts";

/** The name of the background loop for notifications. Metrics and the list of quarantined items show this name. */
export const NOTIFICATION_LOOP = "notifications";

/** What a rule has collected about one subject for one channel. */
export interface NotificationGroup {
  readonly namespace: string;
  readonly rule: string;
  readonly event: NotificationEvent;
  readonly subject: string;
  readonly count: number;
  readonly firstAt: Date;
  readonly lastAt: Date;
  /** Of the dashboard's server, ending in a slash. Absent: messages have no links. */
  readonly baseUrl?: string | undefined;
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
  readonly resolvedAt?: string | undefined;
  readonly jobs: readonly NotificationItem[];
  /** Absent in messages that release 0.1 has stored. */
  readonly runs?: readonly NotificationItem[] | undefined;
}

/** A job or a run that a message names. */
export interface NotificationItem {
  readonly id: string;
  /** Its page in the dashboard. */
  readonly url?: string | undefined;
  readonly correlationId?: string | undefined;
  /** The step at which a run failed. */
  readonly step?: string | undefined;
  readonly error?: Pick<JobError, "code" | "message"> | undefined;
}

/** What is stored of how a job or a run has ended. */
export interface EndedItem extends Omit<NotificationItem, "url" | "step"> {
  /** Null: no step has caused its error. Absent: the run does not say. */
  readonly failedStep?: string | null | undefined;
}

/** How an attempt to send a message ended for one destination. */
export type SendResult = {
  /** A phone number or an e-mail address. Absent: the result is that of the whole channel. */
  readonly recipient?: string | undefined;
} & (
  | { readonly kind: "delivered" }
  | {
      readonly kind: "failed";
      readonly error: string;
      /** Whether another attempt may succeed. */
      readonly isRetryable: boolean;
      /** The wait that the receiver asked for. */
      readonly retryAfterMs?: number | undefined;
    }
);

/** Sends a message. Ends within SEND_MS_MAX, and soon after `signal` aborts. @returns a result for each destination */
export type Send = (
  channel: Channel,
  id: string,
  message: NotificationMessage,
  signal: AbortSignal,
) => Promise<readonly SendResult[]>;

const ERROR_CHARACTERS_MAX = 500;
/** Five errors of this length fit into one chat message, with their links. */
const CHAT_ERROR_CHARACTERS_MAX = 200;

/** Whether the event is about runs. */
export function isRunEvent(event: NotificationEvent): boolean {
  return ["run_failed", "run_cancelled", "run_succeeded", "run_unresolved"].includes(event);
}

/**
 * The message about what a group has collected.
 *
 * @param items the jobs or runs to name
 * @param kind of the channel: what is markup there is escaped
 */
export function composeMessage(
  group: NotificationGroup,
  items: readonly EndedItem[],
  kind: ChannelKind,
  templates: MessageTemplates = {},
): NotificationMessage {
  const { event, subject, count, namespace, rule } = group;
  const shown = items.map((item) => shownItem(group, item));
  const facts = {
    ...{ event, namespace, rule, subject, count },
    firstAt: group.firstAt.toISOString(),
    lastAt: group.lastAt.toISOString(),
    jobs: isRunEvent(event) ? [] : shown,
    runs: isRunEvent(event) ? shown : [],
  };
  const usual = titleOf(event, subject, count);
  const lines = event === RISK_EVENT ? riskLines(group) : linesOf(shown, count, kind);
  const values = { ...facts, title: usual, text: [usual, ...lines].join("\n") };
  const fill = (template: string | undefined): string | undefined =>
    template === undefined ? undefined : fillMessageTemplate(template, values, kind);
  const title = asTitle(fill(templates.title) ?? escaped(usual, kind));
  const text = printable(fill(templates.text) ?? [title, ...escaped(lines, kind)].join("\n"));
  return { ...facts, isResolved: false, title, text };
}

function shownItem(
  { event, baseUrl, namespace }: NotificationGroup,
  { id, correlationId, error, failedStep }: EndedItem,
): NotificationItem {
  const shown = (text: string): string => storableText(cutText(text, ERROR_CHARACTERS_MAX));
  const step =
    isRunEvent(event) && error !== undefined && failedStep !== null
      ? (failedStep ?? stepInReleasedWords(error.message))
      : undefined;
  const page = `ui/${isRunEvent(event) ? "runs" : "jobs"}/${id}`;
  return {
    id,
    url: baseUrl && `${baseUrl}${page}${queryOf(namespace)}`,
    correlationId,
    step: step && shown(step),
    error: error && { code: shown(error.code), message: shown(error.message) },
  };
}

/** Releases up to 0.4 have stored the failed step of a run only in its error, once for each level of nesting. */
function stepInReleasedWords(message: string): string | undefined {
  return /^(?:Step (.+?) failed: )+/.exec(message)?.[1];
}

function queryOf(namespace: string): string {
  return namespace === "default" ? "" : `?namespace=${encodeURIComponent(namespace)}`;
}

/** A later server may know more kinds. */
function riskOf(subject: string) {
  const kind = RISK_KINDS.find((one) => one === subject);
  return kind && RISKS[kind];
}

/** The overview has the subjects, for those who may see them. */
function riskLines({ subject, baseUrl, namespace }: NotificationGroup): readonly string[] {
  return [
    riskOf(subject)?.remedy ?? [],
    baseUrl ? `${baseUrl}ui/${queryOf(namespace)}` : [],
  ].flat();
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
    runs: [],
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
    case "run_unresolved":
      return `${runs} ${have} unresolved steps`;
    case "tick_skipped":
      return `${subject} has skipped ${count === 1 ? "a tick" : `${count} ticks`}`;
    case "worker_lost":
      return `The worker ${subject} was lost${times}`;
    case "worker_left":
      return `The worker ${subject} has left${times}`;
    case RISK_EVENT:
      return riskOf(subject)?.what ?? subject;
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
  kind: ChannelKind,
  at: Date,
): NotificationMessage {
  const title = asTitle(escaped(`Resolved: ${resolvedText(group)}`, kind));
  const resolved = { isResolved: true, resolvedAt: at.toISOString(), title, text: title };
  return { ...composeMessage(group, [], kind), ...resolved };
}

function resolvedText({ event, subject }: NotificationGroup): string {
  if (event === RISK_EVENT) return titleOf(event, subject, 0);
  if (event === "start_late") return `jobs of ${subject} start in time again`;
  if (event === "finish_late") return `jobs of ${subject} finish in time again`;
  return `${subject} succeeds again`;
}

function linesOf(
  items: readonly NotificationItem[],
  count: number,
  kind: ChannelKind,
): readonly string[] {
  const lines = items.flatMap(({ id, url, error }) => {
    // On one line, so that it cannot pass for another item or for its link.
    const reason = oneLine(error === undefined ? "" : `${error.code}: ${error.message}`);
    // Chats format nothing inside a code span.
    const shown =
      kind === "slack"
        ? `\`${cutText(reason, CHAT_ERROR_CHARACTERS_MAX).replaceAll("`", "'")}\``
        : reason;
    return [reason === "" ? id : `${id}: ${shown}`, ...(url === undefined ? [] : [url])];
  });
  return count > items.length && items.length > 0
    ? [...lines, `and ${count - items.length} more`]
    : lines;
}

/** What became of an attempt to send a message. */
export interface DeliveryView {
  readonly at: Date;
  /** Of the message; the same for all attempts to send it. */
  readonly notificationId: string;
  readonly channel: string;
  readonly rule?: string | undefined;
  readonly title: string;
  readonly attempt: number;
  /** The phone number or e-mail address. */
  readonly recipient?: string | undefined;
  readonly outcome: "delivered" | "retry" | "failed";
  readonly durationMs: number;
  readonly error?: string | undefined;
}
