/** REST schemas from the zod schemas of definitions. They have types, but no bounds: operations report all such problems at once. */
import { Type, type TOptional, type TProperties, type TSchema, type TUnsafe } from "typebox";
import { z } from "zod";

import { optional } from "../../base/schema.ts";

type JsonSchema = z.core.JSONSchema.JSONSchema;

/** The properties for fields that are all optional. */
export function shapeProperties<Shape extends Readonly<Record<string, z.ZodOptional>>>(
  shape: Shape,
): { [Name in keyof Shape]: TOptional<TUnsafe<NonNullable<z.output<Shape[Name]>> | null>> };
export function shapeProperties(shape: z.ZodRawShape): TProperties {
  return propertiesOf(z.toJSONSchema(z.object(shape), { io: "input" }));
}

function propertiesOf({ properties = {}, required = [] }: JsonSchema): TProperties {
  return Object.fromEntries(
    Object.entries(properties).map(([name, property]) => {
      const schema = schemaOf(property);
      if (required.includes(name)) return [name, schema];
      return [name, "type" in schema ? optional(schema) : Type.Optional(schema)];
    }),
  );
}

function schemaOf(given: JsonSchema["items"]): TSchema {
  if (typeof given !== "object" || Array.isArray(given)) return Type.Unknown();
  const { minimum, maximum, maxItems: _maxItems, items, properties, ...schema } = given;
  if (properties !== undefined) return Type.Unsafe({ ...schema, properties: propertiesOf(given) });
  if (maximum !== undefined)
    schema.description = `${schema.description ?? ""} Takes ${minimum} to ${maximum}.`.trim();
  return Type.Unsafe({ ...schema, ...(items && { items: schemaOf(items) }) });
}
