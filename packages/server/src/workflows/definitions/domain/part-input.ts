/** The input of a part: only what its templates name of the program around it. */
import type { Reference } from "../../../base/expression/template-input.ts";
import { isJsonObject, isNested } from "../../../base/json/exact-json.ts";
import { storedName } from "../../../base/json/type-notes.ts";

/** Longer paths are cut, and get the whole value there. */
const PATH_LENGTH_MAX = 10;

/** A template that has the values of these references at their own paths. Items of lists become members named by their indexes. */
export function partInput(references: readonly Reference[]): unknown {
  const paths = references.map(({ name, path }) => [
    name,
    ...path.slice(0, PATH_LENGTH_MAX).map(String),
  ]);
  return membersOf(paths, []);
}

/**
 * Fits a template of {@link partInput} to the values that will fill it, so that the part misses the same fields as the program around it.
 *
 * A value without fields, such as null or a number, is copied whole. Otherwise the item `7` would arrive as `{ "account": null }`, and
 * `accounts/${item.account}` would give `accounts/null` instead of failing.
 */
export function fitPartInput(
  template: unknown,
  value: unknown,
  above: readonly string[] = [],
): unknown {
  if (!isJsonObject(template) || value === undefined) return template;
  if (!isNested(value)) return referenceTo(above);
  const at = (key: string): unknown =>
    Object.hasOwn(value, storedName(key)) ? Reflect.get(value, storedName(key)) : undefined;
  const members = Object.entries(template).map(([key, below]): [string, unknown] => [
    key,
    fitPartInput(below, at(key), [...above, key]),
  ]);
  // Only the state tells a step that has succeeded without a result, whose fields are missing, from a skipped step, whose fields are null.
  if (above.length === 1 && "output" in template && at("output") === null)
    members.push(["state", referenceTo([...above, "state"])]);
  return Object.fromEntries(members);
}

function referenceTo([name, ...keys]: readonly string[]): string {
  return `\${${name}${keys.map(accessOf).join("")}}`;
}

function membersOf(paths: readonly (readonly string[])[], above: readonly string[]): unknown {
  if (paths.some(({ length }) => length === above.length)) return referenceTo(above);
  const byKey = Map.groupBy(paths, (path) => path[above.length] ?? "");
  return Object.fromEntries(
    [...byKey].map(([key, below]) => [key, membersOf(below, [...above, key])]),
  );
}

function accessOf(key: string): string {
  return /^[A-Za-z_][\w-]*$/.test(key) ? `.${key}` : `["${key.replaceAll(/["\\]/g, "\\$&")}"]`;
}
