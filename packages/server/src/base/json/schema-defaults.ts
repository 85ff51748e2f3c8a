/** Fills the `default`s of a JSON Schema into a value. */
import { isJsonObject } from "./exact-json.ts";

export interface DefaultsOptions {
  /** Whether a value fits the part of the schema at a JSON Pointer: picks among alternatives. */
  readonly fits: (pointer: string, value: unknown) => boolean;
  /** Told of each default before it is inserted. May throw, to bound the result. */
  readonly onInsert: (value: unknown) => void;
}

/**
 * The value with the defaults of its absent properties, at any depth; the value itself when none is absent. Follows local `$ref`s,
 * `allOf`, `if`, and the first alternative of `anyOf` and `oneOf` that fits. `null` is not absent.
 */
export function withDefaults(root: unknown, input: unknown, options: DefaultsOptions): unknown {
  /** Defaults that are being filled: one that contains itself would have no end. */
  const open = new Set<unknown>();
  const fill = (schema: unknown, at: string, given: unknown): unknown => {
    if (!isJsonObject(schema) || !(isJsonObject(given) || Array.isArray(given))) return given;
    let value: unknown = Array.isArray(given)
      ? items(schema, at, given)
      : members(schema, at, given);
    const { $ref: reference } = schema;
    if (isLocal(reference)) value = fill(partAt(root, reference), reference, value);
    for (const [index, part] of listOf(schema["allOf"]).entries()) {
      value = fill(part, `${at}/allOf/${index}`, value);
    }
    for (const keyword of ["anyOf", "oneOf"]) {
      const parts = listOf(schema[keyword]);
      const index = parts.findIndex((_, n) => options.fits(`${at}/${keyword}/${n}`, value));
      value = fill(parts[index], `${at}/${keyword}/${index}`, value);
    }
    if (schema["if"] === undefined) return value;
    const branch = options.fits(`${at}/if`, value) ? "then" : "else";
    return fill(schema[branch], `${at}/${branch}`, value);
  };
  const items = (schema: JsonObject, at: string, list: readonly unknown[]): unknown => {
    const first = listOf(schema["prefixItems"]);
    const filled = list.map((item, index) =>
      index < first.length
        ? fill(first[index], `${at}/prefixItems/${index}`, item)
        : fill(schema["items"], `${at}/items`, item),
    );
    return filled.every((item, index) => item === list[index]) ? list : filled;
  };
  const members = (schema: JsonObject, at: string, object: JsonObject): unknown => {
    const properties = isJsonObject(schema["properties"]) ? schema["properties"] : {};
    const placeOf = (name: string): string => `${at}/properties/${escaped(name)}`;
    const changes = Object.entries(object).flatMap(([name, member]) => {
      const filled = Object.hasOwn(properties, name)
        ? fill(properties[name], placeOf(name), member)
        : fill(schema["additionalProperties"], `${at}/additionalProperties`, member);
      return filled === member ? [] : [[name, filled] as const];
    });
    for (const [name, part] of Object.entries(properties)) {
      const value = Object.hasOwn(object, name) || open.has(part) ? undefined : defaultOf(part);
      if (value === undefined) continue;
      options.onInsert({ [name]: value });
      open.add(part);
      changes.push([name, fill(part, placeOf(name), value)]);
      open.delete(part);
    }
    return changes.length === 0 ? object : { ...object, ...Object.fromEntries(changes) };
  };
  const defaultOf = (schema: unknown): unknown => {
    if (!isJsonObject(schema)) return undefined;
    if (Object.hasOwn(schema, "default")) return schema["default"];
    return isLocal(schema["$ref"]) ? defaultOf(partAt(root, schema["$ref"])) : undefined;
  };
  // A run that is started without an input has null.
  const isAbsent = input === null && !options.fits("#", null);
  return fill(root, "#", isAbsent ? (defaultOf(root) ?? null) : input);
}

/** What a reference such as `#/$defs/address` leads to; other kinds lead to the whole. */
export function partAt(root: unknown, reference: string): unknown {
  if (!reference.startsWith("#/")) return root;
  return reference
    .slice(2)
    .split("/")
    .map((name) => decodeURIComponent(name).replaceAll("~1", "/").replaceAll("~0", "~"))
    .reduce<unknown>((part, name): unknown => Reflect.get(Object(part), name), root);
}

type JsonObject = Readonly<Record<string, unknown>>;

function isLocal(reference: unknown): reference is string {
  return typeof reference === "string" && /^#(?:\/|$)/.test(reference);
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

function escaped(name: string): string {
  return encodeURIComponent(name.replaceAll("~", "~0").replaceAll("/", "~1"));
}
