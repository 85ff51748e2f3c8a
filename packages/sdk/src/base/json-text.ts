/** Writes values as JSON, or says why that would fail or lose data, and where. */
import { refuseTransactionIn } from "../outbox/misplaced.ts";
import { stringifyValue, type LargeIntegers } from "../values/large-integers.ts";
import { messageOf } from "../worker/job-error.ts";
import { BatonError } from "./errors.ts";
import { pathStep } from "./find-member.ts";
import { types } from "./runtime.ts";
import { withReferences } from "./secret.ts";
import { shown } from "./shown.ts";

/** Describes a value that JSON would lose or change. Returns undefined for any other value. */
type Loss = (value: unknown) => string | undefined;

/**
 * The JSON of something that a caller sends.
 *
 * @param name of the value, for instance `input`
 * @throws BatonError invalid_argument: the value has no JSON, or would lose its content
 */
export function jsonText(
  name: string,
  value: unknown,
  details: Readonly<Record<string, unknown>> = { field: name },
): string {
  return withReferences(taggedJson(name, value, details), true);
}

/** Like {@link jsonText}, for the input of a job: each `secret(name)` keeps its tag until the job is sent. */
export function taggedJson(
  name: string,
  value: unknown,
  details: Readonly<Record<string, unknown>> = { field: name },
): string {
  refuseTransactionIn(name, value);
  return checkedJson(name, value, { details, takesBigInt: true });
}

/**
 * Like {@link jsonText}, for what a task or a function stores itself: a result or a checkpoint. A `bigint` is refused without
 * `largeIntegers: "bigint"`, because a replay or a retry could not read it back.
 */
export function ownJson(name: string, value: unknown, largeIntegers: LargeIntegers): string {
  const writing = { details: { field: name }, takesBigInt: largeIntegers === "bigint" };
  return withReferences(checkedJson(name, value, writing), true);
}

/** Turns `NaN` into `null` and a `Set` into `{}`, as `JSON.stringify` does. @throws BatonError invalid_argument: the value has no JSON */
export function lossyJson(
  name: string,
  value: unknown,
  details: Readonly<Record<string, unknown>> = {},
): string {
  return withReferences(stringify(name, value, { details, takesBigInt: true }), true);
}

interface Writing {
  /** The details of the error that a refused value causes. */
  readonly details: Readonly<Record<string, unknown>>;
  readonly takesBigInt: boolean;
}

function checkedJson(name: string, value: unknown, writing: Writing): string {
  const text = stringify(name, value, writing);
  // Each kind of loss leaves a trace in the JSON text, such as `{}` for a Set. The value is only traversed if its text has that trace.
  const find = (trace: string, lossOf: Loss): string | undefined =>
    text.includes(trace) && mayHaveLoss(value, lossOf)
      ? findFault({ place: name, key: "", value }, [], lossOf)
      : undefined;
  const loss =
    find("{}", emptiedBy) ??
    find("null", nulledBy) ??
    find('{"0":', spreadBy) ??
    find('{"type":"Buffer"', spreadBy) ??
    find("{}", hiddenBy);
  if (loss !== undefined) throw new BatonError("invalid_argument", loss, writing.details);
  return text;
}

function stringify(name: string, value: unknown, { details, takesBigInt }: Writing): string {
  let text: string | undefined;
  let cause: unknown;
  try {
    text = takesBigInt ? stringifyValue(value) : JSON.stringify(value);
  } catch (error) {
    cause = error;
  }
  if (text !== undefined) return text;
  const message = jsonFault(name, value, cause, takesBigInt);
  throw new BatonError("invalid_argument", message, details, { cause });
}

/** `JSON.stringify` can write plain values of any depth, but `hasLoss` overflows the stack. `findFault` then reports the depth. */
function mayHaveLoss(value: unknown, lossOf: Loss): boolean {
  try {
    return hasLoss(value, lossOf);
  } catch (error) {
    if (error instanceof RangeError) return true;
    throw error;
  }
}

/** Whether any part of a value would be lost. Call it only after `JSON.stringify` has succeeded, because it does not detect cycles. */
function hasLoss(value: unknown, lossOf: Loss): boolean {
  if (typeof value !== "object" || value === null) return lossOf(value) !== undefined;
  if ("toJSON" in value)
    return (types.isDate(value) || ArrayBuffer.isView(value)) && lossOf(value) !== undefined;
  return (
    lossOf(value) !== undefined || Object.values(value).some((member) => hasLoss(member, lossOf))
  );
}

function nulledBy(value: unknown): string | undefined {
  if (typeof value === "number")
    return Number.isFinite(value) ? undefined : `${value}; use null or a string`;
  return types.isDate(value) && Number.isNaN(value.getTime()) ? "an invalid Date" : undefined;
}

/** JSON turns a typed array or a `Buffer` into an object, which would not be read back as bytes. */
function spreadBy(value: unknown): string | undefined {
  if (!ArrayBuffer.isView(value)) return undefined;
  return "toJSON" in value
    ? 'a Buffer; use buffer.toString("base64")'
    : "a typed array; use a Base64 string or a list";
}

/** Private fields cannot be listed. But an instance that has getters and no properties must keep its content in such fields. */
function hiddenBy(value: unknown): string | undefined {
  if (typeof value !== "object" || value === null || value.constructor === Object) return undefined;
  if (value instanceof Error || Object.keys(value).length > 0) return undefined;
  const members = Object.entries(
    Object.getOwnPropertyDescriptors(Object.getPrototypeOf(value) ?? {}),
  );
  // A plain object of another realm, as in Jest, has the getter `__proto__`.
  const hasGetter = members.some(([name, member]) => name !== "__proto__" && "get" in member);
  return hasGetter ? "an object with only private fields; give its class a toJSON" : undefined;
}

/** Whether release 0.5 accepted the value that this error refuses. These losses are checked last, so the value has no other loss. */
export function wasAcceptedEarlier(error: unknown): boolean {
  const losses = / must be JSON, got (a Buffer|a typed array|an object with only private fields);/;
  return error instanceof BatonError && losses.test(error.message);
}

function emptiedBy(value: unknown): string | undefined {
  if (typeof value !== "object" || value === null || value.constructor === Object) return undefined;
  if (types.isSet(value)) return "a Set; use [...set]";
  if (types.isMap(value)) return "a Map; use Object.fromEntries(map)";
  if (types.isPromise(value)) return "a Promise; await it";
  // A RegExp, a Blob or an iterator has no enumerable properties either. Errors stay allowed: results often hold them as reasons.
  const kind = Object.prototype.toString.call(value).slice("[object ".length, -1);
  const isHidden =
    !["Object", "Array", "Error", "Date"].includes(kind) &&
    !types.isBoxedPrimitive(value) &&
    Object.keys(value).length === 0;
  return isHidden ? `an object of the class ${kind}, which has no members for JSON` : undefined;
}

/**
 * The error message for a value that `JSON.stringify` refused or had no text for: `input.user must be JSON, got an
 * object that contains itself`. Never throws, whatever the value's own code does.
 *
 * @param name   of the value, for instance `input`
 * @param thrown what `JSON.stringify` threw; undefined when it returned nothing
 */
export function jsonFault(
  name: string,
  value: unknown,
  thrown?: unknown,
  takesBigInt: boolean = true,
): string {
  const lossOf: Loss = (member) =>
    typeof member === "bigint" && !takesBigInt
      ? 'a BigInt; use a string, or set largeIntegers: "bigint"'
      : undefined;
  const fault = findFault({ place: name, key: "", value }, [], lossOf);
  if (fault !== undefined) return fault;
  const reason = thrown === undefined ? `got ${shown(value)}` : messageOf(thrown);
  return `${name} must be JSON: ${reason}`;
}

/** The deepest nesting that servers accept. */
const DEPTH_MAX = 200;

/** Traverses a value as `JSON.stringify` does, and describes the first part that would fail or be lost. */
function findFault(
  { place, key, value }: { readonly place: string; readonly key: string; readonly value: unknown },
  parents: readonly object[],
  lossOf: Loss,
): string | undefined {
  let written: unknown;
  let members: readonly (readonly [string, unknown])[];
  try {
    written = toJson(value, key);
    members = typeof written === "object" && written !== null ? Object.entries(written) : [];
  } catch (error) {
    return `${place} must be JSON, but reading it failed: ${messageOf(error)}`;
  }
  const loss = lossOf(ArrayBuffer.isView(value) ? value : (written ?? value));
  if (loss !== undefined) return `${place} must be JSON, got ${loss}`;
  // Below the top, `JSON.stringify` leaves out functions and symbols.
  if (parents.length === 0 && (typeof written === "function" || typeof written === "symbol")) {
    return `${place} must be JSON, got ${shown(written)}`;
  }
  if (typeof written !== "object" || written === null) return undefined;
  if (parents.includes(written)) return `${place} must be JSON, got an object that contains itself`;
  if (parents.length === DEPTH_MAX) {
    return `${nameOf(place)} must be JSON of at most ${DEPTH_MAX} levels, got more`;
  }
  const inside = [...parents, written];
  for (const [name, member] of members) {
    const below = place + pathStep(written, name);
    const fault = findFault({ place: below, key: name, value: member }, inside, lossOf);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

/** What `JSON.stringify` writes in place of a value. */
function toJson(value: unknown, key: string): unknown {
  if (value === undefined || value === null) return value;
  const method: unknown = Reflect.get(Object(value), "toJSON");
  return typeof method === "function" ? Reflect.apply(method, value, [key]) : value;
}

/** The root of a path, such as `input` for `input.items[0]`. */
function nameOf(place: string): string {
  return /^[^.[]*/.exec(place)?.[0] ?? place;
}
