/**
 * Reads cron lines of three dialects into one form. What a dialect does not know is refused, not guessed: a line that two
 * programs understand differently must not move from one to the other unnoticed.
 */
import assert from "node:assert/strict";

import { show } from "../../base/names.ts";
import { YEAR_END } from "../../base/time/days.ts";
import { CRON_CHARACTERS_MAX } from "../../base/limits.ts";
import { sixtyOf, type Sixty } from "./bits.ts";
import type { CronDialect } from "./rule.ts";

/** A day that depends on the month. Weekdays count from 0, Sunday. */
export type SpecialDay =
  | { readonly kind: "last"; readonly daysBefore: number; readonly isNearestWorkday: boolean }
  | { readonly kind: "nearest_workday"; readonly day: number }
  | { readonly kind: "last_weekday"; readonly weekday: number }
  | { readonly kind: "nth_weekday"; readonly weekday: number; readonly nth: number };

/** A cron line in the form that it is evaluated in. */
export interface CronLine {
  readonly seconds: Sixty;
  readonly minutes: Sixty;
  /** Bit 0 is midnight. */
  readonly hours: number;
  /** Bit 0 is the first of the month. */
  readonly monthDays: number;
  readonly specialMonthDays: readonly SpecialDay[];
  /** Bit 0 is January. */
  readonly months: number;
  /** Bit 0 is Sunday. */
  readonly weekdays: number;
  readonly specialWeekdays: readonly SpecialDay[];
  /** A day runs when either day field names it; otherwise both must. */
  readonly isEitherDay: boolean;
  /** All when absent. */
  readonly years: ReadonlySet<number> | undefined;
}

export type ParsedCron =
  | { readonly kind: "line"; readonly line: CronLine }
  /** Each continues the name of the field that holds the line: `minute must be from 0 to 59, got 60`. */
  | { readonly kind: "problems"; readonly problems: readonly string[] };

interface Field {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /** Where `*` begins, when that is not `min`. */
  readonly starMin?: number;
  /** Names of the values from the first one on. */
  readonly names?: { readonly first: number; readonly list: readonly string[] };
  /** Reads what only this field of the dialect knows, such as `L`. */
  readonly special?: (part: string, field: Field) => SpecialDay | number | string | undefined;
  /** `22-2` goes on past the greatest value. */
  readonly isCircular?: boolean;
}

const SECOND: Field = { name: "second", min: 0, max: 59 };
const MINUTE: Field = { name: "minute", min: 0, max: 59 };
const HOUR: Field = { name: "hour", min: 0, max: 23 };
const MONTH_DAY: Field = { name: "day of month", min: 1, max: 31 };
const MONTH: Field = {
  name: "month",
  min: 1,
  max: 12,
  names: {
    first: 1,
    list: "JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER".split(
      " ",
    ),
  },
};
const WEEKDAY_NAMES = "SUNDAY MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY".split(" ");
/** 0 and 7 are Sunday. */
const WEEKDAY: Field = {
  name: "day of week",
  min: 0,
  max: 7,
  names: { first: 0, list: WEEKDAY_NAMES },
};

const FIELDS: Readonly<Record<CronDialect, readonly Field[]>> = {
  standard: [MINUTE, HOUR, MONTH_DAY, MONTH, WEEKDAY],
  quartz: [
    ...[SECOND, MINUTE, HOUR, { ...MONTH_DAY, special: readMonthDay }, MONTH].map((field) => ({
      ...field,
      isCircular: true,
    })),
    {
      name: "day of week",
      min: 1,
      max: 7,
      names: { first: 1, list: WEEKDAY_NAMES },
      special: readWeekday,
      isCircular: true,
    },
    { name: "year", min: 1970, max: YEAR_END - 1 },
  ],
  spring: [
    SECOND,
    MINUTE,
    HOUR,
    { ...MONTH_DAY, special: readMonthDay },
    MONTH,
    { ...WEEKDAY, starMin: 1, special: readWeekday },
  ],
};

const FIELD_COUNTS: Readonly<Record<CronDialect, string>> = {
  standard: "5 fields (minute, hour, day of month, month, day of week) or be a macro like @daily",
  quartz: "6 or 7 fields (second, minute, hour, day of month, month, day of week, optional year)",
  spring:
    "6 fields (second, minute, hour, day of month, month, day of week) or be a macro like @daily",
};

const MACROS: ReadonlyMap<string, string> = new Map([
  ["@yearly", "0 0 1 1 *"],
  ["@annually", "0 0 1 1 *"],
  ["@monthly", "0 0 1 * *"],
  ["@weekly", "0 0 * * 0"],
  ["@daily", "0 0 * * *"],
  ["@midnight", "0 0 * * *"],
  ["@hourly", "0 * * * *"],
]);

/** A line, and the time zone that it names with `TZ=` or `CRON_TZ=`. Without one, it is read in that of its rule. */
export function splitZone(text: string): { readonly line: string; readonly timeZone?: string } {
  const [, timeZone, line = ""] = /^\s*(?:CRON_)?TZ=["']?([^\s"']+)["']?\s(.*)$/s.exec(text) ?? [];
  return timeZone === undefined ? { line: text } : { line: line.trim(), timeZone };
}

/** Reads a line without a time zone, or tells everything that is wrong with it. */
export function parseCron(text: string, dialect: CronDialect): ParsedCron {
  if (text.length > CRON_CHARACTERS_MAX) {
    return refuse(`must have at most ${CRON_CHARACTERS_MAX} characters, got ${text.length}`);
  }
  const line = expandMacro(text.trim(), dialect);
  if (line === undefined) {
    const hint = /^\s*@every\b/i.test(text) ? "; for an interval, use every instead of cron" : "";
    return refuse(
      `macro must be one of ${[...MACROS.keys()].join(", ")}, got ${text.trim()}${hint}`,
    );
  }
  const parts = line === "" ? [] : line.split(/\s+/);
  const fields = FIELDS[dialect];
  if (parts.length !== fields.length && !(dialect === "quartz" && parts.length === 6)) {
    // Six fields are a line of another program, which the user may not know to be a dialect.
    const hint =
      dialect === "standard" && (parts.length === 6 || parts.length === 7)
        ? "; lines with seconds need the dialect quartz or spring"
        : "";
    return refuse(
      `must have ${FIELD_COUNTS[dialect]}, got ${parts.length} in ${show(text)}${hint}`,
    );
  }

  const problems: string[] = [];
  const values = parts.map((part, index) => readField(part, fields[index], problems));
  if (dialect === "quartz" && (parts[3] === "?") === (parts[5] === "?")) {
    problems.push(
      `must have ? either as day of month or as day of week, got ${show(`${parts[3]} ${parts[4]} ${parts[5]}`)}`,
    );
  }
  if (dialect === "standard" && problems.length > 0) {
    const wider = `0 ${parts.join(" ")}`;
    if (parseCron(wider, "spring").kind === "line" && /[LW?#]/i.test(wider))
      problems.push(
        `has L, W, ? or #, which need the dialect spring or quartz; in spring, write ${show(wider)}`,
      );
  }
  if (problems.length > 0) return { kind: "problems", problems };

  const [seconds, minutes, hours, monthDays, months, weekdays, years] =
    dialect === "standard" ? [MIDNIGHT, ...values] : values;
  const isLimited = (part: string | undefined): boolean => part?.startsWith("*") === false;
  return {
    kind: "line",
    line: {
      seconds: sixtyOf(seconds?.numbers ?? []),
      minutes: sixtyOf(minutes?.numbers ?? []),
      hours: bitsOf(hours, 0),
      monthDays: bitsOf(monthDays, 1),
      specialMonthDays: monthDays?.special ?? [],
      months: bitsOf(months, 1),
      // Sunday is 0 or 7, and 1 in Quartz.
      weekdays: foldSunday(bitsOf(weekdays, dialect === "quartz" ? 1 : 0)),
      specialWeekdays: weekdays?.special ?? [],
      isEitherDay: dialect === "standard" && isLimited(parts[2]) && isLimited(parts[4]),
      years: years === undefined || parts[6] === "*" ? undefined : years.numbers,
    },
  };
}

/** The line behind a macro, other lines as they are, undefined for a macro that the dialect does not have. */
function expandMacro(line: string, dialect: CronDialect): string | undefined {
  // Quartz has none: there it is a line with one field.
  if (!line.startsWith("@") || dialect === "quartz") return line;
  const fields = MACROS.get(line.toLowerCase());
  return fields !== undefined && dialect === "spring" ? `0 ${fields}` : fields;
}

/** What one field says. */
interface FieldValues {
  readonly numbers: ReadonlySet<number>;
  readonly special: readonly SpecialDay[];
}

const MIDNIGHT: FieldValues = { numbers: new Set([0]), special: [] };

function readField(text: string, field: Field | undefined, problems: string[]): FieldValues {
  assert(field !== undefined);
  const numbers = new Set<number>();
  const special: SpecialDay[] = [];
  const isAny = text === "?" && field.special !== undefined;
  for (const part of isAny ? ["*"] : text.toUpperCase().split(",")) {
    const found = field.special?.(part, field) ?? readRange(part, field);
    if (typeof found === "string") problems.push(`${field.name} ${found}`);
    else if (typeof found === "number") numbers.add(found);
    else if ("kind" in found) special.push(found);
    else {
      const { first, last, step } = found;
      const count = field.max - field.min + 1;
      for (let value = first; value <= last; value += step) {
        numbers.add(value > field.max ? value - count : value);
      }
    }
  }
  return { numbers, special };
}

interface Range {
  readonly first: number;
  /** Above the field's maximum when the range goes on from its minimum. */
  readonly last: number;
  readonly step: number;
}

const STEP_MAX = 9_999;
const RANGE = /^(?:(\*)|([A-Z0-9]+)(?:-([A-Z0-9]+))?)?(?:\/(\d+))?$/;

/** Reads `*`, `5`, `MON-FRI`, `10/5` or `0-30/10`, or says what is wrong. */
function readRange(part: string, field: Field): Range | string {
  const { min, max } = field;
  const match = part === "" ? null : RANGE.exec(part);
  if (match === null) return `must be *, a number, a range or a list, got ${show(part)}`;
  const [, star, from, to, every] = match;
  const step = every === undefined ? 1 : Number(every);
  // Cron takes any step, so `*/60` is minute 0. Quartz does not.
  const stepMax = field.isCircular === true ? max : STEP_MAX;
  if (step < 1 || step > stepMax) return `step must be from 1 to ${stepMax}, got ${every}`;
  // Quartz reads `/5` as `*/5`.
  if (star !== undefined || from === undefined) {
    return { first: field.starMin ?? min, last: max, step };
  }

  const first = readValue(from, field);
  if (typeof first === "string") return first;
  if (to === undefined) return { first, last: every === undefined ? first : max, step };
  const last = readValue(to, field);
  if (typeof last === "string") return last;
  if (last >= first) return { first, last, step };
  if (field.isCircular === true) return { first, last: last + max - min + 1, step };
  // Sunday begins a week as well as it ends one.
  if (max === 7 && first === 7) return { first: 0, last, step };
  if (max === 7 && last === 0) return { first, last: 7, step };
  return `range must not end before it begins, got ${show(part)}`;
}

function readValue(text: string, { min, max, names }: Field): number | string {
  const name = names?.list.findIndex((one) => text === one || text === one.slice(0, 3)) ?? -1;
  if (names !== undefined && name >= 0) return names.first + name;
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= max) return value;
  const [first, last] = [names?.list[0]?.slice(0, 3), names?.list.at(-1)?.slice(0, 3)];
  const named = first === undefined ? "" : `, or ${first} to ${last}`;
  return `must be from ${min} to ${max}${named}, got ${Number.isNaN(value) ? show(text) : text}`;
}

/** `L`, `L-3`, `LW`, `L-3W` and `15W` as day of month. */
function readMonthDay(part: string, field: Field): SpecialDay | string | undefined {
  const last = /^L(?:-(\d+))?(W)?$/.exec(part);
  if (last !== null) {
    const daysBefore = Number(last[1] ?? 0);
    if (daysBefore > 30) return `must be at most 30 days before the last, got ${daysBefore}`;
    return { kind: "last", daysBefore, isNearestWorkday: last[2] !== undefined };
  }
  const workday = /^(\d+)W$/.exec(part);
  if (workday === null) return undefined;
  const day = readValue(workday[1] ?? "", field);
  return typeof day === "string" ? day : { kind: "nearest_workday", day };
}

/** `L`, `FRIL` and `FRI#2` as day of week. */
function readWeekday(part: string, field: Field): SpecialDay | number | string | undefined {
  // In Quartz it is the last day of the week; Spring wants a day before it.
  if (part === "L" && field.isCircular === true) return field.max;
  const match = /^([A-Z0-9]+?)(?:L|#(\d+))$/.exec(part);
  if (match === null) return undefined;
  const day = readValue(match[1] ?? "", field);
  if (typeof day === "string") return day;
  const weekday = (day - (field.names?.first ?? 0)) % 7;
  if (match[2] === undefined) return { kind: "last_weekday", weekday };
  const nth = Number(match[2]);
  if (nth < 1 || nth > 5) return `number after # must be from 1 to 5, got ${nth}`;
  return { kind: "nth_weekday", weekday, nth };
}

function bitsOf(values: FieldValues | undefined, min: number): number {
  let bits = 0;
  for (const value of values?.numbers ?? []) bits |= 1 << (value - min);
  return bits;
}

function foldSunday(weekdays: number): number {
  return (weekdays & 0x7f) | (weekdays >>> 7);
}

function refuse(problem: string): ParsedCron {
  return { kind: "problems", problems: [problem] };
}
