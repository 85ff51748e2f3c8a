/** The one parser of durations, for the SDK, the CLI, REST, settings and files. */
import { shown } from "../base/shown.ts";
import { fromTemporal, type TemporalDuration } from "./temporal.ts";

/** Numbers with units: `90s`, `1h30m`, `5 min`, `1w`, or ISO 8601 such as `PT5M`; or a `Temporal.Duration`. A day has 24 hours. */
export type Duration = string | TemporalDuration;

/** For each `…Ms` option, the same option as a {@link Duration}: `delay: "5m"` beside `delayMs`. */
export type Durations<Name extends string> = { readonly [Key in Name]?: Duration | undefined };

const UNITS: readonly (readonly [name: RegExp, ms: number])[] = [
  [/^(?:ms|msecs?|millis|milliseconds?)$/i, 1],
  [/^(?:s|secs?|seconds?)$/i, 1_000],
  // A capital M alone is a month in many programs.
  [/^m$/, 60_000],
  [/^(?:mins?|minutes?)$/i, 60_000],
  [/^(?:h|hrs?|hours?)$/i, 3_600_000],
  [/^(?:d|days?)$/i, 86_400_000],
  [/^(?:w|weeks?)$/i, 604_800_000],
];
const PART = /(\d+(?:\.\d+)?|\.\d+) ?([a-z]+),? */giy;
const ISO_8601 = /^P(?!$)((?:\d+W)?(?:\d+D)?)(?:T(?=.)((?:\d+H)?(?:\d+M)?(?:\d+(?:\.\d+)?S)?))?$/i;
const CHARACTERS_MAX = 100;

export const DURATION_EXAMPLES = "90s, 1h30m or 2d";

/** Milliseconds, rounded up. @returns undefined for anything else, also for a number without a unit */
export function readDuration(given: string): number | undefined {
  if (given.length > CHARACTERS_MAX) return undefined;
  const iso = ISO_8601.exec(given.trim());
  const text = iso === null ? given.trim() : `${iso[1]}${iso[2] ?? ""}`.toLowerCase();
  if (text === "0") return 0;
  let length = 0;
  let ms = 0;
  let lastUnitMs = Infinity;
  for (const [part, count, unit = ""] of text.matchAll(PART)) {
    const unitMs = UNITS.find(([name]) => name.test(unit))?.[1];
    // `1m1m` and `30m1h` are more likely mistakes than sums.
    if (unitMs === undefined || unitMs >= lastUnitMs) return undefined;
    length += part.length;
    ms += Number(count) * unitMs;
    lastUnitMs = unitMs;
  }
  // As a double, 1.1 times 1,000 is slightly more than 1,100.
  const whole = Math.ceil(Number(ms.toFixed(4)));
  return length > 0 && length === text.length ? whole : undefined;
}

/** The milliseconds of a {@link Duration}, or a number as it is. @returns undefined for anything else */
export function millisecondsOf(given: unknown): number | undefined {
  const value = fromTemporal(given);
  if (typeof value === "number") return value;
  return typeof value === "string" ? readDuration(value) : undefined;
}

/** Reads a duration, or digits alone as milliseconds: for the command line and settings, where everything is text. */
export function readMilliseconds(text: string): number | undefined {
  const ms = /^\s*\d+\s*$/.test(text) ? Number(text) : readDuration(text);
  return Number.isSafeInteger(ms) ? ms : undefined;
}

/** Why a value is no duration, for the end of a message. */
export function durationHint(given: unknown): string {
  const text = fromTemporal(given);
  if (typeof text !== "string") return "";
  const start = text.slice(0, CHARACTERS_MAX).trim();
  if (start.startsWith("-")) return ", which is negative";
  if (/^[\d.]+$/.test(start)) return ", which has no unit";
  return /\d ?(?:M\b|[Mm]o|[Yy])/.test(start)
    ? "; months and years differ in length, so use days, or m for minutes"
    : "";
}

export interface DurationProblem {
  readonly field: string;
  /** The rest of an error message that begins with the field's name. */
  readonly problem: string;
}

/**
 * Turns `delay: "5m"` and `delayMs: "5m"` into `delayMs: 300000`. Other values of `…Ms` fields are left for the caller to check.
 *
 * @param names the fields that the object may have
 * @returns the same object if nothing changes
 */
export function withMilliseconds<Fields extends object>(
  fields: Fields,
  names: readonly string[],
  onProblem: (problem: DurationProblem) => void,
): Fields {
  let copy: Fields | undefined;
  for (const [field, given] of Object.entries(fields)) {
    const isKnown = names.includes(field);
    if (isKnown && !field.endsWith("Ms")) continue;
    const value: unknown = fromTemporal(given);
    if (isKnown && typeof value !== "string") continue;
    const msName = isKnown ? field : `${field}Ms`;
    if (!names.includes(msName)) continue;
    const ms = typeof value === "string" ? readDuration(value) : value === 0 ? 0 : undefined;
    if (isKnown && ms === undefined) continue;
    copy ??= { ...fields };
    Reflect.deleteProperty(copy, field);
    if (value === undefined || value === null) continue;
    if (!isKnown && (Reflect.get(fields, msName) ?? undefined) !== undefined) {
      onProblem({ field, problem: `and ${msName} are the same option; give only one` });
    } else if (ms === undefined) {
      const hint =
        typeof value === "number" ? `; for milliseconds, use ${msName}` : durationHint(value);
      onProblem({
        field,
        problem: `must be a duration such as ${DURATION_EXAMPLES}, got ${shown(given)}${hint}`,
      });
    } else Reflect.set(copy, msName, ms);
  }
  return copy ?? fields;
}
