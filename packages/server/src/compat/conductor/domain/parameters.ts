/** References of Conductor outside of the interpreter: in event handlers, and in the dynamic forks and views of translated executions. */
import { isNested } from "../../../base/json/exact-json.ts";
import { memberOf, splitPath } from "./references.ts";

/** `workflow` and the tasks by their reference names. */
export type Scope = ReadonlyMap<string, unknown>;

/** Follows what a reference has after its names and indexes. */
type Search = (value: unknown, path: string) => unknown;

/** A value with its references filled in; null for what does not exist. */
export function resolveParameters(value: unknown, scope: Scope, search: Search): unknown {
  return mapTexts(value, (text) => resolveText(text, scope, search));
}

/** A value that stays as it is when its references are filled in. */
export function literal(value: unknown): unknown {
  return mapTexts(value, (text) => text.replaceAll("${", () => "$${"));
}

/** The names with which the references in a value begin. */
export function rootsIn(value: unknown): ReadonlySet<string> {
  const roots = new Set<string>();
  mapTexts(value, (text) => {
    for (const [, reference = ""] of text.matchAll(REFERENCE)) roots.add(rootOf(reference));
  });
  return roots;
}

export function rootOf(reference: string): string {
  return String(splitPath(reference).path[0]);
}

export function mapTexts(value: unknown, map: (text: string) => unknown): unknown {
  if (typeof value === "string") return map(value);
  if (!isNested(value)) return value;
  if (Array.isArray(value)) return value.map((item: unknown) => mapTexts(item, map));
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [name, mapTexts(item, map)]),
  );
}

export const REFERENCE = /\$?\$\{([^}]*)\}/g;
export const WHOLE = /^\$\{([^}]*)\}$/;

function resolveText(text: string, scope: Scope, search: Search): unknown {
  const whole = WHOLE.exec(text)?.[1];
  if (whole !== undefined) return follow(whole, scope, search);
  return text.replaceAll(REFERENCE, (found, reference: string) => {
    if (found.startsWith("$$")) return found.slice(1);
    return asText(follow(reference, scope, search));
  });
}

export function asText(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}

export function follow(reference: string, scope: Scope, search: Search): unknown {
  const { path, rest } = splitPath(reference);
  const [name, ...inner] = path;
  const found = memberOf(scope.get(String(name)), inner) ?? null;
  return rest === "" ? found : search(found, rest);
}
