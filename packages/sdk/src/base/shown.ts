import type { InspectOptions } from "node:util";

import { isTemporal } from "../time/temporal.ts";
import { inspect } from "./runtime.ts";

const CHARACTERS_MAX = 100;

/** Formats any value for an error message, and truncates it. Strings are quoted and escaped, as in `"a\ud800"`. */
export function shown(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(cut(value));
  return cut(inspected(value, { depth: 1, breakLength: Number.POSITIVE_INFINITY }));
}

/** Like `inspect`, but never throws, even if a getter, a proxy or a custom inspect method of the value does. */
export function inspected(value: unknown, options: InspectOptions = {}): string {
  try {
    if (value instanceof Date && Number.isNaN(value.getTime())) return "an invalid Date";
    // `inspect` shows every value of `Temporal` as an empty object.
    if (isTemporal(value)) return `${value[Symbol.toStringTag]} ${value.toString({})}`;
    // A function is shown by name only. `inspect` would list the static methods of a class, and Buffer has a hundred.
    if (typeof value === "function")
      return value.name ? `the function ${value.name}` : "a function";
    return inspect(value, options);
  } catch {
    return "a value that cannot be shown";
  }
}

function cut(text: string): string {
  return text.length <= CHARACTERS_MAX ? text : `${text.slice(0, CHARACTERS_MAX)}…`;
}
