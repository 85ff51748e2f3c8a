/** The input of a part: only what its templates name of the program around it. */
import type { Reference } from "../../../base/expression/template-input.ts";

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

function membersOf(paths: readonly (readonly string[])[], above: readonly string[]): unknown {
  const [name, ...keys] = above;
  if (paths.some(({ length }) => length === above.length))
    return `\${${name}${keys.map(accessOf).join("")}}`;
  const byKey = Map.groupBy(paths, (path) => path[above.length] ?? "");
  return Object.fromEntries(
    [...byKey].map(([key, below]) => [key, membersOf(below, [...above, key])]),
  );
}

function accessOf(key: string): string {
  return /^[A-Za-z_][\w-]*$/.test(key) ? `.${key}` : `["${key.replaceAll(/["\\]/g, "\\$&")}"]`;
}
