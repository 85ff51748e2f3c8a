/** Names a place inside a value, for an error message. */
import { shown } from "./shown.ts";

const IDENTIFIER = /^[\p{L}_$][\p{L}\p{N}_$]*$/u;

/**
 * The first part of a value that passes a test, which can be the value itself.
 *
 * @param value has no cycle
 * @returns with its path, such as `.items[2].id`
 */
export function findMember(
  value: unknown,
  isWanted: (member: unknown) => boolean,
): { readonly path: string; readonly value: unknown } | undefined {
  if (isWanted(value)) return { path: "", value };
  if (typeof value !== "object" || value === null) return undefined;
  for (const name of Object.keys(value)) {
    const found = findMember(Reflect.get(value, name), isWanted);
    if (found !== undefined) return { ...found, path: pathStep(value, name) + found.path };
  }
  return undefined;
}

/** The part of a path that leads from an object or a list to one of its members. */
export function pathStep(holder: object, name: string): string {
  if (Array.isArray(holder)) return `[${name}]`;
  return IDENTIFIER.test(name) ? `.${name}` : `[${shown(name)}]`;
}
