/** Opaque values in parsed JSON: the server can pass them on, but not look into them. */
import { escapeOpaque, hasOpaque, hasOpaqueForm, OPAQUE_MARKER } from "@baton/sdk/internal";

import { readJson } from "./exact-json.ts";

export const OPAQUE_WORDS = "encrypted or stored by reference";

export function isOpaque(value: object): boolean {
  const text = "$baton" in value ? JSON.stringify(value) : "";
  return hasOpaqueForm(text) && hasOpaque(text);
}

export function containsOpaque(value: unknown): boolean {
  return typeof value === "object" && value !== null && hasOpaque(JSON.stringify(value));
}

/** A value from a sender that knows no opaque values. @param text its JSON, in which `\u00` may hide a letter */
export function asData(value: unknown, text: string): unknown {
  if (!text.includes(OPAQUE_MARKER) && !text.includes("\\u00")) return value;
  return readJson(escapeOpaque(JSON.stringify(value)));
}
