/** The end of a `wait` step. */
import { readInstant } from "../../../base/time/instant.ts";

export type ReadUntil =
  /** @param problem follows the name of the field. With one, only the runs of a stored program may use the time: see `readsLocalTimes` */
  | { readonly ms: number; readonly problem?: string }
  /** @param hint for the end of a message */
  | { readonly ms: undefined; readonly hint: string };

const CHARACTERS_MAX = 100;
/** Dates in which day and month cannot be confused: the year comes first, the month has a name, or the day is above 12. */
const UNAMBIGUOUS = [
  /^\s*\d{4}([-/.]\d\d?\b|$)/,
  /^(?=.*\b\d{4}\b).*\b(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)/i,
  /^\s*\d\d?[-/.](1[3-9]|[23]\d)[-/.]\d{4}\b/,
];

/** Reads an instant, or with a problem what `Date.parse` takes. That reads a time without an offset in the zone of this process. */
export function readUntil(text: string): ReadUntil {
  const read = readInstant(text);
  if (read.kind === "instant" || read.kind === "date") return { ms: read.ms };
  const isReadable =
    text.length <= CHARACTERS_MAX &&
    !("isOutOfRange" in read) &&
    UNAMBIGUOUS.some((form) => form.test(text));
  const ms = isReadable ? Date.parse(text) : Number.NaN;
  if (Number.isNaN(ms)) return { ms: undefined, hint: read.hint };
  if (isPastItsMonth(text)) return { ms: undefined, hint: ", which is not in the calendar" };
  return {
    ms,
    problem: "must be RFC 3339 with an offset, such as 2030-01-31T09:00:00Z",
  };
}

/** `Date.parse` reads 30 February as 2 March. Without its time and zone, the date must come back with the day that it names. */
function isPastItsMonth(text: string): boolean {
  const date = text.replace(/T?\d+:\d+\S*(\s*[ap]m)?(\s*[+-]\d\d:?\d\d)?/i, " ");
  const day = /\b(29|30|31)\b/.exec(date)?.[0];
  return (
    day !== undefined &&
    new Date(`${date.replace(/\b(UTC?|GMT|[ECMP][SD]T)\b\S*/i, "")} 12:00`).getDate() < 4
  );
}
