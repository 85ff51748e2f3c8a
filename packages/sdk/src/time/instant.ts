/** The one parser of instants, for the SDK, the CLI, REST and files. */
import { readDuration } from "./duration.ts";
import type { TemporalInstant } from "./temporal.ts";

/** A `Date`, RFC 3339 text, a `Temporal.Instant` or a `Temporal.ZonedDateTime`. */
export type Moment = Date | string | TemporalInstant;

export type ReadInstant =
  | { readonly kind: "instant"; readonly ms: number }
  /** Without an offset, or a date alone. `ms` is the instant that it would be in UTC. */
  | { readonly kind: "local" | "date"; readonly ms: number; readonly hint: string }
  /** @param isOutOfRange it has the right form, but no such day, time or offset exists */
  | {
      readonly kind: "invalid";
      readonly ms?: undefined;
      readonly hint: string;
      readonly isOutOfRange?: true;
    };

export const INSTANT_EXAMPLES = "2026-11-22T14:00:00Z or 2026-11-22T15:00:00+01:00";

const CHARACTERS_MAX = 100;
const TIME = String.raw`(?<hour>\d\d):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?`;
const OFFSET = String.raw`(?<utc>Z|UTC|GMT)|(?:UTC|GMT)?(?<sign>[-+])(?<offsetHour>\d\d)(?::?(?<offsetMinute>\d\d))?`;
/** What may follow an offset: the zone's name as `Date` writes it, or as RFC 9557 and `Temporal` do. The offset alone fixes the instant. */
const ZONE = String.raw` \([^()]*\)|(?:\[[^[\]]+\])+`;
const END = String.raw`(?:[T ]${TIME}(?: ?(?:${OFFSET})(?:${ZONE})?)?)?$`;
const FORMS = [
  // RFC 3339, and what SQL, Python and Java write.
  String.raw`^(?<year>\d{4})-(?<month>\d\d)-(?<day>\d\d)${END}`,
  // HTTP and mail.
  String.raw`^(?:[a-z]{3}, )?(?<day>\d\d?) (?<month>[a-z]{3}) (?<year>\d{4})${END}`,
  // `String(new Date())`.
  String.raw`^[a-z]{3} (?<month>[a-z]{3}) (?<day>\d\d) (?<year>\d{4})${END}`,
].map((form) => new RegExp(form, "i"));
const MONTHS = "jan feb mar apr may jun jul aug sep oct nov dec".split(" ");
const DAY_MS = 86_400_000;

/** Reads a date and time, cut to milliseconds. If the text is no instant, `hint` gives the reason, to be appended to an error message. */
export function readInstant(given: string): ReadInstant {
  const text = given.length > CHARACTERS_MAX ? "" : given.trim();
  const parts = FORMS.map((form) => form.exec(text)?.groups).find((found) => found !== undefined);
  if (parts === undefined) return { kind: "invalid", hint: hintOf(text) };
  const number = (name: string): number => Number(parts[name] ?? 0);
  const month = number("month") || MONTHS.indexOf(parts["month"]?.toLowerCase() ?? "") + 1;
  const date = new Date(0);
  date.setUTCFullYear(number("year"), month - 1, number("day"));
  const offsetMinutes =
    (parts["sign"] === "-" ? -1 : 1) * (number("offsetHour") * 60 + number("offsetMinute"));
  const minutes = number("hour") * 60 + number("minute") - offsetMinutes;
  const wholeMs = date.getTime() + (minutes * 60 + number("second")) * 1_000;
  // A leap second ends a day of UTC, and counts as the start of the next.
  const isSecond = number("second") < 60 || (number("second") === 60 && wholeMs % DAY_MS === 0);
  const isTime = number("hour") < 24 && number("minute") < 60 && isSecond;
  const isOffset = number("offsetHour") < 24 && number("offsetMinute") < 60;
  if (
    date.getUTCMonth() !== month - 1 ||
    date.getUTCDate() !== number("day") ||
    !isTime ||
    !isOffset
  )
    return { kind: "invalid", hint: ", which is not in the calendar", isOutOfRange: true };
  const ms = wholeMs + Number((parts["fraction"] ?? "").padEnd(3, "0").slice(0, 3));
  if ((parts["utc"] ?? parts["sign"]) !== undefined) return { kind: "instant", ms };
  return parts["hour"] === undefined
    ? { kind: "date", ms, hint: ", which has no time and no offset" }
    : { kind: "local", ms, hint: ", which has no offset" };
}

/** A bound of a filter may also be a date, which starts at midnight UTC, or an age such as `15m`. */
export function readBound(text: string, nowMs: number): ReadInstant {
  // `readDuration` accepts "0" without a unit. As an age that is now, but the user may mean the epoch, so it is refused like other numbers.
  const ageMs = text.trim() === "0" ? undefined : readDuration(text);
  if (ageMs !== undefined) return { kind: "instant", ms: Math.max(0, nowMs - ageMs) };
  const read = readInstant(text);
  return read.kind === "date" ? { kind: "instant", ms: read.ms } : read;
}

function hintOf(text: string): string {
  if (isCronLike(text)) return ", which looks like a cron expression; a job runs once";
  if (/^\d\d?[-./]\d\d?[-./]\d\d/.test(text))
    return ", where the order of day and month is ambiguous";
  if (/\d:\d\d ?[A-Z]{3,5}$/.test(text))
    return ", which has a zone abbreviation instead of an offset";
  // In a query string, an unescaped plus is a space.
  return /T[\d:.]+ \d\d:?\d\d$/.test(text) ? "; in a URL, write + as %2B" : "";
}

export function isCronLike(text: string): boolean {
  return /^(?:@[a-z]+|[\d*?/,#A-Za-z-]+(?:\s+[\d*?/,#A-Za-z-]+){4,6})$/.test(
    text.slice(0, CHARACTERS_MAX).trim(),
  );
}
