/** A job's input as the bytes of a message. One that is not JSON is kept as base64, or as one opaque value. */
import {
  escapeOpaque,
  hasMarker,
  hasOpaque,
  hasOpaqueForm,
  unescapeOpaque,
} from "@baton/sdk/internal";

export function inputToBytes(input: string, contentType: string | undefined): Buffer {
  if (contentType === undefined || hasOpaqueForm(input)) return Buffer.from(input);
  const bytes = Buffer.from(input, "base64");
  return looksOpaque(bytes) ? Buffer.from(escapeOpaque(String(bytes))) : bytes;
}

export function bytesToInput(bytes: Buffer): string {
  if (!looksOpaque(bytes)) return bytes.toString("base64");
  const text = String(bytes);
  return hasOpaque(text) ? text : Buffer.from(unescapeOpaque(text)).toString("base64");
}

function looksOpaque(bytes: Buffer): boolean {
  return hasMarker(bytes) && hasOpaqueForm(String(bytes));
}
