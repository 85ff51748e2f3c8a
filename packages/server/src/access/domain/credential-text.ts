/** The text of API keys and sessions: `baton_`, an id that is no secret, and a secret part. */
import { createHash, timingSafeEqual } from "node:crypto";

const ID_BYTES = 8;
const SECRET_BYTES = 24;
/** How many random bytes {@link credentialText} takes. */
export const CREDENTIAL_BYTES = ID_BYTES + SECRET_BYTES;

/** Its beginning lets scanners of repositories and logs find keys that leaked. */
const TEXT = /^baton_(?<id>[0-9a-f]{16})_(?<secret>[0-9a-f]{48})$/;

export interface CredentialText {
  readonly id: string;
  readonly secretHash: Buffer;
}

/** @param random {@link CREDENTIAL_BYTES} bytes */
export function credentialText(random: Buffer): string {
  const digits = random.toString("hex");
  return `baton_${digits.slice(0, ID_BYTES * 2)}_${digits.slice(ID_BYTES * 2)}`;
}

export function isCredentialText(text: string): boolean {
  return text.startsWith("baton_");
}

/** @returns undefined when the text is no credential */
export function readCredentialText(text: string): CredentialText | undefined {
  const { id, secret } = TEXT.exec(text)?.groups ?? {};
  return id === undefined || secret === undefined ? undefined : { id, secretHash: hashOf(secret) };
}

/** Takes the same time whatever is different. */
export function isSameSecret(left: string, right: string): boolean {
  return timingSafeEqual(hashOf(left), hashOf(right));
}

function hashOf(secret: string): Buffer {
  return createHash("sha256").update(secret).digest();
}
