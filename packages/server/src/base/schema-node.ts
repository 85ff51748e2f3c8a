/**
 * The parts of a JSON schema that converters read. They are apart from schema.ts, which imports TypeBox. Every CLI command needs them, and
 * would otherwise load the hundreds of modules of TypeBox at its start.
 */

/** Keys for converters. They are symbols, so validators and the OpenAPI document ignore them. */
export const REFERS_TO = Symbol("refersTo");
export const IS_JSON_TEXT = Symbol("isJsonText");

/** What converters read of a schema. */
export interface SchemaNode {
  readonly properties?: Readonly<Record<string, SchemaNode>>;
  readonly required?: readonly string[];
  readonly items?: SchemaNode;
  readonly anyOf?: readonly SchemaNode[];
  readonly enum?: readonly unknown[];
  readonly default?: unknown;
  readonly [REFERS_TO]?: SchemaNode;
  readonly [IS_JSON_TEXT]?: true;
}
