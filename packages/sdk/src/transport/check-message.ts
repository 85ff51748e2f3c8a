/** Refuses what a message cannot carry, before it is sent. Ranges are the server's to check. */
import { BatonError } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import { JOB_OPTIONS } from "../jobs/option-table.ts";
import type { Option } from "../jobs/option.ts";

type Details = Readonly<Record<string, unknown>>;

/**
 * Checks every text, number and instant of a message. UTF-8 has no lone surrogates: the wire would replace each by
 * U+FFFD, and two different keys could become one. A number that does not fit its field would fail while it is encoded,
 * with an error that names neither; a value of another kind, from plain JavaScript, would be sent as some text.
 *
 * @param place   in front of the field's name in the error, for instance `tasks[0].`
 * @param details added to the error's details
 * @throws BatonError invalid_argument with `details.field`
 */
export function checkMessage(message: object, place = "", details: Details = {}): void {
  for (const [name, value] of Object.entries(message)) {
    // The keys of `wants` are labels that the caller chooses, so they must not be checked as field names.
    if (value === undefined || name === "wants") continue;
    const kind = isRunLimit(value) ? undefined : KIND_BY_NAME.get(name);
    if (kind !== undefined) checkKind(place, name, value, kind, details);
    else if (isMessage(value)) checkMessage(value, `${place}${name}.`, details);
  }
}

/** @throws BatonError invalid_argument: it is no text, or has a lone surrogate */
export function checkText(field: string, value: unknown, details: Details = {}): void {
  checkKind("", field, value, TEXT, details);
}

/** @throws BatonError invalid_argument */
export function checkInt32(field: string, value: unknown): void {
  checkKind("", field, value, INT32, {});
}

interface Kind {
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
}

const INT32: Kind = {
  expected: "a 32-bit integer",
  accepts: (value) => typeof value === "number" && value === value << 0,
};
const INT64: Kind = { expected: "an integer", accepts: Number.isSafeInteger };
const TEXT: Kind = { expected: "a string", accepts: (value) => typeof value === "string" };
const TEXTS: Kind = {
  expected: "an array of strings",
  accepts: (value) => Array.isArray(value) && value.every(TEXT.accepts),
};
const INSTANT: Kind = {
  expected: "a valid Date",
  accepts: (value) => value instanceof Date && !Number.isNaN(value.getTime()),
};
const OBJECT: Kind = {
  expected: "an object",
  accepts: (value) => typeof value === "object" && value !== null,
};

export const OPTION_KINDS: Readonly<Record<Option["kind"], Kind>> = {
  boolean: { expected: "true or false", accepts: (value) => typeof value === "boolean" },
  integer: INT64,
  duration: INT64,
  key: TEXT,
  text: TEXT,
  name: TEXT,
  choice: TEXT,
  instant: INSTANT,
  tags: TEXTS,
  labels: {
    expected: "an object of strings",
    accepts: (value) => OBJECT.accepts(value) && TEXTS.accepts(Object.values(value ?? {})),
  },
  group: OBJECT,
};

const named = (kind: Kind, names: readonly string[]) => names.map((name) => [name, kind] as const);

/** The expected type of each request field, by the field's name. */
const KIND_BY_NAME: ReadonlyMap<string, Kind> = new Map([
  ...Object.entries<Option>({ ...JOB_OPTIONS, ...JOB_OPTIONS.retry.fields })
    .filter(([, { kind }]) => kind !== "group")
    .map(([name, { kind }]) => [name, kind === "integer" ? INT32 : OPTION_KINDS[kind]] as const),
  ...named(INT32, ["limit", "attempt"]),
  ...named(INT64, [
    "afterSequence",
    "queuedMax",
    "runningMax",
    "submitsPerSecond",
    "storedBytesMax",
  ]),
  ...named(TEXT, ["jobId", "task", "tag", "name", "description", "reason", "cursor", "errorCode"]),
  ...named(OPTION_KINDS.boolean, ["isRetrying", "includeKinds"]),
  ...named(TEXTS, ["states", "queues", "jobIds", "tasks"]),
  ...named(INSTANT, ["createdAfter", "createdBefore", "finishedAfter", "finishedBefore"]),
]);

function checkKind(
  place: string,
  name: string,
  value: unknown,
  kind: Kind,
  details: Details,
): void {
  if (!kind.accepts(value)) {
    const field = `${place}${name}`;
    throw new BatonError(
      "invalid_argument",
      `${field} must be ${kind.expected}, got ${shown(value)}`,
      { ...details, field },
    );
  }
  if (typeof value === "string") {
    if (!value.isWellFormed()) throw loneSurrogate(`${place}${name}`, value, details);
  } else if (Array.isArray(value)) {
    const texts: readonly string[] = value;
    const at = texts.findIndex((text) => !text.isWellFormed());
    if (at !== -1) throw loneSurrogate(`${place}${name}[${at}]`, texts[at] ?? "", details);
  }
}

function loneSurrogate(field: string, text: string, details: Details): BatonError {
  return new BatonError(
    "invalid_argument",
    `${field} has a lone surrogate at index ${text.search(/\p{Surrogate}/u)}, half of a character, ` +
      `which UTF-8 cannot carry; got ${shown(text)}`,
    { ...details, field },
  );
}

/** Recognises the `limit` of a run, which is an object. In other messages, `limit` is a number. */
function isRunLimit(value: unknown): boolean {
  return isMessage(value) && "key" in value && "count" in value;
}

/** Bytes and arrays of messages are checked by the code that makes them. */
function isMessage(value: unknown): value is object {
  return (
    typeof value === "object" &&
    value !== null &&
    !Array.isArray(value) &&
    !(value instanceof Uint8Array)
  );
}
