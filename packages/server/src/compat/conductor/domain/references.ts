/**
 * Translates Conductor's references, `${charge.output.id}`, into Baton's templates. Some of what a reference names is known when
 * the workflow is registered, such as a task's input, and stands there as it is.
 */
import { canonicalJson, isNested } from "../../../base/json/exact-json.ts";

/** A JSON value whose texts may hold references of Baton. */
export type Template = unknown;

/** A reference that Baton does not know how to follow. */
export class UnknownReference extends Error {}

export interface Roots {
  /** What the first name of a reference stands for, and what is left of its path. */
  readonly root: (name: string, path: Path) => readonly [Template, Path];
  /** What more than names and indexes find in a value. @param jsonPath may hold references @throws UnknownReference */
  readonly search: (template: Template, jsonPath: string) => Template;
}

export type Path = readonly (string | number)[];

/** @throws UnknownReference */
export function translate(value: unknown, roots: Roots): Template {
  if (typeof value === "string") return translateText(value, roots);
  if (!isNested(value)) return value;
  if (Array.isArray(value)) return value.map((item: unknown) => translate(item, roots));
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [name, translate(item, roots)]),
  );
}

function translateText(text: string, roots: Roots): Template {
  let translated = "";
  let done = 0;
  for (let start = text.indexOf("${"); start >= 0; start = text.indexOf("${", done)) {
    if (start > done && text[start - 1] === "$") {
      // Both write a literal `${` so.
      translated += text.slice(done, start + 2);
      done = start + 2;
      continue;
    }
    const end = endOf(text, start);
    // Without an end it is none.
    if (end < 0) return `${translated}${text.slice(done, start)}$${text.slice(start)}`;
    const reference = text.slice(start + 2, end);
    const template = follow(reference, roots);
    if (start === 0 && end === text.length - 1) return template;
    translated += text.slice(done, start) + asText(template, reference);
    done = end + 1;
  }
  return translated + text.slice(done);
}

/** Where the reference ends that begins at `start`: others may stand inside of it. */
function endOf(text: string, start: number): number {
  let end = text.indexOf("}", start);
  for (let inner = text.indexOf("${", start + 2); inner >= 0 && inner < end;) {
    end = text.indexOf("}", end + 1);
    inner = text.indexOf("${", inner + 2);
  }
  return end;
}

/** A template of what a reference names. @throws UnknownReference */
function follow(reference: string, roots: Roots): Template {
  const { root, search } = roots;
  const nested = reference.indexOf("${");
  if (nested >= 0) {
    // `a.b.${c}`: what `c` gives is a path in `a.b`.
    const outer = /\.?$/.exec(reference.slice(0, nested))?.index ?? nested;
    const path = translateText(reference.slice(outer), roots);
    return search(follow(reference.slice(0, outer), roots), asText(path, reference));
  }
  const { path, rest } = splitPath(reference);
  const [name, ...inner] = path;
  // As `$.a` in a template literal, for which Conductor gives null too.
  if (name === undefined) return null;
  const found = at(...root(String(name), inner));
  return rest === "" ? found : search(found, rest);
}

const PART = /\.?([^.[\]'"]+)|\[(\d+)\]|\['([^']*)'\]|\["([^"]*)"\]/y;

/** @throws UnknownReference when it is more than names and indexes */
export function parsePath(reference: string): Path {
  const { path, rest } = splitPath(reference);
  if (rest === "" && path.length > 0) return path;
  throw new UnknownReference(`\${${reference}} may contain only property names and indexes`);
}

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
