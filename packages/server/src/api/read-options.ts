/** From the options in a REST body or a gRPC message to their values. The operations check bounds. */
import type { Option, OptionTable, OptionValues } from "@baton/sdk/internal";

import { memberOf } from "../base/pages.ts";
import { parseInstant } from "./rest/instant.ts";

type IsAbsent = (value: unknown) => boolean;

/**
 * Reads the options of a table, in the order in which they came.
 *
 * @param given has the types of the table, by its schema or its message
 * @throws AppError invalid_argument for an unknown choice, or a text that is no instant
 */
type Reader = <Table extends OptionTable>(table: Table, given: object) => OptionValues<Table>;

export const optionsOfBody: Reader = (table, body) => read(table, body, isNull, "");
export const optionsOfMessage: Reader = (table, message) => read(table, message, isEmpty, "");

const isNull: IsAbsent = (value) => value === null;
const isEmpty: IsAbsent = (value) => value === "" || (Array.isArray(value) && value.length === 0);

function read<Table extends OptionTable>(
  table: Table,
  given: object,
  isAbsent: IsAbsent,
  path: string,
): OptionValues<Table>;
function read(table: OptionTable, given: object, isAbsent: IsAbsent, path: string): object {
  const fields: Readonly<Record<string, unknown>> = { ...given };
  const values: Record<string, unknown> = {};
  for (const name in fields) {
    const value = fields[name];
    const option = value === undefined ? undefined : table[name];
    if (option !== undefined && (option.isRequired || !isAbsent(value)))
      values[name] = valueOf(option, value, isAbsent, path + name);
  }
  return values;
}

function valueOf(option: Option, value: unknown, isAbsent: IsAbsent, field: string): unknown {
  if (option.kind === "group") return read(option.fields, value ?? {}, isAbsent, `${field}.`);
  if (typeof value !== "string") return value;
  if (option.kind === "choice") return memberOf(option.choices, value, field);
  return option.kind === "instant" ? parseInstant(field, value) : value;
}
