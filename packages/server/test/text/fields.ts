/** Finds every text in a request, and every text field that its schema allows, and puts another text there. */
import {
  createFileRegistry,
  create,
  fromBinary,
  ScalarType,
  toBinary,
  type DescMessage,
} from "@bufbuild/protobuf";
import { reflect, type ReflectMessage } from "@bufbuild/protobuf/reflect";
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";

import { DESCRIPTORS } from "../../src/gen/descriptors.ts";

/** Names of members; a number for an item of a list, and {@link KEY} for the name of a new member. */
export type Path = readonly (string | number)[];
export const KEY = "(key)";

export interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
}

const DEPTH_MAX = 4;

export function textsOfSchema(
  schema: Schema,
  named: Readonly<Record<string, Schema>>,
  path: Path = [],
): readonly Path[] {
  if (path.length > DEPTH_MAX || schema.enum !== undefined || schema.const !== undefined) return [];
  const inner = (one: Schema, ...more: Path) => textsOfSchema(one, named, [...path, ...more]);
  if (schema.$ref !== undefined)
    return inner(named[schema.$ref.split("/").at(-1)?.replace("#", "") ?? ""] ?? {});
  const choices = schema.anyOf ?? schema.oneOf;
  if (choices !== undefined) return choices.flatMap((one) => inner(one));
  if (schema.items !== undefined) return inner(schema.items, 0);
  if (schema.properties !== undefined)
    return Object.entries(schema.properties).flatMap(([name, one]) => inner(one, name));
  const types = [schema.type ?? "string"].flat();
  if (types.includes("object"))
    return [
      [...path, KEY],
      [...path, "member"],
    ];
  return types.includes("string") ? [path] : [];
}

export function textsOfJson(value: unknown, path: Path = []): readonly Path[] {
  if (typeof value === "string") return [path];
  if (Array.isArray(value))
    return value.flatMap((item, index) => textsOfJson(item, [...path, index]));
  if (typeof value !== "object" || value === null) return [];
  return [
    [...path, KEY],
    ...Object.entries(value).flatMap(([name, item]) => textsOfJson(item, [...path, name])),
  ];
}

export function inJson(value: unknown, [first, ...rest]: Path, text: string): unknown {
  if (first === undefined) return text;
  if (typeof first === "number") {
    const items: unknown[] = Array.isArray(value) ? [...value] : [];
    items[first] = inJson(items[first], rest, text);
    return items;
  }
  const members: Record<string, unknown> = typeof value === "object" ? { ...value } : {};
  return first === KEY
    ? { ...members, [text]: "x" }
    : { ...members, [first]: inJson(members[first], rest, text) };
}

export const PROTO = createFileRegistry(
  create(FileDescriptorSetSchema, {
    file: Object.values(DESCRIPTORS).map((text) =>
      fromBinary(FileDescriptorProtoSchema, Buffer.from(text, "base64")),
    ),
  }),
);

export function textsOfMessage(type: DescMessage, path: Path = []): readonly Path[] {
  if (path.length > DEPTH_MAX) return [];
  return type.fields.flatMap((field): readonly Path[] => {
    const own = [...path, field.localName];
    if (field.fieldKind === "map")
      return [[...own, KEY], ...(field.scalar === ScalarType.STRING ? [own] : [])];
    if (field.message !== undefined) return textsOfMessage(field.message, own);
    return field.scalar === ScalarType.STRING || field.scalar === ScalarType.BYTES ? [own] : [];
  });
}

/** Bytes are JSON in all of these APIs. */
export function inMessage(type: DescMessage, bytes: Buffer, path: Path, text: string): Buffer {
  const message = reflect(type, fromBinary(type, bytes));
  put(message, path, text);
  return Buffer.from(toBinary(type, message.message));
}

const JSON_FIELD = /^(input|output|payload|result)$/;

function put(message: ReflectMessage, [name, ...rest]: Path, text: string): void {
  const field = message.fields.find(({ localName }) => localName === name);
  if (field === undefined) throw new Error(`no field ${name}`);
  // A string of protobuf cannot carry a lone surrogate, except escaped in JSON.
  const string = JSON_FIELD.test(field.name) || !text.isWellFormed() ? JSON.stringify(text) : text;
  const scalar = field.scalar === ScalarType.BYTES ? Buffer.from(JSON.stringify(text)) : string;
  if (field.fieldKind === "map") {
    const value =
      field.scalar === ScalarType.STRING ? "x" : field.message && reflect(field.message);
    if (rest[0] !== KEY) message.get(field).set("k", string);
    else if (value !== undefined) message.get(field).set(string, value);
  } else if (field.fieldKind === "list") {
    const list = message.get(field);
    if (field.message === undefined) return list.add(scalar);
    if (list.size === 0) list.add(reflect(field.message));
    put(list.get(0) as ReflectMessage, rest, text);
  } else if (field.fieldKind === "message") {
    const inner = message.get(field);
    put(inner, rest, text);
    message.set(field, inner);
  } else message.set(field, scalar);
}
