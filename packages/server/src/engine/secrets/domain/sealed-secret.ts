/**
 * Encrypts values with AES-256-GCM. Rotation needs several keys: the first one encrypts, each of them decrypts. Besides secrets, it
 * encrypts the channels of notifications: see notifications/domain/sealed-channel.ts.
 */
import { createCipheriv, createDecipheriv, createHash } from "node:crypto";

const ALGORITHM = "aes-256-gcm";
export const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const KEY_TEXT = /^[0-9a-f]{64}$/i;

export interface SecretKey {
  /** The start of the key's SHA-256 hash. It tells keys apart without disclosing them. */
  readonly id: string;
  readonly bytes: Buffer;
}

export interface SealedSecret {
  readonly keyId: string;
  readonly sealed: Buffer;
}

/** What a value belongs to: a row that was copied to another name or namespace cannot be decrypted. */
export interface SecretIdentity {
  readonly namespaceId: number;
  readonly name: string;
}

/** Parses keys of 64 hexadecimal digits, separated by commas or white space. @returns undefined if there is no key, or one is invalid */
export function readSecretKeys(text: string): readonly SecretKey[] | undefined {
  const texts = text.split(/[\s,]+/).filter((hex) => hex !== "");
  if (texts.length === 0 || !texts.every((hex) => KEY_TEXT.test(hex))) return undefined;
  return texts.map((hex) => {
    const bytes = Buffer.from(hex, "hex");
    return { id: createHash("sha256").update(bytes).digest("hex").slice(0, 16), bytes };
  });
}

/**
 * Encrypts a value. `sealed` is the nonce, the authentication tag and the ciphertext. @param nonce random, and never used twice with the
 * same key
 */
export function sealSecret(
  key: SecretKey,
  identity: SecretIdentity,
  value: string,
  nonce: Buffer,
): SealedSecret {
  const cipher = createCipheriv(ALGORITHM, key.bytes, nonce).setAAD(contextOf(identity));
  const text = Buffer.concat([cipher.update(value, "utf8"), cipher.final()]);
  return { keyId: key.id, sealed: Buffer.concat([nonce, cipher.getAuthTag(), text]) };
}

/** @returns undefined when no key fits, or the value was changed */
export function openSecret(
  keys: readonly SecretKey[],
  identity: SecretIdentity,
  { keyId, sealed }: SealedSecret,
): string | undefined {
  const key = keys.find(({ id }) => id === keyId);
  if (key === undefined) return undefined;
  const textAt = NONCE_BYTES + TAG_BYTES;
  const decipher = createDecipheriv(ALGORITHM, key.bytes, sealed.subarray(0, NONCE_BYTES), {
    authTagLength: TAG_BYTES,
  })
    .setAAD(contextOf(identity))
    .setAuthTag(sealed.subarray(NONCE_BYTES, textAt));
  try {
    return decipher.update(sealed.subarray(textAt), undefined, "utf8") + decipher.final("utf8");
  } catch {
    return undefined;
  }
}

function contextOf({ namespaceId, name }: SecretIdentity): Buffer {
  return Buffer.from(`${namespaceId}/${name}`);
}
