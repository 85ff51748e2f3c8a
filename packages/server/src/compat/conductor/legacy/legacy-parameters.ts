/** References in the dynamic forks and views of translated executions. */
import {
  asText,
  follow,
  literal,
  mapTexts,
  REFERENCE,
  resolveParameters,
  rootOf,
  WHOLE,
  type Scope,
} from "../domain/parameters.ts";
import { findByLegacyPath } from "./legacy-json-path.ts";

/** A value with its references filled in; null for what does not exist. */
export function resolveLegacy(value: unknown, scope: Scope): unknown {
  return resolveParameters(value, scope, findByLegacyPath);
}

/** A value with those references filled in that begin with a name in `scope`. The others stay. */
export function resolveKnown(value: unknown, scope: Scope): unknown {
  const isKnown = (reference: string): boolean => scope.has(rootOf(reference));
  const find = (reference: string): unknown => follow(reference, scope, findByLegacyPath);
  return mapTexts(value, (text) => {
    const whole = WHOLE.exec(text)?.[1];
    if (whole !== undefined) return isKnown(whole) ? literal(find(whole)) : text;
    return text.replaceAll(REFERENCE, (found, reference: string) => {
      if (found.startsWith("$$") || !isKnown(reference)) return found;
      return String(literal(asText(find(reference))));
    });
  });
}
