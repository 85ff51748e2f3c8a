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

/** What stands at a path of a template. Below a reference, the reference goes on. */
export function at(template: Template, path: Path): Template {
  const [key, ...rest] = path;
  if (key === undefined) return template;
  if (typeof template === "string" && isReference(template)) {
    return `${template.slice(0, -1)}${path.map(keyText).join("")}}`;
  }
  if (!isNested(template) || !Object.hasOwn(template, key)) {
    return null;
  }
  const member: unknown = Reflect.get(template, key);
  return at(member, rest);
}

function isReference(template: string): boolean {
  return template.startsWith("${") && template.indexOf("}") === template.length - 1;
}

function keyText(key: string | number): string {
  if (typeof key === "number") return `[${key}]`;
  return /^[A-Za-z_][\w-]*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}

function asText(template: Template, reference: string): string {
  if (typeof template === "string") return template;
  const text = JSON.stringify(template) ?? "undefined";
  if (!text.includes("${")) return text;
  throw new UnknownReference(
    `\${${reference}} is an object, which cannot be inserted into a string`,
  );
}
