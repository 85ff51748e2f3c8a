/** Reads what a plugin's validator says about settings, the fields of a channel, or the options of a rule. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { jsonSchemaOf, toIssue, type InputIssue } from "../base/schema.ts";

/**
 * Validators drop unknown keys by default, so a misspelt optional one would be ignored. It is a problem here, unless the
 * validator's JSON Schema has it, or its output.
 *
 * @param schema absent: no key is known
 */
export function readFields(
  schema: StandardSchemaV1 | undefined,
  given: unknown,
  result: StandardSchemaV1.Result<unknown>,
): { readonly value: unknown; readonly problems: readonly InputIssue[] } {
  if (result.issues !== undefined)
    return { value: undefined, problems: result.issues.map(toIssue) };
  const { value } = result;
  const declared = schema && jsonSchemaOf(schema)?.["properties"];
  const known = [...keysOf(declared), ...keysOf(value)];
  const message = `unknown key (${known.length === 0 ? "none is taken" : `known: ${[...new Set(known)].join(", ")}`})`;
  const unknown = keysOf(given).filter((key) => !known.includes(key));
  return { value, problems: unknown.map((key) => ({ path: [key], message })) };
}

function keysOf(value: unknown): readonly string[] {
  return typeof value === "object" && value !== null ? Object.keys(value) : [];
}
