/**
 * The values of `Temporal`, known by their tags. The types are structural, so that a project compiles without TypeScript's library for
 * `Temporal`. The tags also match the values of polyfills and of other realms, such as Jest's.
 */

interface TemporalValue<Name extends string> {
  readonly [Symbol.toStringTag]: `Temporal.${Name}`;
}

export type TemporalDuration = TemporalValue<"Duration">;
export type TemporalInstant = TemporalValue<"Instant" | "ZonedDateTime">;
/** A date, or a date and time, without a time zone. */
export type TemporalLocal = TemporalValue<"PlainDate" | "PlainDateTime">;

type Converted<Value> = Value extends TemporalInstant
  ? Date
  : Value extends TemporalValue<string>
    ? string
    : Value;

/** Converts an instant of `Temporal` to a `Date`, and its other values to ISO 8601 text. Returns any other value unchanged. */
export function fromTemporal<Value>(value: Value): Converted<Value>;
export function fromTemporal(value: unknown): unknown {
  if (!isTemporal(value)) return value;
  return value.epochMilliseconds === undefined
    ? value.toString({ calendarName: "never" })
    : new Date(value.epochMilliseconds);
}

export function isTemporal(value: unknown): value is TemporalValue<string> & {
  readonly epochMilliseconds?: number;
  toString(options: object): string;
} {
  return (
    typeof value === "object" &&
    Object.prototype.toString.call(value).startsWith("[object Temporal.")
  );
}
