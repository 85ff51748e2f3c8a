import { ALWAYS, REQUIRED, type Surface } from "./surface.ts";

export interface Schema {
  readonly [keyword: string]: unknown;
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly additionalProperties?: Schema | boolean;
  readonly patternProperties?: Readonly<Record<string, Schema>>;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
}

interface SchemaUse {
  readonly isInput: boolean;
  /** Called with the name of each schema that this one refers to. */
  readonly onReference?: (name: string) => void;
}

const CONSTRAINT = /^(min|max|exclusive|pattern$|format$|uniqueItems$|multipleOf$)/;

/** Records a JSON Schema without its descriptions and examples. */
export function describeSchema(item: Surface, schema: Schema, use: SchemaUse): void {
  const reference = schema.$ref?.split("/").at(-1);
  if (reference !== undefined) use.onReference?.(reference);
  const type = reference ?? [schema.type ?? []].flat().sort().join(" | ");
  const choices = "const" in schema ? [schema["const"]] : (schema.enum ?? []);
  item.add(
    type || "any",
    ...choices.map((choice) => JSON.stringify(choice)),
    "default" in schema && `default ${JSON.stringify(schema["default"])}`,
  );
  if (use.isInput) {
    item.add(choices.length > 0 && "!choice", schema.additionalProperties === false && "!closed");
    for (const [keyword, value] of Object.entries(schema)) {
      item.add(CONSTRAINT.test(keyword) && `!${keyword} ${String(value)}`);
    }
  }
  for (const [name, member] of Object.entries(schema.properties ?? {})) {
    const presence = schema.required?.includes(name) === true && (use.isInput ? REQUIRED : ALWAYS);
    describeSchema(item.item(name).add(presence), member, use);
  }
  if (schema.items !== undefined) describeSchema(item.item("[]"), schema.items, use);
  for (const rest of [
    schema.additionalProperties,
    ...Object.values(schema.patternProperties ?? {}),
  ]) {
    if (typeof rest === "object") describeSchema(item.item("*"), rest, use);
  }
  for (const part of schema.allOf ?? []) describeSchema(item, part, use);
  for (const [index, variant] of (schema.anyOf ?? schema.oneOf ?? []).entries()) {
    describeSchema(item.item(`variant ${index + 1}`), variant, use);
  }
}
