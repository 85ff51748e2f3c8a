/** Converts between views and JSON, as their schemas say. */
import { type TSchema, type TUnsafe, Type } from "@fastify/type-provider-typebox";
import type { Page } from "../../base/page.ts";
import { optional, refTo, resource, type View, type WithoutNulls } from "../../base/schema.ts";
import { IS_JSON_TEXT, REFERS_TO, type SchemaNode } from "../../base/schema-node.ts";

const IS_VIEW = Symbol("isView");

/** A response whose handler returns a view. */
export function viewOf<Schema extends TSchema>(schema: Schema): TUnsafe<View<Schema>> {
  return Type.Unsafe<View<Schema>>({
    ...("$id" in schema ? refTo(schema) : schema),
    [IS_VIEW]: true,
  });
}

/** A response `{ items }` whose handler returns the views. */
export function listOf<Schema extends TSchema>(
  schema: Schema,
): TUnsafe<{ readonly items: readonly View<Schema>[] }> {
  return Type.Unsafe({ ...viewOf(Type.Object({ items: Type.Array(refTo(schema)) })) });
}

/** A response whose handler returns a page of views. */
export function pageOf<Schema extends TSchema>(schema: Schema): TUnsafe<Page<View<Schema>>> {
  const page = resource({ items: Type.Array(refTo(schema)), nextCursor: optional(Type.String()) });
  return Type.Unsafe({ ...viewOf(page) });
}

/** A response whose handler sends JSON text of the schema's shape, because it holds JSON text. */
export function textOf(schema: TSchema): TUnsafe<string> {
  return Type.Unsafe<string>({ ...refTo(schema) });
}

/** Fastify's serializer compiler. Its own (fast-json-stringify) costs 0.2 s at each start, and cannot embed JSON text. */
export function serializerCompiler({
  schema,
}: {
  readonly schema: SchemaNode;
}): (value: unknown) => string {
  return IS_VIEW in schema ? (value) => write(schema, value) : JSON.stringify;
}

/** The JSON text of a view. Properties that the schema does not name are left out. */
export function viewJson<Schema extends TSchema>(schema: Schema, view: View<Schema>): string {
  return write(schema, view);
}

function write(node: SchemaNode, value: unknown): string {
  const schema = node[REFERS_TO] ?? node;
  const { properties, items } = schema;
  if (value === undefined || value === null) return JSON.stringify(schema.default ?? null);
  if (typeof value === "string" && schema[IS_JSON_TEXT]) return value;
  if (items && Array.isArray(value))
    return `[${value.map((item) => write(items, item)).join(",")}]`;
  if (properties === undefined || typeof value !== "object") return JSON.stringify(value);
  const members: string[] = [];
  for (const { name, key, property, absent } of membersOf(schema)) {
    const member: unknown = Reflect.get(value, name);
    const text = member === undefined ? absent : key + write(property, member);
    if (text !== undefined) members.push(text);
  }
  return `{${members.join(",")}}`;
}

interface Member {
  readonly name: string;
  readonly key: string;
  readonly property: SchemaNode;
  /** The JSON to write if the view lacks this member. Undefined for an optional member, which is then left out. */
  readonly absent: string | undefined;
}

/** Caches the members of each schema, because one response can have 50,000 steps with the same schema. */
const MEMBERS = new WeakMap<SchemaNode, readonly Member[]>();

function membersOf(schema: SchemaNode): readonly Member[] {
  const known = MEMBERS.get(schema);
  if (known !== undefined) return known;
  const members = Object.entries(schema.properties ?? {}).map(([name, property]) => {
    const key = `"${name}":`;
    const absent = schema.required?.includes(name) ? key + write(property, undefined) : undefined;
    return { name, key, property, absent };
  });
  MEMBERS.set(schema, members);
  return members;
}

/** Removes the nulls from a validated body, because null means absent there. Do not use it for payloads, where null is a value. */
export function withoutNulls<Body>(body: Body): WithoutNulls<Body> {
  // The compiler cannot follow a recursive conditional type through a function.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return stripNulls(body) as WithoutNulls<Body>;
}

function stripNulls(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(stripNulls);
  if (typeof value !== "object" || value === null) return value;
  const members = Object.entries(value).filter(([, member]) => member !== null);
  return Object.fromEntries(members.map(([name, member]) => [name, stripNulls(member)]));
}
