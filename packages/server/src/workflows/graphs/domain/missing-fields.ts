/**
 * Tells a field that is missing by mistake from one that may be absent. Read as null, a misspelt field would skip an approval, or end up
 * in a URL as the text "null".
 */
import {
  resolveReference,
  type ExpressionContext,
  type RequireField,
} from "../../../base/expression/evaluate-expression.ts";
import { ExpressionError } from "../../../base/expression/parse-expression.ts";
import type { Reference } from "../../../base/expression/template-input.ts";
import { isJsonObject, isNested } from "../../../base/json/exact-json.ts";

type Path = Reference["path"];

/** @param inputSchema says which fields of `input` are optional */
export function fieldRequirement(inputSchema: unknown): RequireField {
  return (reference, context) => {
    const { name, path, position } = reference;
    const missing = missingPath(reference, context);
    if (missing === undefined) return;
    if (name === "input" && isOptional(inputSchema, inputSchema, missing)) return;
    const field = [name, ...path].join(".");
    const advice = `If it is optional, test it first: ${field} != null`;
    throw new ExpressionError(position, `${field} is missing. ${advice}`);
  };
}

/** The path up to and including its first missing field. Undefined if the reference has met a null that stands for "no value". */
function missingPath(reference: Reference, context: ExpressionContext): Path | undefined {
  const { name, path } = reference;
  const valueAt = (own: Path): unknown => resolveReference({ ...reference, path: own }, context);
  for (let length = 0; length < path.length; length += 1) {
    const parent = valueAt(path.slice(0, length));
    const own = path.slice(0, length + 1);
    if (parent === null) {
      // A run without an input, and a step that has succeeded without a result, lack all fields. Any other null is a value, such as the
      // output of a skipped step.
      const isInput = length === 0 && name === "input";
      const isResult = length === 1 && path[0] === "output" && valueAt(["state"]) === "succeeded";
      return isInput || isResult ? own : undefined;
    }
    if (!isNested(parent) || valueAt(own) === undefined) return own;
  }
  return undefined;
}

/**
 * Whether a schema declares the last field of a path, and does not require it. A field that it does not declare may be misspelt.
 *
 * @param isOuterOptional a field earlier in the path is optional. The input of a part has empty objects in the place of such fields
 */
function isOptional(
  root: unknown,
  schema: unknown,
  [key, ...rest]: Path,
  isOuterOptional = false,
): boolean {
  if (key === undefined) return isOuterOptional;
  return variantsOf(root, schema, true).some(({ properties, required, items }) => {
    if (typeof key === "number") return isOptional(root, items, rest, isOuterOptional);
    if (!isJsonObject(properties) || !Object.hasOwn(properties, key)) return false;
    const isRequired = Array.isArray(required) && required.includes(key);
    return isOptional(root, properties[key], rest, isOuterOptional || !isRequired);
  });
}

/** A schema, and those that it includes by `anyOf`, `oneOf`, `allOf` or a local `$ref`. One `$ref` is followed, because they can form a cycle. */
function variantsOf(
  root: unknown,
  schema: unknown,
  followsRefs: boolean,
): readonly Readonly<Record<string, unknown>>[] {
  if (!isJsonObject(schema)) return [];
  const listed: readonly unknown[] = [schema["anyOf"], schema["oneOf"], schema["allOf"]].flat();
  const ref = schema["$ref"];
  let target: unknown;
  if (typeof ref === "string" && ref.startsWith("#") && followsRefs) {
    target = root;
    for (const key of ref.split("/").slice(1))
      target = isJsonObject(target) ? target[key] : undefined;
  }
  return [
    schema,
    ...listed.flatMap((one) => variantsOf(root, one, followsRefs)),
    ...variantsOf(root, target, false),
  ];
}
