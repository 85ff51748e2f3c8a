/** Reads the fields of a JSON object of unknown shape, and collects everything that is wrong with them. */
import { withMilliseconds } from "@baton/sdk/time";

import { cutText } from "./cut-text.ts";
import { isJsonObject, rounded } from "./json/exact-json.ts";
import { memberNamed } from "./json/typed-values.ts";
import { checkName, type SpecProblem } from "./names.ts";
import { nearestName } from "./nearest-name.ts";

type Read<T> = (reader: FieldReader, value: unknown, field: string) => T | undefined;

/** After so many problems, messages no longer guess what was meant. */
const GUESSES_MAX = 100;

export class FieldReader {
  readonly problems: SpecProblem[];
  /** What fields that do not exist were most likely meant to be. */
  readonly meant = new Set<string>();
  readonly #path: string;
  /** Durations that are given, but cannot be read. */
  readonly #refused = new Set<string>();
  readonly #fields: ReadonlyMap<string, unknown>;

  /** @param names of all fields that the object may have */
  constructor(
    value: unknown,
    path: string,
    names: readonly string[],
    problems: SpecProblem[] = [],
  ) {
    this.problems = problems;
    this.#path = path;
    const isObject = isJsonObject(value);
    const fields = withMilliseconds(isObject ? value : {}, names, ({ field, problem }) => {
      this.#refused.add(`${field}Ms`);
      this.note(`${path}.${field}`, problem);
    });
    this.#fields = new Map(Object.entries(fields));
    if (!isObject) this.refuse(path, "an object", value);
    for (const name of this.#fields.keys()) {
      if (names.includes(name)) continue;
      const nearest = problems.length < GUESSES_MAX ? nearestName(name, names) : undefined;
      if (nearest !== undefined) this.meant.add(nearest);
      const help =
        nearest === undefined ? `fields are ${names.join(", ")}` : `did you mean ${nearest}?`;
      this.note(`${path}.${name}`, `is not a known field: ${help}`);
    }
  }

  /** Notes that a field is not what it must be. */
  refuse(field: string, expected: string, value: unknown, hint = ""): undefined {
    this.problems.push({
      field,
      message: `${field} must be ${expected}, got ${show(value)}${hint}`,
    });
    return undefined;
  }

  /** Notes a problem in words of its own, which continue the field's name. */
  note(field: string, problem: string): undefined {
    this.problems.push({ field, message: `${field} ${problem}` });
    return undefined;
  }

  has(name: string): boolean {
    return this.#refused.has(name) || (this.#fields.get(name) ?? undefined) !== undefined;
  }

  /** Whether a field is there and null, where that is a value. */
  isNull(name: string): boolean {
    return this.#fields.get(name) === null;
  }

  /** Reads a field that may be absent or null. */
  field<T>(name: string, read: Read<T>): T | undefined {
    const value = this.#fields.get(name) ?? undefined;
    return value === undefined ? undefined : read(this, value, `${this.#path}.${name}`);
  }

  /** Reads a list that is not empty. */
  list<T>(name: string, countMax: number, read: Read<T>): readonly T[] | undefined {
    return this.field(name, (_, value, field) => {
      if (!Array.isArray(value)) return this.refuse(field, "a list", value);
      const items: readonly unknown[] = value;
      if (items.length < 1 || items.length > countMax) {
        return this.note(field, `must have 1 to ${countMax} entries, got ${items.length}`);
      }
      return items
        .map((item, index) => read(this, item, `${field}[${index}]`))
        .filter((item) => item !== undefined);
    });
  }
}

export function readText(reader: FieldReader, value: unknown, field: string): string | undefined {
  return typeof value === "string" ? value : reader.refuse(field, "text", value);
}

/** A name, as queues and channels have them. @param check Default: that of these */
export function readName(
  reader: FieldReader,
  value: unknown,
  field: string,
  check = checkName,
): string | undefined {
  const problem = check(field, typeof value === "string" ? value : "");
  if (problem === undefined && typeof value === "string") return value;
  if (typeof value !== "string") return reader.refuse(field, "a name", value);
  if (problem !== undefined) reader.problems.push(problem);
  return undefined;
}

export function readBoolean(
  reader: FieldReader,
  value: unknown,
  field: string,
): boolean | undefined {
  return typeof value === "boolean" ? value : reader.refuse(field, "true or false", value);
}

export function readInteger(min: number, max: number): Read<number> {
  return (reader, value, field) => {
    const number = rounded(value);
    return typeof number === "number" && Number.isInteger(number) && number >= min && number <= max
      ? number
      : reader.refuse(field, `a whole number from ${min} to ${max}`, value);
  };
}

export function readMember<T extends string>(members: readonly T[]): Read<T> {
  return (reader, value, field) =>
    memberNamed(members, value) ?? reader.refuse(field, `one of ${members.join(", ")}`, value);
}

function show(value: unknown): string {
  if (value === undefined) return "nothing";
  const text = JSON.stringify(value);
  return text.length <= 80 ? text : `${cutText(text, 78)} (${text.length} characters)`;
}

/** The same without fields that are undefined: rules are compared and stored as JSON. */
export function withoutUndefined<T extends object>(fields: T): T {
  const copy = { ...fields };
  for (const name in copy) {
    if (copy[name] === undefined) delete copy[name];
  }
  return copy;
}
