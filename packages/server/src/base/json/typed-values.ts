/** Turns what people type into what a schema asks for: `"5m"` into milliseconds, and `DEAD` into `dead`. */
import { withMilliseconds } from "@baton/sdk/time";

import type { SpecProblem } from "../names.ts";
import { REFERS_TO, type SchemaNode } from "../schema-node.ts";
import { isJsonObject } from "./exact-json.ts";

/** The member of a closed set that a text names, in any letter case. */
export function memberNamed<Member>(members: readonly Member[], text: unknown): Member | undefined {
  if (typeof text !== "string") return undefined;
  const name = text.toLowerCase();
  return (
    members.find((member) => member === text) ??
    members.find((member) => typeof member === "string" && member.toLowerCase() === name)
  );
}

/**
 * Changes objects and lists in place, and only where the schema describes them: payloads stay as they are.
 *
 * @param problems gets the durations that cannot be read
 */
export function readTyped(
  jsonSchema: object,
  value: unknown,
  problems: SpecProblem[],
  path = "",
): unknown {
  const node: SchemaNode = jsonSchema;
  const schema = node[REFERS_TO] ?? node;
  const { properties, items } = schema;
  for (const choice of schema.anyOf ?? [])
    if (isJsonObject(value)) readTyped(choice, value, problems, path);
  if (schema.enum !== undefined) return memberNamed(schema.enum, value) ?? value;
  // Only the letter case changes. The value stays text, which the validator accepts as a boolean only in a query string.
  if (Reflect.get(schema, "type") === "boolean")
    return memberNamed(["true", "false"], value) ?? value;
  if (items !== undefined) {
    if (!Array.isArray(value)) return readTyped(items, value, problems, path);
    for (const [index, item] of value.entries())
      value[index] = readTyped(items, item, problems, `${path}[${index}]`);
  } else if (properties !== undefined && isJsonObject(value)) {
    const within = (name: string): string => (path === "" ? name : `${path}.${name}`);
    const read = withMilliseconds(value, Object.keys(properties), ({ field, problem }) =>
      problems.push({ field: within(field), message: `${within(field)} ${problem}` }),
    );
    for (const name of Object.keys(value))
      if (!Object.hasOwn(read, name)) Reflect.deleteProperty(value, name);
    for (const [name, property] of Object.entries(properties)) {
      if (Object.hasOwn(read, name))
        Reflect.set(value, name, readTyped(property, read[name], problems, within(name)));
    }
  }
  return value;
}
