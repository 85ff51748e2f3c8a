import { HEAP_BYTES } from "@baton/sdk/internal";

import { AppError } from "../errors.ts";
import { heldBytesOf } from "../json/json-outline.ts";

/**
 * The memory that the message of a broker takes once it is parsed. A source may make all its calls at once, so none keeps its text while it
 * waits for that memory.
 *
 * @throws AppError payload_too_large
 */
export function messageBytesOf(json: Uint8Array | string): number {
  const bytes = heldBytesOf(json);
  if (bytes <= HEAP_BYTES / 4) return bytes;
  const message = `The message has ${json.length} bytes, and would take about ${bytes} when parsed. Send a smaller one.`;
  throw new AppError("payload_too_large", message);
}
