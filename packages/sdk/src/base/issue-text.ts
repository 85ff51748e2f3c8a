/**
 * Formats a validator's issue in the server's wording: `input.width must be at least 1, got 0`. Only zod's issues say what was expected.
 * Issues of other validators keep their own message, after the name of the field.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { shown } from "./shown.ts";

/**
 * @param input what was checked
 * @param root  the input's name. If it is empty, field names have no prefix
 */
export function issueText(issue: StandardSchemaV1.Issue, input: unknown, root = "input"): string {
  const path = (issue.path ?? []).map((part) => (typeof part === "object" ? part.key : part));
  const name = path.reduce<string>((text, key) => {
    if (typeof key === "number") return `${text}[${key}]`;
    return text === "" ? String(key) : `${text}.${String(key)}`;
  }, root);
  const value = path.reduce<unknown>((part, key): unknown => Reflect.get(Object(part), key), input);
  // An object validator would report each byte as an unknown property.
  if (input instanceof Uint8Array && path.length + unknownCount(issue) > 0) {
    return `input must be JSON, got ${input.length} bytes`;
  }
  return ownText(issue, name, value) ?? `${name}: ${issue.message}`;
}

function unknownCount({ keys = [] }: ZodIssue): number {
  return keys.length;
}

function ownText(issue: ZodIssue, name: string, value: unknown): string | undefined {
  const { code, values = [], keys = [], inclusive = true } = issue;
  if (value === undefined && (code === "invalid_type" || code === "invalid_value")) {
    return `${name} is required`;
  }
  switch (code) {
    case "invalid_type":
      return `${name} must be ${TYPES[issue.expected ?? ""] ?? issue.expected}, got ${kindOf(value)}`;
    case "invalid_value":
      return `${name} must be ${values.length > 1 ? "one of " : ""}${values.join(", ")}, got ${kindOf(value)}`;
    case "unrecognized_keys":
      return keys
        .slice(0, KEYS_SHOWN_MAX)
        .map((key) => `unknown property ${name === "" ? "" : `${name}.`}${key}`)
        .join("; ");
    case "too_small":
      return boundText(name, value, inclusive ? "at least" : "more than", issue.minimum);
    case "too_big":
      return boundText(name, value, inclusive ? "at most" : "less than", issue.maximum);
    case undefined:
    default:
      return undefined;
  }
}

const KEYS_SHOWN_MAX = 5;

/** What zod adds to an issue. */
interface ZodIssue extends StandardSchemaV1.Issue {
  readonly code?: string;
  readonly expected?: string;
  readonly values?: readonly unknown[];
  readonly keys?: readonly string[];
  readonly inclusive?: boolean;
  readonly minimum?: unknown;
  readonly maximum?: unknown;
}

function boundText(name: string, value: unknown, bound: string, limit: unknown): string {
  if (typeof value === "string") {
    return `${name} must have ${bound} ${String(limit)} characters, got ${value.length}`;
  }
  if (Array.isArray(value)) {
    return `${name} must have ${bound} ${String(limit)} items, got ${value.length}`;
  }
  return `${name} must be ${bound} ${String(limit)}, got ${kindOf(value)}`;
}

const TYPES: Readonly<Record<string, string>> = {
  string: "a string",
  number: "a number",
  int: "a whole number",
  boolean: "true or false",
  object: "an object",
  record: "an object",
  array: "an array",
};

function kindOf(value: unknown): string {
  if (value instanceof Uint8Array) return `${value.length} bytes`;
  if (Array.isArray(value)) return "an array";
  return typeof value === "object" && value !== null ? "an object" : shown(value);
}
