/** Opaque values in parsed JSON: the server can pass them on, but not look into them. */
import {
  escapeOpaque,
  hasMarker,
  hasOpaque,
  hasOpaqueForm,
  unescapeOpaque,
} from "@baton/sdk/internal";

import { readJson } from "./exact-json.ts";

export const OPAQUE_WORDS = "encrypted or stored by reference";

export function isOpaque(value: object): boolean {
  if (!("$baton" in value) || typeof value.$baton !== "string") return false;
  return Object.keys(value).length === 1 && hasOpaque(JSON.stringify(value));
}

/** At any depth. */
export function containsOpaque(value: unknown): boolean {
  const pending = [value];
  for (const one of pending) {
    if (typeof one !== "object" || one === null) continue;
    if (isOpaque(one)) return true;
    for (const member of Object.values(one)) if (typeof member === "object") pending.push(member);
  }
  return false;
}

/** An object that has got the form of an opaque value only by the filling of its template is data. */
export function filledAsData(template: object, filled: Readonly<Record<string, unknown>>): unknown {
  if (typeof filled["$baton"] !== "string") return filled;
  const isNew = hasOpaqueForm(JSON.stringify(filled)) && !hasOpaqueForm(JSON.stringify(template));
  return isNew ? { $baton: `~${filled["$baton"]}` } : filled;
}

/** JSON from a sender that knows no opaque values, as a payload. */
export function asData(text: string): string {
  // An escape can hide a letter.
  if (!hasMarker(text) && !/\\u00[2-7]/.test(text)) return text;
  const plain = JSON.stringify(readJson(text));
  const escaped = escapeOpaque(plain);
  return escaped === plain ? text : escaped;
}

/** A part of a payload without its escapes, for use in a text. No receiver would remove them there. */
export function asSent(value: unknown): unknown {
  const text = typeof value === "object" ? JSON.stringify(value) : "";
  return hasMarker(text) ? readJson(unescapeOpaque(text)) : value;
}
