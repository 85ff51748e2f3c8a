/** Options whose durations and instants may be text. */
import { checkedUnder, defaultsOf } from "../base/defaults.ts";
import { BatonError } from "../base/errors.ts";
import { checkOptionNames, refuseMisspelt, withoutUnknown } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
import { withMilliseconds, type DurationProblem } from "./duration.ts";
import { INSTANT_EXAMPLES, readInstant, type ReadInstant } from "./instant.ts";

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

/** The same for calls whose unknown options a release ignored. They get a warning, unless they are misspelt. */
export function readKnownOptions<Options extends object>(
  options: Options,
  names: readonly string[],
  defaults = defaultsOf(options),
): Options {
  refuseMisspelt(options, names.flatMap(withAlias));
  return checkedUnder(defaults, () => readLooseOptions(options, names));
}

/** Ignores every unknown option with a warning, also one that has the name of a duration but is none, such as `max: 5`. */
export function readLooseOptions<Options extends object>(
  options: Options,
  names: readonly string[],
): Options {
  const aliases = Object.entries(options ?? {})
    .filter(([name, value]) => isDuration(value) && names.includes(`${name}Ms`))
    .map(([name]) => name);
  return readDurations(withoutUnknown(options, names, aliases), names);
}

function withAlias(name: string): readonly string[] {
  return name.endsWith("Ms") ? [name, name.slice(0, -"Ms".length)] : [name];
}

function isDuration(value: unknown): boolean {
  return typeof value === "string" || value === 0 || value === null;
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

/** A new `Date` for an instant that may be text: callers may change theirs before it is sent. @throws BatonError invalid_argument */
export function toDate(
  option: string,
  value: Date | string | undefined,
  read: (text: string) => ReadInstant = readInstant,
): Date | undefined {
  if (value instanceof Date) return new Date(value);
  if (typeof value !== "string") return value;
  const instant = read(value);
  if (instant.kind === "instant") return new Date(instant.ms);
  const message = `${option} must be a Date or a text such as ${INSTANT_EXAMPLES}, got ${shown(value)}${instant.hint}`;
  throw new BatonError("invalid_argument", message, { option });
}
