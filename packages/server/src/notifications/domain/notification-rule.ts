/** Which events are told through which channels. */
import type { z } from "zod";

import { storableText } from "../../base/cut-text.ts";
import {
  CHANNELS_MAX,
  DESCRIPTION_CHARACTERS_MAX,
  EXPECTED_MS_MAX,
  EXPECTED_MS_MIN,
  NOTIFICATION_REPEAT_MS_MAX,
} from "../../base/limits.ts";
import { problemAt, checkWorkName, type SpecProblem } from "../../base/names.ts";
import { mustBe, readShape } from "../../base/shape/read-shape.ts";
import * as shape from "../../base/shape/shapes.ts";
import { checkMessageTemplate } from "./message-template.ts";

/** Its subject is a kind of risk. */
export const RISK_EVENT = "work_at_risk";

/** Events that people can be told of. */
export const NOTIFICATION_EVENTS = [
  "job_dead",
  "job_cancelled",
  "job_succeeded",
  "run_failed",
  "run_cancelled",
  "run_succeeded",
  "run_unresolved",
  "tick_skipped",
  "worker_lost",
  "worker_left",
  RISK_EVENT,
] as const;

/** What did not happen in time, of a task or a schedule. */
export const LATE_EVENTS = ["start_late", "finish_late", "run_missing"] as const;
export type LateEvent = (typeof LATE_EVENTS)[number];

export type NotificationEvent = (typeof NOTIFICATION_EVENTS)[number] | LateEvent;

export function isLateEvent(event: string): event is LateEvent {
  return LATE_EVENTS.some((late) => late === event);
}

const NAMES_MAX = 100;

const Pattern = shape.textThat(
  "a name or a prefix pattern (mail-*)",
  (pattern) => pattern === "*" || checkWorkName("", pattern.replace(/\*$/, "")) === undefined,
);
const Patterns = shape
  .list(Pattern, NAMES_MAX)
  .describe("Names or prefix patterns such as mail-*. Default: all.");
const ExpectedMs = shape.integer(EXPECTED_MS_MIN, EXPECTED_MS_MAX).optional();
const PauseMs = shape.integer(0, NOTIFICATION_REPEAT_MS_MAX);
const Template = shape
  .textThat(
    `text of 1 to ${DESCRIPTION_CHARACTERS_MAX} characters without NUL and lone surrogates`,
    (text) =>
      text !== "" && text.length <= DESCRIPTION_CHARACTERS_MAX && storableText(text) === text,
  )
  .check(shape.passing(checkMessageTemplate))
  .describe("A template for its messages. Those that report a recovery have their own text.");

const Expectations = shape.fields({
  startWithinMs: ExpectedMs.describe("Longest time from when a job could start until it does."),
  finishWithinMs: ExpectedMs.describe("Longest time from the submit of a job to its end."),
  runEveryMs: ExpectedMs.describe("A job succeeds at least this often."),
});

export const NotificationRule = shape.fields(
  {
    name: shape.plainName,
    events: shape.list(shape.oneOf(NOTIFICATION_EVENTS), NAMES_MAX).default([]),
    ...shape.optional({
      expect: Expectations.describe("What the rule's tasks or schedules should do."),
      tasks: Patterns,
      queues: Patterns,
      schedules: Patterns,
      workflows: Patterns,
      workers: Patterns,
    }),
    channels: shape.list(shape.text, CHANNELS_MAX),
    ...shape.optional({
      groupMs: PauseMs.describe("How long to collect a subject's events before the first message."),
      repeatMs: PauseMs.describe("Least time between two messages about one subject."),
      isUrgent: shape.flag.describe("Whether messages also go out in quiet hours."),
      title: Template,
      text: Template,
    }),
  },
  (rule, context) => {
    if (rule.events?.length === 0 && !("expect" in rule))
      shape.refuseAt(context, [], "must have events or expect, got neither");
    if ("expect" in rule && !("tasks" in rule) && !("schedules" in rule))
      shape.refuseAt(context, [], "must have tasks or schedules with expect, got neither");
  },
);
export type NotificationRule = z.output<typeof NotificationRule>;

/** Something that happened, as rules look at it. */
export interface Fact {
  readonly event: NotificationEvent;
  readonly namespaceId: number;
  /** What messages put together: the task of a job, the workflow of a run, the schedule of a tick, the name of a worker. */
  readonly subject: string;
  readonly task?: string | undefined;
  readonly queue?: string | undefined;
  readonly schedule?: string | undefined;
  readonly workflow?: string | undefined;
  readonly worker?: string | undefined;
  /** Of the job or run. */
  readonly id?: string | undefined;
  readonly at: Date;
}

/**
 * Stands for a rule where a task, a schedule or a workflow names a channel itself, in `notify`. No rule can have this name.
 */
export const NOTIFY_RULE = "(notify)";

/** What a channel is told that is named in `notify`. */
export const NOTIFY_EVENTS = [
  "job_dead",
  "run_failed",
  "run_unresolved",
] as const satisfies NotificationEvent[];

export type CheckedNotificationRule =
  | { readonly kind: "rule"; readonly rule: NotificationRule }
  | { readonly kind: "problems"; readonly problems: readonly SpecProblem[] };

/**
 * The rule in a JSON value, or everything that is wrong with it.
 *
 * @param path where the value stands in its request
 * @param channels names of all that there are
 */
export function checkNotificationRule(
  value: unknown,
  path: string,
  channels: ReadonlySet<string>,
): CheckedNotificationRule {
  const { value: rule, readable, problems } = readShape(NotificationRule, value, { path });
  const expected = `one of the channels (${[...channels].join(", ")})`;
  const unknown = (readable.channels ?? []).flatMap((name, index) =>
    channels.has(name) ? [] : problemAt(`${path}.channels[${index}]`, mustBe(expected, name)),
  );
  return rule === undefined || unknown.length > 0
    ? { kind: "problems", problems: [...problems, ...unknown] }
    : { kind: "rule", rule };
}

/** Whether a rule tells of such events, of whatever subject. */
export function tells(rule: NotificationRule, fact: Fact): boolean {
  return rule.events.some((event) => event === fact.event);
}

/** Whether a rule is about a fact. */
export function selects(rule: NotificationRule, fact: Fact): boolean {
  return (
    tells(rule, fact) &&
    fits(rule.schedules, fact.schedule) &&
    fits(rule.workflows, fact.workflow) &&
    fits(rule.workers, fact.worker) &&
    fits(rule.tasks, fact.task) &&
    fits(rule.queues, fact.queue)
  );
}

function fits(patterns: readonly string[] | undefined, name: string | undefined): boolean {
  if (patterns === undefined) return true;
  if (name === undefined) return false;
  return patterns.some((pattern) =>
    pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern,
  );
}
