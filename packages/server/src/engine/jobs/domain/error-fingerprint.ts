/** A filter selects an error group by having its fingerprint in the field `errorCode`. */

export const FINGERPRINT_PREFIX = "err_";

export function isFingerprint(text: string): boolean {
  return (
    text.startsWith(FINGERPRINT_PREFIX) &&
    /^[0-9a-f]{16}$/.test(text.slice(FINGERPRINT_PREFIX.length))
  );
}
