/** A member of a value whose shape is not known; undefined if there is none. */
export function memberAt(value: unknown, ...path: readonly string[]): unknown {
  return path.reduce<unknown>((outer, key): unknown => Reflect.get(Object(outer), key), value);
}

/** Whether a value has members. An array does. */
export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}
