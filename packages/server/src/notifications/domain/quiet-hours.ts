/** Hours in which people are not to be disturbed. */
import { FieldReader } from "../../base/field-reader.ts";
import type { SpecProblem } from "../../base/names.ts";
import { compileRule } from "../../schedules/domain/compile-rule.ts";
import { zoneReader } from "../../schedules/domain/read-times.ts";

export interface QuietHours {
  /** Local time, such as 22:00. */
  readonly from: string;
  /** Local time, such as 07:00; the next day when it is earlier than `from`. */
  readonly to: string;
  /** IANA name. @default UTC */
  readonly timeZone?: string | undefined;
}

/** The quiet hours in a JSON value. Problems are added to the given ones. */
export function checkQuietHours(
  value: unknown,
  field: string,
  problems: SpecProblem[],
  storedZone?: unknown,
): QuietHours | undefined {
  const reader = new FieldReader(value, field, ["from", "to", "timeZone"], problems);
  const from = readTime(reader, Reflect.get(Object(value), "from"), `${field}.from`);
  const to = readTime(reader, Reflect.get(Object(value), "to"), `${field}.to`);
  const timeZone = reader.field("timeZone", zoneReader([storedZone]));
  if (from === undefined || to === undefined) return undefined;
  if (from === to) return reader.note(`${field}.to`, `must be another time than ${field}.from`);
  return { from, to, ...(timeZone !== undefined && { timeZone }) };
}

/** When the quiet hours end in which an instant lies. Undefined: it lies in none. */
export function quietUntilMs(hours: QuietHours, nowMs: number): number | undefined {
  const endMs = nextMs(hours.to, hours.timeZone, nowMs);
  const startMs = nextMs(hours.from, hours.timeZone, nowMs);
  return endMs < startMs ? endMs : undefined;
}

function nextMs(time: string, timeZone: string | undefined, afterMs: number): number {
  const [hour, minute] = time.split(":").map(Number);
  const rule = { cron: [`${minute} ${hour} * * *`], timeZone: timeZone ?? "UTC" };
  return compileRule(rule, [], "").next(afterMs)?.nominalMs ?? Infinity;
}

function readTime(reader: FieldReader, value: unknown, field: string): string | undefined {
  return typeof value === "string" && /^([01]\d|2[0-3]):[0-5]\d$/.test(value)
    ? value
    : reader.refuse(field, "a local time like 22:00", value);
}
