/** A member of a value whose shape is not known; undefined if there is none. */
export function memberAt(value: unknown, ...path: readonly string[]): unknown {
  return path.reduce<unknown>((outer, key): unknown => Reflect.get(Object(outer), key), value);
}
