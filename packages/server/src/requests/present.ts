/** Protobuf says "absent" with an empty text or list; the domain says it with `undefined`. */
import type { TObject } from "typebox";
import { AppError } from "../base/errors.ts";
import type { JsonTextResult } from "../base/json/json-text.ts";
import { memberOf } from "../base/pages.ts";
import type { View } from "../base/schema.ts";
import type { SchemaNode } from "../base/schema-node.ts";

export function isEmpty(value: unknown): boolean {
  return value === "" || (Array.isArray(value) && value.length === 0);
}

export function presentText(text: string): string | undefined {
  return text === "" ? undefined : text;
}

/** @param subject begins the error's message @throws AppError malformed_json, payload_too_large */
export function requireJson(
  json: JsonTextResult,
  field: string,
  subject: string = field,
): { readonly text: string; readonly value: unknown } {
  if (json.kind === "ok") return json;
  throw new AppError(json.code, `${subject}: ${json.message}`, { field });
}

/**
 * The fields of a message that a schema names. The operations check ranges.
 *
 * @param path put before the names of fields in errors, such as `filter.`
 * @throws AppError invalid_argument for an unknown choice or an invalid instant
 */
export function fromMessage<Schema extends TObject>(
  schema: Schema,
  message: object,
  path = "",
): View<Schema> {
  // parity.test.ts checks that the message has the fields of the schema, with the same types.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return readFields(schema, message, path) as View<Schema>;
}

function readFields(
  { properties = {}, required }: SchemaNode,
  message: object,
  path: string,
): object {
  const fields = Object.entries(properties).map(([name, property]): [string, unknown] => {
    const value: unknown = Reflect.get(message, name);
    return [
      name,
      isEmpty(value) && !required?.includes(name) ? undefined : read(property, value, path + name),
    ];
  });
  return Object.fromEntries(fields);
}

function read(schema: SchemaNode, value: unknown, field: string): unknown {
  if (Array.isArray(value)) return value.map((item) => read(schema.items ?? {}, item, field));
  if (typeof value === "string" && schema.enum !== undefined) {
    return memberOf(
      schema.enum.filter((choice) => typeof choice === "string"),
      value,
      field,
    );
  }
  // Beyond ±8.64e15 ms a Date is invalid and would reach the database as such.
  if (value instanceof Date && Number.isNaN(value.getTime())) {
    const message = `${field} must be an instant between the years -271820 and 275760, got seconds beyond them.`;
    throw new AppError("invalid_argument", message, { field });
  }
  const isMessage = schema.properties !== undefined && typeof value === "object" && value !== null;
  return isMessage ? readFields(schema, value, `${field}.`) : value;
}
