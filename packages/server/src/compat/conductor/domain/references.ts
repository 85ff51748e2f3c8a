/** Members of JSON values, by the names and indexes of references such as `charge.output.items[0]`. */
import { canonicalJson, isNested } from "../../../base/json/exact-json.ts";

export type Path = readonly (string | number)[];

const PART = /\.?([^.[\]'"]+)|\[(\d+)\]|\['([^']*)'\]|\["([^"]*)"\]/y;

/** The names and indexes with which a reference begins, and what is left of it. */
export function splitPath(reference: string): { readonly path: Path; readonly rest: string } {
  const path: (string | number)[] = [];
  let end = 0;
  PART.lastIndex = 0;
  while (end < reference.length) {
    const match = PART.exec(reference);
    const [, name, index, ...quoted] = match ?? [];
    if (match === null || /[*?()$]/.test(name ?? "")) break;
    end = PART.lastIndex;
    path.push(name ?? quoted.find((one) => one !== undefined) ?? Number(index));
  }
  return { path, rest: reference.slice(end) };
}

/** What stands at a path of a JSON value; undefined when there is nothing. */
export function memberOf(value: unknown, path: Path): unknown {
  let found = value;
  for (const key of path) {
    if (!isNested(found)) return undefined;
    found = Object.getOwnPropertyDescriptor(found, key)?.value;
  }
  return found;
}

/** A value where a name or code is expected. `String` would throw for an exact number. */
export function looseText(value: unknown): string {
  if (Array.isArray(value)) return value.map(looseText).join();
  return typeof value === "string" ? value : canonicalJson(value ?? null);
}
