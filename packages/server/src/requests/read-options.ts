/** From the options in a REST body or a gRPC message to their values. The operations check bounds. */
import type { Option, OptionTable, OptionValues } from "@baton/sdk/internal";

import { isJsonObject } from "../base/json/exact-json.ts";
import { memberOf } from "../base/pages.ts";
import { isEmpty } from "./present.ts";
import { parseInstant } from "./instant.ts";

type Source = "body" | "message";

/**
 * Reads the options of a table, in the order in which they came. Absent is null in a body, and empty in a message.
 *
 * @param given has the types of the table, by its schema or its message
 * @throws AppError invalid_argument for an unknown choice, or a text that is no instant
 */
export function readOptions<Table extends OptionTable>(
  table: Table,
  given: unknown,
  source: Source,
  path?: string,
): OptionValues<Table>;
export function readOptions(table: OptionTable, given: unknown, source: Source, path = ""): object {
  const values: Record<string, unknown> = {};
  if (!isJsonObject(given)) return values;
  // Every submit passes here, and most set no option: a row is looked up only for a value, or inside of a group.
  for (const name in given) {
    const value = given[name];
    if (value === undefined || value === null) continue;
    if (source === "message" && isEmpty(value) && (path === "" || !table[name]?.isRequired))
      continue;
    const option = table[name];
    if (option !== undefined) values[name] = valueOf(option, value, source, path + name);
  }
  return values;
}

function valueOf(option: Option, value: unknown, source: Source, field: string): unknown {
  if (option.kind === "group") return readOptions(option.fields, value, source, `${field}.`);
  if (typeof value !== "string") return value;
  if (option.kind === "choice") return memberOf(option.choices, value, field);
  return option.kind === "instant" ? parseInstant(field, value) : value;
}
