/** Options whose durations and instants may be text. */
import { BatonError } from "../base/errors.ts";
import { checkOptionNames } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
import { withMilliseconds, type Duration, type DurationProblem } from "./duration.ts";
import { INSTANT_EXAMPLES, readInstant, type Moment, type ReadInstant } from "./instant.ts";
import { fromTemporal } from "./temporal.ts";

/**
 * Checks the names of options, and gives each duration as whole milliseconds under its `…Ms` name.
 *
 * @throws BatonError invalid_argument
 */
export function readOptions<Options extends object>(
  options: Options,
  names: readonly string[],
): Options {
  const read = readDurations(options, names);
  checkOptionNames(read, names);
  return read;
}

/** Gives each duration as whole milliseconds under its `…Ms` name, and leaves other names unchecked. @throws BatonError invalid_argument */
export function readDurations<Options extends object>(
  options: Options,
  names: readonly string[],
): Options {
  if (typeof options !== "object" || options === null) return options;
  let read = withMilliseconds(options, names, refuse);
  for (const [name, value] of Object.entries(read)) {
    // Computed delays, such as those with jitter, are rarely whole.
    if (typeof value === "number" && value % 1 > 0 && name.endsWith("Ms"))
      read = { ...read, [name]: Math.ceil(value) };
  }
  return read;
}

function refuse({ field, problem }: DurationProblem): never {
  throw new BatonError("invalid_argument", `option ${field} ${problem}`, { option: field });
}

/** A new `Date` for an instant in any form: callers may change theirs before it is sent. @throws BatonError invalid_argument */
export function toDate(
  option: string,
  given: Moment | Duration | undefined,
  read: (text: string) => ReadInstant = readInstant,
): Date | undefined {
  const value = fromTemporal(given);
  if (value instanceof Date) return new Date(value);
  if (typeof value !== "string") return value;
  const instant = read(value);
  if (instant.kind === "instant") return new Date(instant.ms);
  const message = `${option} must be a Date or a text such as ${INSTANT_EXAMPLES}, got ${shown(value)}${instant.hint}`;
  throw new BatonError("invalid_argument", message, { option });
}
