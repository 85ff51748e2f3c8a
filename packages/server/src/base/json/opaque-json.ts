/** An opaque value, `{"$baton":"…"}`, stands for encrypted or separately stored data. The server can pass it on, but not read it. */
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

/** Filling a template can give an object the form of an opaque value. It is users' data, so a tilde escapes it. */
export function filledAsData(template: object, filled: Readonly<Record<string, unknown>>): unknown {
  if (typeof filled["$baton"] !== "string") return filled;
  const isNew = hasOpaqueForm(JSON.stringify(filled)) && !hasOpaqueForm(JSON.stringify(template));
  return isNew ? { $baton: `~${filled["$baton"]}` } : filled;
}

/** Escapes JSON from a sender such as a webhook, so that nothing in it is taken for an opaque value or a type note. */
export function asData(text: string): string {
  // A letter of `$baton` may be written as a `\u` escape, which only parsing reveals.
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
