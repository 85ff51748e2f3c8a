/** Schedules, ticks and calendars from and to messages. */
import type {
  Calendar as CalendarMessage,
  PlannedTick,
  Schedule as ScheduleMessage,
  ScheduleRule as RuleMessage,
  ScheduleSpec as SpecMessage,
} from "@baton/sdk/contract";
import { AppError } from "../../../base/errors.ts";
import { parseJsonText } from "../../../base/json/json-text.ts";
import type { ScheduleRequest } from "../../../schedules/domain/schedule-spec.ts";
import type { ScheduleView } from "../../../schedules/domain/schedule-view.ts";
import type { Tick } from "../../../schedules/domain/tick.ts";
import { jobTargetOf } from "../../job-target.ts";
import { jobSpecFromMessage } from "../../../requests/job-spec-message.ts";
import { isEmpty, presentText, requireJson } from "../../../requests/present.ts";
import type { Fields } from "../serve.ts";
import { wantsMessage } from "../task-message.ts";

/** @throws AppError invalid_argument, malformed_json, payload_too_large */
export function scheduleFromMessage(
  { name, description, rule, policy, job }: SpecMessage,
  payloadBytesMax: number,
): ScheduleRequest {
  if (job === undefined) {
    throw new AppError("invalid_argument", "job is required, got a schedule without it", {
      field: "job",
    });
  }
  return {
    name,
    description: presentText(description),
    rule: ruleFromMessage(rule),
    policy: present({ ...policy }),
    job: jobTargetOf(jobSpecFromMessage(job, payloadBytesMax)),
  };
}

/**
 * Converts a rule to its JSON form. Empty texts and lists are left out, because protobuf cannot tell them from absent ones. Keep the order
 * of the fields: the stored hashes of schedules depend on it.
 */
export function ruleFromMessage(rule: RuleMessage | undefined): unknown {
  if (rule === undefined) return {};
  const { every, custom, calendars } = rule;
  const clockChange = present({ skipped: rule.skippedTimes, doubled: rule.doubledTimes });
  return present({
    cron: rule.cron,
    dialect: rule.dialect,
    every: every && present({ intervalMs: every.intervalMs, anchorAt: every.anchorAt }),
    at: rule.at,
    custom: custom && { kind: custom.kind, options: optionsOf(custom.options) },
    timeZone: rule.timeZone,
    clockChange: Object.keys(clockChange).length === 0 ? undefined : clockChange,
    calendars:
      calendars &&
      present({
        leaveOut: calendars.leaveOut,
        keep: calendars.keep,
        isMovedToNextDay: calendars.isMovedToNextDay || undefined,
      }),
    startAt: rule.startAt,
    endAt: rule.endAt,
    tickCount: rule.tickCount,
    spreadMs: rule.spreadMs,
  });
}

function optionsOf(text: string): unknown {
  if (text === "") return undefined;
  return requireJson(parseJsonText(Buffer.from(text)), "rule.custom.options").value;
}

export function scheduleMessage(view: ScheduleView): Fields<ScheduleMessage> {
  const {
    rule,
    target: { job },
    source,
  } = view;
  const { skipped: skippedTimes, doubled: doubledTimes } = rule.clockChange ?? {};
  const custom = rule.custom && { ...rule.custom, options: JSON.stringify(rule.custom.options) };
  const spec = {
    ...view,
    rule: { ...rule, skippedTimes, doubledTimes, custom },
    job: {
      ...job,
      input: Buffer.from(job.input),
      wants: wantsMessage(job),
      traceParent: undefined,
      startedBy: undefined,
    },
  };
  return { ...view, spec, source: source?.name, sourceVersion: source?.version };
}

export function plannedTickMessage({ nominalMs, dueMs, clockChange }: Tick): Fields<PlannedTick> {
  const { kind, localTime } = clockChange ?? {};
  return { nominalAt: new Date(nominalMs), dueAt: new Date(dueMs), clockChange: kind, localTime };
}

export function calendarFromMessage(calendar: CalendarMessage): unknown {
  return present({ ...calendar });
}

/** Without empty texts and lists. */
function present(fields: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  return Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== undefined && !isEmpty(value)),
  );
}
