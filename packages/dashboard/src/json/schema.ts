/** Describes a JSON Schema for users who write an input by hand. Schemas and their parts are JSON text, so numbers keep their digits. */
import { rawItems, rawMembers } from "../api/raw-members.ts";
import { formatJson } from "./format-json.ts";

export interface Field {
  readonly name: string;
  readonly type: string;
  readonly isRequired: boolean;
  readonly description: string | undefined;
}

function membersOf(text = ""): ReadonlyMap<string, string> {
  return text.startsWith("{") ? rawMembers(text) : new Map();
}

/** The items of a list; any other value is the only item. */
function itemsOf(text: string | undefined): readonly string[] {
  if (text === undefined) return [];
  return text.startsWith("[") ? rawItems(text) : [text];
}

function texts(text: string | undefined): readonly string[] {
  return itemsOf(text)
    .filter((one) => one.startsWith('"'))
    .map((one) => String(JSON.parse(one)));
}

/** The properties of an object's schema, those that are needed first. */
export function fieldsOf(schemaText: string | undefined): readonly Field[] {
  const schema = membersOf(schemaText);
  const required = texts(schema.get("required"));
  return [...membersOf(schema.get("properties"))]
    .map(([name, property]): Field => ({
      name,
      type: typeText(property),
      isRequired: required.includes(name),
      description: texts(membersOf(property).get("description"))[0],
    }))
    .sort((one, other) => Number(other.isRequired) - Number(one.isRequired));
}

function typeText(schemaText: string): string {
  const schema = membersOf(schemaText);
  const choices = itemsOf(schema.get("anyOf") ?? schema.get("oneOf")).map(typeText);
  const lists = [itemsOf(schema.get("enum")), [...new Set(choices)], texts(schema.get("type"))];
  return schema.get("const") ?? lists.find((list) => list.length > 0)?.join(" | ") ?? "any";
}

const DEPTH_MAX = 5;

/** An input to begin with: what is required, with values that schema or type suggest. */
export function exampleOf(schemaText: string | undefined): string {
  return formatJson(suggestion(schemaText, 0));
}

function suggestion(schemaText: string | undefined, depth: number): string {
  const schema = membersOf(schemaText);
  const [example] = itemsOf(schema.get("examples") ?? schema.get("enum"));
  const given = schema.get("default") ?? schema.get("const") ?? example;
  if (given !== undefined) return given;
  const [choice] = itemsOf(schema.get("anyOf") ?? schema.get("oneOf"));
  if (choice !== undefined) return suggestion(choice, depth + 1);
  switch (schema.get("type") ?? "") {
    case '"string"':
      return '""';
    case '"integer"':
    case '"number"':
      return schema.get("minimum") ?? "0";
    case '"boolean"':
      return "false";
    case '"array"':
      return "[]";
    default: {
      const properties = membersOf(schema.get("properties"));
      const names = depth < DEPTH_MAX ? texts(schema.get("required")) : [];
      const members = names.map(
        (name) => `${JSON.stringify(name)}:${suggestion(properties.get(name), depth + 1)}`,
      );
      return `{${members.join()}}`;
    }
  }
}
