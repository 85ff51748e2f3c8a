import { createHash } from "node:crypto";

/** A short text in place of a long one, by which the two can be compared. */
export function hashText(text: string): string {
  return createHash("sha256").update(text).digest("base64url");
}

/** A UUID of version 8 that is the same for the same JSON. */
export function hashedId(...parts: readonly unknown[]): string {
  const hex = createHash("sha256").update(JSON.stringify(parts)).digest("hex");
  return hex.replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, "$1-$2-8$3-8$4-$5");
}
