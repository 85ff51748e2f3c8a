/** Reading JSON of unknown shape. What has another type than the expected one reads as empty. */

export type Fields = Readonly<Record<string, unknown>>;

export function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function fieldsOf(value: unknown): Fields {
  return isFields(value) ? value : {};
}

export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

export function textOf(value: unknown): string {
  return typeof value === "string" ? value : "";
}

/** Calls `visit` with every object in `value`, the outer ones first. */
export function eachObject(value: unknown, visit: (fields: Fields) => void): void {
  if (isFields(value)) visit(value);
  for (const inner of isFields(value) ? Object.values(value) : listOf(value)) {
    eachObject(inner, visit);
  }
}
