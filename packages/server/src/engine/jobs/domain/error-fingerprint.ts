/**
 * A filter selects an error group by having its fingerprint in the field `errorCode`. A separate field would be dangerous during an
 * upgrade: an older server would ignore it, and redrive more jobs than were meant. As an error code, the fingerprint matches no job
 * there.
 */

export const FINGERPRINT_PREFIX = "err_";

export function isFingerprint(text: string): boolean {
  return (
    text.startsWith(FINGERPRINT_PREFIX) &&
    /^[0-9a-f]{16}$/.test(text.slice(FINGERPRINT_PREFIX.length))
  );
}
