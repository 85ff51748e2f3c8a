/** Encrypts payloads in clients and workers, so that the server never sees them. */
import { refuse } from "../base/errors.ts";
import { environmentVariable } from "../base/runtime.ts";
import { bytesOf, fromBase64, unshared } from "./bytes.ts";

export interface Codec {
  /** Stored with each value that `encode` makes: 1 to 64 letters, digits or `_ . -`. Absent: the codec only decodes. */
  readonly keyId?: string | undefined;
  encode(json: Uint8Array): Uint8Array | Promise<Uint8Array>;
  /** Throws if it lacks the key, or if the value was changed. */
  decode(encoded: Uint8Array, keyId: string): Uint8Array | Promise<Uint8Array>;
  /** A keyed hash, by which the server recognises a repeated request with an idempotency key. */
  fingerprint(json: Uint8Array): Uint8Array | Promise<Uint8Array>;
}

const KEY_ID = /^[\w.-]{1,64}$/;
const KEY = /^[A-Za-z\d+/]{43}=?$/;
const NONCE_BYTES = 12;
const PURPOSES = {
  encryption: [{ name: "AES-GCM", length: 256 }, ["encrypt", "decrypt"]],
  fingerprint: [{ name: "HMAC", hash: "SHA-256", length: 256 }, ["sign"]],
} as const;

/**
 * A codec with AES-256-GCM.
 *
 * @param keys `id:key,id:key`, each key 32 bytes in base64. The first encrypts, and all decrypt. The one whose id sorts first makes
 *   fingerprints, so that idempotency keys hold during a rotation
 * @throws BatonError invalid_argument
 */
export function aesCodec(keys: string): Codec {
  const pairs = (typeof keys === "string" ? keys : "")
    .split(",")
    .map((one) => one.trim().split(":"));
  const secrets = new Map(pairs.map(([id = "", ...key]) => [id, key.join(":")]));
  if (
    secrets.size < pairs.length ||
    [...secrets].some(([id, key]) => !KEY_ID.test(id) || !KEY.test(key))
  )
    refuse(
      'the keys of a codec (BATON_CODEC_KEYS) must be "id:key", separated by commas, with different ids; make a key with: openssl rand -base64 32',
    );
  const [keyId = ""] = secrets.keys();
  const [oldestId = ""] = [...secrets.keys()].sort();
  const derived = new Map<string, ReturnType<typeof deriveKey>>();
  const keyOf = (id: string, purpose: keyof typeof PURPOSES): ReturnType<typeof deriveKey> => {
    const key =
      derived.get(purpose + id) ??
      deriveKey(secrets.get(id) ?? refuse("the codec has no such key"), purpose);
    derived.set(purpose + id, key);
    return key;
  };
  return {
    keyId,
    async encode(json) {
      const iv = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
      const key = await keyOf(keyId, "encryption");
      const sealed = await crypto.subtle.encrypt({ name: "AES-GCM", iv }, key, unshared(json));
      const encoded = new Uint8Array(NONCE_BYTES + sealed.byteLength);
      encoded.set(iv);
      encoded.set(new Uint8Array(sealed), NONCE_BYTES);
      return encoded;
    },
    async decode(encoded, id) {
      const [key, bytes] = [await keyOf(id, "encryption"), unshared(encoded)];
      const iv = bytes.subarray(0, NONCE_BYTES);
      return crypto.subtle.decrypt({ name: "AES-GCM", iv }, key, bytes.subarray(NONCE_BYTES)).then(
        (json) => new Uint8Array(json),
        () => refuse("the key is wrong, or the value was changed"),
      );
    },
    async fingerprint(json) {
      const key = await keyOf(oldestId, "fingerprint");
      return new Uint8Array(await crypto.subtle.sign("HMAC", key, unshared(json)));
    },
  };
}

async function deriveKey(
  secret: string,
  purpose: keyof typeof PURPOSES,
): ReturnType<typeof crypto.subtle.deriveKey> {
  const [kind, usages] = PURPOSES[purpose];
  const root = await crypto.subtle.importKey("raw", fromBase64(secret), "HKDF", false, [
    "deriveKey",
  ]);
  const hkdf = { name: "HKDF", hash: "SHA-256", salt: bytesOf("baton"), info: bytesOf(purpose) };
  return crypto.subtle.deriveKey(hkdf, root, kind, false, [...usages]);
}

/** The option `codec`. @throws BatonError invalid_argument */
export function readCodec(given: Codec | string | undefined): Codec | undefined {
  // If the variable cannot be read, it may still have keys. Going on without them would send payloads unencrypted.
  const denied = (): never =>
    refuse("cannot read BATON_CODEC_KEYS; on Deno, add --allow-env=BATON_CODEC_KEYS");
  const codec = given ?? (environmentVariable("BATON_CODEC_KEYS", denied) || undefined);
  if (codec === undefined) return undefined;
  if (typeof codec === "string") return aesCodec(codec);
  const methods = ["encode", "decode", "fingerprint"];
  if (methods.some((name) => typeof Reflect.get(Object(codec), name) !== "function"))
    refuse(`codec needs the methods ${methods.join(", ")}; aesCodec(keys) makes one`);
  if (codec.keyId !== undefined && !KEY_ID.test(codec.keyId))
    refuse("codec.keyId must be 1 to 64 letters, digits or _ . -");
  return codec;
}
