/** Reads schemas without the library that builds them, which would take a third of the start of a CLI command. */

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
