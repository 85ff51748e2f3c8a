/** Options as fields of definitions: the rows of an option table as zod schemas. */
import type { Option, OptionTable, OptionValues } from "@baton/sdk/internal";
import type { z } from "zod";

import { optionText, rangeText } from "../../../base/option-text.ts";
import * as shape from "../../../base/shape/shapes.ts";
import { checkOption } from "./check-options.ts";

export type OptionShapes<Table> = {
  readonly [Name in keyof Table]: z.ZodOptional<z.ZodType<OptionValues<Table>[Name]>>;
};

/** An optional field for each row, in the order of the table. */
export function optionShapes<Table extends OptionTable>(table: Table): OptionShapes<Table>;
export function optionShapes(table: OptionTable): z.ZodRawShape {
  return Object.fromEntries(
    Object.entries(table).map(([name, option]) => [
      name,
      shapeOf(option).optional().describe(optionText(option)),
    ]),
  );
}

function shapeOf(option: Option): z.ZodType {
  switch (option.kind) {
    case "integer":
    case "duration":
      return shape.integer(option.min, option.max, rangeText(option));
    case "name":
      return shape.plainName;
    case "key":
    case "text":
    case "instant":
      return shape.text;
    case "tags":
      return shape.list(shape.text, option.max);
    case "labels":
      // The blank passes the check, so a label that is no text is reported once.
      return shape
        .record(shape.text, { blank: "?" })
        .check(shape.passing((field, labels) => checkOption(option, field, labels)));
    case "boolean":
      return shape.flag;
    case "choice":
      return shape.oneOf(option.choices);
    case "group":
      return shape.fields(optionShapes(option.fields));
  }
}
