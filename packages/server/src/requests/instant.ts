import { INSTANT_EXAMPLES, readBound, readInstant, type ReadInstant } from "@baton/sdk/time";

import { show } from "../base/names.ts";
import { AppError } from "../base/errors.ts";

/**
 * Reads an instant: RFC 3339 date and time with an offset, cut to milliseconds.
 *
 * @param field name of the property or parameter, for the message
 * @throws AppError invalid_argument
 */
export function parseInstant(field: string, text: string): Date {
  return dateOf(field, text, readInstant(text));
}

/** The same for an optional value. */
export function parseOptionalInstant(
  field: string,
  text: string | null | undefined,
): Date | undefined {
  return text === undefined || text === null ? undefined : parseInstant(field, text);
}

/** Reads a bound of a filter: an instant, a date, or an age such as `15m`. @throws AppError invalid_argument */
export function parseOptionalInstantOrAge(
  field: string,
  text: string | null | undefined,
  nowMs = Date.now(),
): Date | undefined {
  return text === undefined || text === null
    ? undefined
    : dateOf(field, text, readBound(text, nowMs));
}

function dateOf(field: string, text: string, read: ReadInstant): Date {
  if (read.kind === "instant") return new Date(read.ms);
  throw new AppError(
    "invalid_argument",
    `${field} must be an RFC 3339 date and time with an offset such as ${INSTANT_EXAMPLES}, got ${show(text)}${read.hint}`,
    { field },
  );
}
