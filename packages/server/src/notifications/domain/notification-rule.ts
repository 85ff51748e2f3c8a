/** Which events are told through which channels. */
import { storableText } from "../../base/cut-text.ts";
import {
  FieldReader,
  readBoolean,
  readInteger,
  readMember,
  readText,
  withoutUndefined,
} from "../../base/field-reader.ts";
import {
  CHANNELS_MAX,
  DESCRIPTION_CHARACTERS_MAX,
  EXPECTED_MS_MAX,
  EXPECTED_MS_MIN,
  NOTIFICATION_REPEAT_MS_MAX,
} from "../../base/limits.ts";
import { checkName, checkWorkName, type SpecProblem } from "../../base/names.ts";
import { checkMessageTemplate } from "./message-template.ts";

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
] as const;

/** What did not happen in time, of a task or a schedule. */
export const LATE_EVENTS = ["start_late", "finish_late", "run_missing"] as const;
export type LateEvent = (typeof LATE_EVENTS)[number];

export type NotificationEvent = (typeof NOTIFICATION_EVENTS)[number] | LateEvent;

export function isLateEvent(event: string): event is LateEvent {
  return LATE_EVENTS.some((late) => late === event);
}

/** What should happen, in milliseconds. */
export interface Expectations {
  /** A job starts so soon after it could. */
  readonly startWithinMs?: number | undefined;
  /** A job ends so soon after it was submitted. */
  readonly finishWithinMs?: number | undefined;
  /** A job succeeds at least this often. */
  readonly runEveryMs?: number | undefined;
}

export interface NotificationRule {
  readonly name: string;
  readonly events: readonly (typeof NOTIFICATION_EVENTS)[number][];
  /** Of the tasks or schedules that the rule names. */
  readonly expect?: Expectations | undefined;
  /** Names, or beginnings of names with a star behind: `mail-*`. Absent: all. */
  readonly tasks?: readonly string[] | undefined;
  readonly queues?: readonly string[] | undefined;
  readonly schedules?: readonly string[] | undefined;
  readonly workflows?: readonly string[] | undefined;
  readonly workers?: readonly string[] | undefined;
  readonly channels: readonly string[];
  /** How long to collect events about one subject before the first message. @default NOTIFICATION_GROUP_MS_DEFAULT */
  readonly groupMs?: number | undefined;
  /** Least time between two messages about one subject. @default NOTIFICATION_REPEAT_MS_DEFAULT */
  readonly repeatMs?: number | undefined;
  /** Whether messages also go out in quiet hours. */
  readonly isUrgent?: boolean | undefined;
  /** Templates of its messages, see message-template.ts. Those that tell of an end have their own text. */
  readonly title?: string | undefined;
  readonly text?: string | undefined;
}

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

export const RULE_FIELDS = [
  "name",
  "events",
  "expect",
  "tasks",
  "queues",
  "schedules",
  "workflows",
  "workers",
  "channels",
  "groupMs",
  "repeatMs",
  "isUrgent",
  "title",
  "text",
] as const satisfies readonly (keyof NotificationRule)[];

export const EXPECT_FIELDS = [
  "startWithinMs",
  "finishWithinMs",
  "runEveryMs",
] as const satisfies readonly (keyof Expectations)[];

const NAMES_MAX = 100;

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
  const reader = new FieldReader(value, path, RULE_FIELDS);
  const { problems } = reader;
  const name = reader.field("name", readText) ?? "";
  const badName = checkName(`${path}.name`, name);
  if (badName !== undefined) problems.push(badName);
  if (!reader.has("channels")) reader.refuse(`${path}.channels`, "a list", undefined);
  if (!reader.has("events") && !reader.has("expect")) {
    reader.note(path, "must have events or expect, got neither");
  }
  if (reader.has("expect") && !reader.has("tasks") && !reader.has("schedules")) {
    reader.note(path, "must have tasks or schedules with expect, got neither");
  }
  const rule: NotificationRule = {
    name,
    events: reader.list("events", NAMES_MAX, readMember(NOTIFICATION_EVENTS)) ?? [],
    expect: reader.field("expect", (_, expected, field) => {
      const fields = new FieldReader(expected, field, EXPECT_FIELDS, problems);
      return withoutUndefined({
        startWithinMs: fields.field("startWithinMs", readInteger(EXPECTED_MS_MIN, EXPECTED_MS_MAX)),
        finishWithinMs: fields.field(
          "finishWithinMs",
          readInteger(EXPECTED_MS_MIN, EXPECTED_MS_MAX),
        ),
        runEveryMs: fields.field("runEveryMs", readInteger(EXPECTED_MS_MIN, EXPECTED_MS_MAX)),
      });
    }),
    tasks: reader.list("tasks", NAMES_MAX, readPattern),
    queues: reader.list("queues", NAMES_MAX, readPattern),
    schedules: reader.list("schedules", NAMES_MAX, readPattern),
    workflows: reader.list("workflows", NAMES_MAX, readPattern),
    workers: reader.list("workers", NAMES_MAX, readPattern),
    channels:
      reader.list("channels", CHANNELS_MAX, (_, channel, field) =>
        typeof channel === "string" && channels.has(channel)
          ? channel
          : reader.refuse(field, `one of the channels (${[...channels].join(", ")})`, channel),
      ) ?? [],
    groupMs: reader.field("groupMs", readInteger(0, NOTIFICATION_REPEAT_MS_MAX)),
    repeatMs: reader.field("repeatMs", readInteger(0, NOTIFICATION_REPEAT_MS_MAX)),
    isUrgent: reader.field("isUrgent", readBoolean),
    title: reader.field("title", readTemplate),
    text: reader.field("text", readTemplate),
  };
  return problems.length > 0
    ? { kind: "problems", problems }
    : { kind: "rule", rule: withoutUndefined(rule) };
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

function readTemplate(reader: FieldReader, value: unknown, field: string): string | undefined {
  if (typeof value !== "string" || value === "" || value.length > DESCRIPTION_CHARACTERS_MAX) {
    const expected = `text of 1 to ${DESCRIPTION_CHARACTERS_MAX} characters`;
    return reader.refuse(field, expected, value);
  }
  if (storableText(value) !== value) {
    return reader.refuse(field, "text without NUL and lone surrogates", value);
  }
  const problem = checkMessageTemplate(field, value);
  if (problem === undefined) return value;
  reader.problems.push(problem);
  return undefined;
}

function readPattern(reader: FieldReader, value: unknown, field: string): string | undefined {
  const name = typeof value === "string" ? value.replace(/\*$/, "") : "";
  const isPattern = value === "*" || checkWorkName(field, name) === undefined;
  return typeof value === "string" && isPattern
    ? value
    : reader.refuse(field, "a name or a prefix pattern (mail-*)", value);
}
