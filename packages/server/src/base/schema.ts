/**
 * Builders for the schemas of resources. One schema gives the type that the server uses ({@link View}), the JSON and the OpenAPI
 * document of REST, and the fields that the gRPC message must have.
 */
import assert from "node:assert/strict";

import { Type } from "typebox";
import type { Static, TObject, TOptional, TProperties, TSchema, TUnsafe } from "typebox";

import { IS_JSON_TEXT, REFERS_TO, type SchemaNode } from "./schema-node.ts";

/** A value of a schema inside the server: read-only, with `undefined` for null, `Date` for instants and text for payloads. */
export type View<Schema extends TSchema> = WithoutNulls<Static<Schema>>;

export type WithoutNulls<Value> = Value extends null
  ? undefined
  : Value extends Date
    ? Date
    : Value extends readonly (infer Item)[]
      ? readonly WithoutNulls<Item>[]
      : Value extends object
        ? { readonly [Name in keyof Value]: WithoutNulls<Value[Name]> }
        : Value;

/** An object of a response. Its JSON has every property, with the default or null where the view has none; absent payloads are omitted. */
export function resource<Properties extends TProperties>(
  properties: Properties,
  options: { readonly $id?: string; readonly description?: string } = {},
): TObject<Properties> {
  const required = Object.entries<SchemaNode>(properties)
    .filter(([, property]) => !isPayload(property) || "default" in property)
    .map(([name]) => name);
  return Type.Object(properties, { ...options, required });
}

function isPayload(property: SchemaNode): boolean {
  return property[IS_JSON_TEXT] ?? (Type.IsOptional(property) && Type.IsUnknown(property));
}

/** A point in time: RFC 3339 in JSON. */
export function instant(description?: string): TUnsafe<Date> {
  return Type.Unsafe<Date>({
    type: "string",
    format: "date-time",
    ...(description && { description }),
  });
}

/** A payload: any JSON. Views hold its text, which keeps large numbers exact and large payloads cheap. */
export function jsonText(
  description: string,
  options: { readonly default?: null } = {},
): TOptional<TUnsafe<string | undefined>> {
  return Type.Optional(
    Type.Unsafe<string | undefined>({ description, ...options, [IS_JSON_TEXT]: true }),
  );
}

/** A property that views may omit. Responses then have the default. */
export function withDefault<Schema extends TSchema>(
  schema: Schema,
  value: Static<Schema>,
): TOptional<TUnsafe<Static<Schema> | undefined>> {
  return Type.Optional(Type.Unsafe<Static<Schema> | undefined>({ ...schema, default: value }));
}

/** A property that may be left out or be null; both mean absent. For schemas with a `type`. */
export function optional<Schema extends TSchema>(
  schema: Schema,
): TOptional<TUnsafe<Static<Schema> | null>> {
  return Type.Optional(orNull(schema));
}

/** A property that is always there, and null when absent. */
export function orNull<Schema extends TSchema>(schema: Schema): TUnsafe<Static<Schema> | null> {
  const values: readonly unknown[] | undefined =
    "enum" in schema && Array.isArray(schema.enum) ? schema.enum : undefined;
  return Type.Unsafe<Static<Schema> | null>({
    ...schema,
    type: ["type" in schema ? schema.type : "string", "null"].flat(),
    ...(values === undefined ? {} : { enum: [...values, null] }),
  });
}

/** A schema that the app knows by its `$id`, so that the OpenAPI document names it once. */
export function refTo<Schema extends TSchema>(schema: Schema): TUnsafe<Static<Schema>> {
  return Type.Unsafe<Static<Schema>>({ $ref: `${idOf(schema)}#`, [REFERS_TO]: schema });
}

function idOf(schema: TSchema): string {
  assert("$id" in schema && typeof schema.$id === "string", "only a schema with an $id is shared");
  return schema.$id;
}
