/** Opaque values in parsed JSON: the server can pass them on, but not look into them. */
import { escapeOpaque, hasOpaque, OPAQUE_MARKER } from "@baton/sdk/internal";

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

/** A value from a sender that knows no opaque values. @param text its JSON, in which `\u00` may hide a letter */
export function asData(value: unknown, text: string): unknown {
  if (!text.includes(OPAQUE_MARKER) && !text.includes("\\u00")) return value;
  return readJson(escapeOpaque(JSON.stringify(value)));
}
