/** The REST schemas of options. Bounds are only described here: the operations check them. */
import type { Option, OptionTable, OptionValues } from "@baton/sdk/internal";
import { Type, type TOptional, type TProperties, type TSchema, type TUnsafe } from "typebox";

import { optionText } from "../../../base/option-text.ts";
import { instant, optional } from "../../../base/schema.ts";

type Json<Value> = Value extends Date ? string : Value extends undefined ? null : Value;

/** A property for each row of a table. */
export function optionSchemas<Table extends OptionTable>(
  table: Table,
): { [Name in keyof Table]: TOptional<TUnsafe<Json<OptionValues<Table>[Name]>>> };
export function optionSchemas(table: OptionTable): TProperties {
  return Object.fromEntries(
    Object.entries(table).map(([name, option]) => {
      const schema = schemaOf(option);
      return [name, option.isRequired ? schema : optional(schema)];
    }),
  );
}

function schemaOf(option: Option): TSchema {
  const description = optionText(option);
  switch (option.kind) {
    case "integer":
    case "duration":
      return Type.Integer({ description });
    case "key":
    case "text":
    case "name":
      return Type.String({ description });
    case "instant":
      return instant(description);
    case "tags":
      return Type.Array(Type.String(), { description });
    case "labels":
      return Type.Record(Type.String(), Type.String(), { description });
    case "boolean":
      return Type.Boolean({ description });
    case "choice":
      return Type.Enum([...option.choices], { type: "string", description });
    case "group":
      return Type.Object(optionSchemas(option.fields), {
        description,
        additionalProperties: false,
      });
  }
}
