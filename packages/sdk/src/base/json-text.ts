/** Writes values as JSON, or says why that would fail or lose data, and where. */
import { types } from "node:util";

import { messageOf } from "../worker/job-error.ts";
import { BatonError } from "./errors.ts";
import { shown } from "./shown.ts";

/** @param name of the value, for instance `input` @throws BatonError invalid_argument */
export function jsonText(
  name: string,
  value: unknown,
  details: Readonly<Record<string, unknown>> = { field: name },
  { mayLose = false }: { readonly mayLose?: boolean } = {},
): string {
  let cause: unknown;
  try {
    const text: string | undefined = JSON.stringify(value);
    // What JSON loses becomes one of these two, so most values need no second look.
    const isSuspect =
      !mayLose && text !== undefined && (text.includes("{}") || text.includes("null"));
    if (text !== undefined && !(isSuspect && hasLoss(value))) return text;
  } catch (error) {
    cause = error;
  }
  throw new BatonError("invalid_argument", jsonFault(name, value, cause), details, { cause });
}

/** For a value that `JSON.stringify` has accepted, so it has no cycle. */
function hasLoss(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return lossOf(value) !== undefined;
  if ("toJSON" in value) return types.isDate(value) && lossOf(value) !== undefined;
  return lossOf(value) !== undefined || Object.values(value).some(hasLoss);
}

/** What to say of a value that `JSON.stringify` would write as `{}` or `null`. */
function lossOf(value: unknown): string | undefined {
  if (typeof value === "number")
    return Number.isFinite(value) ? undefined : `${value}; use null or a string`;
  if (typeof value !== "object" || value === null || value.constructor === Object) return undefined;
  if (types.isSet(value)) return "a Set; use [...set]";
  if (types.isMap(value)) return "a Map; use Object.fromEntries(map)";
  if (types.isPromise(value)) return "a Promise; await it";
  if (types.isDate(value)) return Number.isNaN(value.getTime()) ? "an invalid Date" : undefined;
  // A RegExp, a Blob or an iterator has no enumerable properties either. Errors stay allowed: results often hold them as reasons.
  const kind = Object.prototype.toString.call(value).slice("[object ".length, -1);
  const isHidden =
    !["Object", "Array", "Error"].includes(kind) &&
    !types.isBoxedPrimitive(value) &&
    Object.keys(value).length === 0;
  return isHidden ? `an object of the class ${kind}, which has no members for JSON` : undefined;
}

/**
 * The error message for a value that `JSON.stringify` refused or had no text for: `input.user.id must be JSON, got a
 * BigInt`. Never throws, whatever the value's own code does.
 *
 * @param name   of the value, for instance `input`
 * @param thrown what `JSON.stringify` threw; undefined when it returned nothing
 */
export function jsonFault(name: string, value: unknown, thrown?: unknown): string {
  const fault = findFault(name, "", value, []);
  if (fault !== undefined) return fault;
  const reason = thrown === undefined ? `got ${shown(value)}` : messageOf(thrown);
  return `${name} must be JSON: ${reason}`;
}

/** What servers take. */
const DEPTH_MAX = 200;
const IDENTIFIER = /^[\p{L}_$][\p{L}\p{N}_$]*$/u;

/** Follows the way of `JSON.stringify` to the first value that stops it. */
function findFault(
  place: string,
  key: string,
  value: unknown,
  parents: readonly object[],
): string | undefined {
  let written: unknown;
  let members: readonly (readonly [string, unknown])[];
  try {
    written = toJson(value, key);
    members = typeof written === "object" && written !== null ? Object.entries(written) : [];
  } catch (error) {
    return `${place} must be JSON, but reading it failed: ${messageOf(error)}`;
  }
  if (typeof written === "bigint") {
    return `${place} must be JSON, got a BigInt; send it as a string`;
  }
  const loss = lossOf(written ?? value);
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
  const isList = Array.isArray(written);
  const inside = [...parents, written];
  for (const [name, member] of members) {
    const fault = findFault(`${place}${isList ? `[${name}]` : step(name)}`, name, member, inside);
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

function step(name: string): string {
  return IDENTIFIER.test(name) ? `.${name}` : `[${shown(name)}]`;
}

/** The name that a place begins with. */
function nameOf(place: string): string {
  return /^[^.[]*/.exec(place)?.[0] ?? place;
}
