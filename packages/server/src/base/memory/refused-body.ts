/** What is stored of a broker's message that was refused. */
import { isUtf8 } from "node:buffer";

import { HEAP_BYTES } from "@baton/sdk/internal";

/** In base64, a larger one would exceed the longest string of V8. */
const ENCODABLE_BYTES_MAX = 383 * 1024 * 1024;
/** Storing a message takes several times its size on the heap. If that ended the server, the broker would deliver it again. */
const KEPT_BYTES_MAX = Math.min(ENCODABLE_BYTES_MAX, Math.floor(HEAP_BYTES / 10));
/** The length of a preview, which is more than any record of a refusal shows. */
const SHOWN_BYTES_MAX = 256 * 1024;

/** @returns undefined if it can be kept for a resend */
export function whyNotKept({ length }: Uint8Array = new Uint8Array()): string | undefined {
  return length > KEPT_BYTES_MAX
    ? `The message has ${length} bytes, and only those up to ${KEPT_BYTES_MAX} are kept for a resend.`
    : undefined;
}

/** Its start as text, or else in base64. */
export function previewOf(body: Buffer, isText: boolean = isUtf8(body)): string {
  const start = body.subarray(0, SHOWN_BYTES_MAX);
  return isText ? start.toString() : `base64:${start.toString("base64")}`;
}
