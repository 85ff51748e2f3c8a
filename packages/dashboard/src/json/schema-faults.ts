/** What does not fit a JSON Schema, each with the place in the value. The server decides; this only tells earlier. */
import { type OutputUnit, type Schema, Validator } from "@cfworker/json-schema";

export interface SchemaFault {
  /** Names and indexes that lead to the value; empty for the whole. */
  readonly path: readonly string[];
  readonly message: string;
}

/** Keywords that only say that something inside of them is wrong. */
const OUTER: readonly string[] = [
  "properties",
  "additionalProperties",
  "items",
  "prefixItems",
  "$ref",
  "allOf",
  "anyOf",
  "oneOf",
  "if",
  "then",
  "else",
];

/** @returns nothing for a schema that cannot be used: then the server and the worker check alone */
export function schemaFaults(schema: unknown, value: unknown): readonly SchemaFault[] {
  if (!isSchema(schema)) return [];
  try {
    const { errors } = new Validator(schema, {
      defaultDraft: "2020-12",
      shortCircuit: false,
    }).validate(value);
    const inner = errors.filter(({ keyword }) => !OUTER.includes(keyword));
    return (inner.length > 0 ? inner : errors).map(faultOf);
  } catch {
    return [];
  }
}

function isSchema(schema: unknown): schema is Schema {
  return typeof schema === "object" && schema !== null;
}

function faultOf({ instanceLocation, error }: OutputUnit): SchemaFault {
  const path = instanceLocation
    .split("/")
    .slice(1)
    .map((part) => decodeURIComponent(part).replaceAll("~1", "/").replaceAll("~0", "~"));
  return { path, message: error };
}
