import { createHash } from "node:crypto";

/** A short text in place of a long one, by which the two can be compared. */
export function hashText(text: string): string {
  return createHash("sha256").update(text).digest("base64url");
}
