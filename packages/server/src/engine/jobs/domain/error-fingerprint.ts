/**
 * Filters take the fingerprint of an error group in place of an error code. A field of its own would be ignored by older
 * servers, which would then redrive more jobs than were meant; this way they match none.
 */

export const FINGERPRINT_PREFIX = "err_";

export function isFingerprint(text: string): boolean {
  return (
    text.startsWith(FINGERPRINT_PREFIX) &&
    /^[0-9a-f]{16}$/.test(text.slice(FINGERPRINT_PREFIX.length))
  );
}
