/** Says in words when a rule ticks. Common cron lines have phrases of their own; the others are read by cronstrue. */
import cronstrue from "cronstrue";

import { showLocalTime } from "../../base/time/days.ts";
import { countBits, countOfSixty, nextBit, nextOfSixty } from "./bits.ts";
import { parseCron, splitZone, type CronLine } from "./parse-cron.ts";
import type { CronDialect, ScheduleRule } from "./rule.ts";
import { zoneOffsets } from "./zone-offsets.ts";

/**
 * A rule in words.
 *
 * @param rule one that `checkRule` accepted
 * @example `every weekday at 09:00, Europe/Lisbon, except holidays`
 */
export function describeRule(rule: ScheduleRule): string {
  const { timeZone = "UTC", calendars, startAt, endAt, tickCount, spreadMs = 0 } = rule;
  const show = (instant: string): string => showInstant(instant, timeZone);
  const parts = [describeTimes(rule, show), timeZone];
  if (calendars?.keep !== undefined) parts.push(`only in ${joinWords(calendars.keep, "or")}`);
  if (calendars?.leaveOut !== undefined)
    parts.push(`except ${joinWords(calendars.leaveOut, "and")}`);
  if (calendars?.isMovedToNextDay === true) parts.push("moved to the next day that allows it");
  if (startAt !== undefined) parts.push(`from ${show(startAt)}`);
  if (endAt !== undefined) parts.push(`before ${show(endAt)}`);
  if (tickCount !== undefined) parts.push(tickCount === 1 ? "once" : `${tickCount} times`);
  if (spreadMs > 0) parts.push(`up to ${showDuration(spreadMs)} later`);
  return parts.join(", ");
}

function describeTimes(
  { cron, dialect = "standard", every, custom, at = [] }: ScheduleRule,
  show: (instant: string) => string,
): string {
  if (cron !== undefined) {
    const describe = (text: string): string => {
      const { line, timeZone } = splitZone(text);
      const words = describeLine(line, dialect);
      return timeZone === undefined ? words : `${words} in ${timeZone}`;
    };
    return cron.map(describe).join(", and ");
  }
  if (custom !== undefined)
    return `by ${custom.kind} ${JSON.stringify(custom.options) ?? ""}`.trim();
  if (every !== undefined) return `every ${showDuration(every.intervalMs)}`;
  return at.length <= 3
    ? `at ${joinWords(at.map(show), "and")}`
    : `at ${at.length} instants from ${show(at[0] ?? "")} on`;
}

function describeLine(text: string, dialect: CronDialect): string {
  const parsed = parseCron(text, dialect);
  const common = parsed.kind === "line" ? describeCommon(parsed.line) : undefined;
  if (common !== undefined) return common;
  const words = cronstrue.toString(forCronstrue(text, dialect), {
    use24HourTimeFormat: true,
    dayOfWeekStartIndexZero: dialect !== "quartz",
    logicalAndDayFields: parsed.kind === "line" && !parsed.line.isEitherDay,
    throwExceptionOnParseError: false,
  });
  const clear =
    parsed.kind === "line" && parsed.line.isEitherDay
      ? words.replace("of the month, and ", "of the month, or ")
      : words;
  return `${clear.charAt(0).toLowerCase()}${clear.slice(1)}`;
}

/** The first value and the number of values, from seconds to months. */
const CYCLES = [
  [0, 60],
  [0, 60],
  [0, 24],
  [1, 31],
  [1, 12],
] as const;

/** Names have three letters. A step starts anew in each cycle, so `*\/45` is minutes 0 and 45, not every 45 minutes. */
function forCronstrue(text: string, dialect: CronDialect): string {
  if (text.trim().startsWith("@")) return text;
  const fields = text
    .trim()
    .split(/\s+/)
    .map((field, index) => {
      const [first = 0, count = 0] = CYCLES[dialect === "standard" ? index + 1 : index] ?? [];
      const step = Number(/^(?:\*|0)?\/(\d+)$/.exec(field)?.[1] ?? 1);
      if (count === 0 || (count % step === 0 && step < count) || (count === 31 && step < 7))
        return field.replaceAll(/([a-z]{3})[a-z]*?(?:y|h|il|e|st|er)\b/gi, "$1");
      return Array.from({ length: Math.ceil(count / step) }, (_, at) => first + at * step).join(
        ",",
      );
    });
  return fields.join(" ");
}

const ALL_WEEKDAYS = 0b111_1111;
const WORKDAYS = 0b011_1110;
const WEEKDAY_NAMES = "Sunday Monday Tuesday Wednesday Thursday Friday Saturday".split(" ");
const TIMES_MAX = 4;

/** A phrase for a line with few times a day that is limited by weekdays alone, or undefined. */
function describeCommon(line: CronLine): string | undefined {
  const { seconds, minutes, hours, monthDays, months, weekdays, years } = line;
  const isOnlyByWeekday =
    monthDays === 2 ** 31 - 1 &&
    months === 2 ** 12 - 1 &&
    years === undefined &&
    line.specialWeekdays.length === 0;
  const isOnTheMinute = seconds.low === 1 && seconds.high === 0;
  const timeCount = countBits(hours) * countOfSixty(minutes, 60);
  if (!isOnlyByWeekday || !isOnTheMinute || timeCount > TIMES_MAX) return undefined;
  const times: string[] = [];
  for (let hour = nextBit(hours, 0); hour >= 0; hour = nextBit(hours, hour + 1)) {
    for (
      let minute = nextOfSixty(minutes, 0);
      minute >= 0;
      minute = nextOfSixty(minutes, minute + 1)
    ) {
      times.push(`${String(hour).padStart(2, "0")}:${String(minute).padStart(2, "0")}`);
    }
  }
  const named = WEEKDAY_NAMES.filter((_, weekday) => ((weekdays >>> weekday) & 1) === 1);
  const days =
    weekdays === ALL_WEEKDAYS ? "day" : weekdays === WORKDAYS ? "weekday" : joinWords(named, "and");
  return `every ${days} at ${joinWords(times, "and")}`;
}

function joinWords(words: readonly string[], last: string): string {
  if (words.length < 2) return words.join("");
  return `${words.slice(0, -1).join(", ")} ${last} ${words.at(-1)}`;
}

const UNITS = [
  ["day", 86_400_000],
  ["hour", 3_600_000],
  ["minute", 60_000],
  ["second", 1_000],
  ["millisecond", 1],
] as const;

/** In the largest unit that it is a whole number of: `90 minutes`, `hour`. */
function showDuration(ms: number): string {
  const [name, unitMs] = UNITS.find(([, length]) => ms % length === 0) ?? ["millisecond", 1];
  return ms === unitMs ? name : `${ms / unitMs} ${name}s`;
}

/** Example: `2026-03-29 09:00`. */
function showInstant(instant: string, timeZone: string): string {
  const second = Math.floor(Date.parse(instant) / 1_000);
  const local = showLocalTime(second + zoneOffsets(timeZone).spanAt(second).offset);
  return local.replace("T", " ").replace(/:00$/, "");
}
