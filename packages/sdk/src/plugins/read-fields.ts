/** Reads what a plugin's validator says about settings, the fields of a channel, or the options of a rule. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { jsonSchemaOf, toIssue, type InputIssue } from "../base/schema.ts";

type Path = readonly string[];

/**
 * Validators drop unknown keys by default, so a misspelt optional key would be ignored silently. This reports each dropped key as a
 * problem, unless the validator's JSON Schema declares it.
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
  const problems = droppedPaths(given, value).flatMap((path) => {
    const outer = path.slice(0, -1);
    const output = outer.reduce(memberOf, value);
    const isPlain = isNested(output) && Object.getPrototypeOf(output) === Object.prototype;
    const kept = isPlain ? Object.keys(output) : undefined;
    const known = schema === undefined ? [] : (declaredKeys(schema, outer) ?? kept);
    if (known === undefined || known.includes(path.at(-1) ?? "")) return [];
    const hint = known.length === 0 ? "none is taken" : `known: ${known.join(", ")}`;
    return { path, message: `unknown key (${hint})` };
  });
  return { value, problems };
}

/** The keys of the object at a path. @returns undefined when the validator does not tell */
export function declaredKeys(schema: StandardSchemaV1, path: Path = []): Path | undefined {
  const declared = path.reduce<unknown>(
    (outer, key) => memberOf(outer, "items") ?? memberOf(memberOf(outer, "properties"), key),
    jsonSchemaOf(schema),
  );
  const properties = memberOf(declared, "properties");
  return isNested(properties) ? Object.keys(properties) : undefined;
}

function droppedPaths(given: unknown, value: unknown): readonly Path[] {
  return Object.entries(isNested(given) ? given : {}).flatMap(([key, member]) =>
    isNested(value) && key in value
      ? droppedPaths(member, memberOf(value, key)).map((path) => [key, ...path])
      : [[key]],
  );
}

function isNested(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

function memberOf(value: unknown, key: string): unknown {
  return isNested(value) ? Reflect.get(value, key) : undefined;
}
