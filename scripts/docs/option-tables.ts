import type { OptionTable } from "../../packages/sdk/src/jobs/option.ts";
import {
  defaultText,
  meaningText,
  valuesText,
} from "../../packages/server/src/base/option-text.ts";
import { markdownTable } from "./markdown.ts";

/** The reference of an option table. It has the column of places if an option has some. */
export function optionTable(table: OptionTable): string {
  const head = ["option", "meaning", "values", "default"];
  if (Object.values(table).some(({ places }) => places)) head.push("also in");
  return markdownTable(head, rowsOf(table, ""));
}

function rowsOf(table: OptionTable, prefix: string): readonly (readonly (string | undefined)[])[] {
  return Object.entries(table).flatMap(([name, option]) => [
    [
      `\`${prefix}${name}\``,
      meaningText(option),
      valuesText(option),
      option.isRequired ? "required" : defaultText(option),
      option.places?.join(", "),
    ],
    ...(option.kind === "group" ? rowsOf(option.fields, `${name}.`) : []),
  ]);
}
