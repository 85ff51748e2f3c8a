/** From users' JSON to a payload: encodes it, and stores what is too large for a message. */
import { BatonError } from "../base/errors.ts";
import { SECRET_BEGIN } from "../base/secret.ts";
import { bytesOf, textOf, toBase64, toHex } from "./bytes.ts";
import type { Codec } from "./codec.ts";
import { membersOf, replaceMembers, type Member } from "./json-scanner.ts";
import { escapeOpaque, opaqueText } from "./opaque.ts";
import { upload, type PartStore } from "./stored-parts.ts";
import { NOTE_NAME, respellNames } from "./type-notes.ts";

export interface ValueLimits {
  readonly payloadBytesMax: number;
  readonly valueBytesMax: number;
}

export interface Sealing extends ValueLimits {
  readonly store: PartStore;
  readonly codec?: Codec | undefined;
  /** Whether the server compares the value with an earlier request. Only then does it get a fingerprint, which reveals equal values. */
  readonly isCompared?: boolean | undefined;
  /** Whether the value is a job's input, in which the server would resolve references to secrets. */
  readonly namesSecrets?: boolean | undefined;
  /** Whether the writer has already respelled the user data that looks like a type note. Any remaining note is then real, and is kept. */
  readonly keepsNotes?: boolean | undefined;
  /** A cache to which the JSON of each new opaque value is added, by its text. */
  readonly known?: Map<string, Uint8Array> | undefined;
}

/** Upper bound of the size of an opaque value, without its content. */
const REFERENCE_BYTES_MAX = 330;
const MEMBERS_STORED_MAX = 16;

/** Members of requests that are users' JSON, and those that have such members. */
const PAYLOAD_NAMES: ReadonlySet<unknown> = new Set(["input", "payload", "value"]);
const CONTAINER_NAMES: ReadonlySet<unknown> = new Set(["jobs", "runs", "to", "start"]);

/**
 * Of a large object only the largest members are stored, so that templates and limit keys can read the others.
 *
 * @throws BatonError payload_too_large, malformed_json, opaque_value; those of the store
 */
export async function seal(name: string, json: Uint8Array, sealing: Sealing): Promise<string> {
  const { payloadBytesMax, valueBytesMax, codec } = sealing;
  const bytesMax = Math.max(payloadBytesMax, valueBytesMax);
  if (json.length > bytesMax) throw tooLarge(name, json.length, bytesMax);
  if (codec?.keyId !== undefined) return opaqueOf(json, sealing);
  const escape = (text: string): string => escapeOpaque(text, sealing.keepsNotes);
  if (json.length <= payloadBytesMax) return escape(textOf(json));
  // A string has no members.
  const members = json[0] === 0x22 ? [] : await membersOf(json, json.length / 1_000);
  const largest: Member[] = [];
  let left = json.length;
  for (const member of members.toSorted((a, b) => b.end - b.start - (a.end - a.start))) {
    if (largest.push(member) > MEMBERS_STORED_MAX) break;
    left -= member.end - member.start - REFERENCE_BYTES_MAX;
    if (left <= payloadBytesMax / 2)
      return replaceMembers(json, largest, (one) => opaqueOf(one, sealing), escape);
  }
  return opaqueOf(json, sealing);
}

/** Seals the payloads in the JSON of a request. @throws as {@link seal} */
export async function sealMembers(request: Uint8Array, sealing: Sealing): Promise<string> {
  const bytesMin = sealing.codec?.keyId === undefined ? sealing.payloadBytesMax : 0;
  const members = (await membersOf(request, bytesMin)).filter(
    ({ name }) => name === undefined || PAYLOAD_NAMES.has(name) || CONTAINER_NAMES.has(name),
  );
  const replace = (json: Uint8Array, name: string = ""): Promise<string> =>
    PAYLOAD_NAMES.has(name) ? seal(name, json, sealing) : sealMembers(json, sealing);
  return replaceMembers(request, members, replace, escapeOpaque);
}

export function tooLarge(
  field: string,
  bytes: number,
  bytesMax: number,
  source = "the server's setting is BATON_VALUE_BYTES_MAX",
): BatonError {
  return new BatonError(
    "payload_too_large",
    `${field} must be at most ${bytesMax} bytes, got ${bytes}; ${source}`,
    { field, bytes, bytesMax },
  );
}

/** The opaque value of encoded bytes: in place if it fits, otherwise stored. */
export async function placeEncoded(
  encoded: Uint8Array,
  { keyId, fingerprint }: { readonly keyId: string; readonly fingerprint: string },
  { store, payloadBytesMax }: Sealing,
): Promise<string> {
  const fits = (encoded.length * 4) / 3 + REFERENCE_BYTES_MAX <= payloadBytesMax;
  const stored = fits ? undefined : await upload(store, encoded);
  return opaqueText({ stored, keyId, fingerprint, base64: fits ? toBase64(encoded) : "" });
}

async function opaqueOf(given: Uint8Array, sealing: Sealing): Promise<string> {
  const { codec, store, known, isCompared = false, namesSecrets = false } = sealing;
  const isRespelled = sealing.keepsNotes !== true && includes(given, NOTE_NAME);
  const data = isRespelled ? bytesOf(respellNames(textOf(given))) : given;
  const json = namesSecrets && includes(data, SECRET_BEGIN) ? withoutSecretEscapes(data) : data;
  const keyId = codec?.keyId;
  let text: string;
  if (codec === undefined || keyId === undefined) {
    text = opaqueText({
      stored: await upload(store, json),
      keyId: "",
      fingerprint: "",
      base64: "",
    });
  } else {
    const fingerprint = isCompared ? toHex((await codec.fingerprint(json)).subarray(0, 32)) : "";
    text = await placeEncoded(await codec.encode(json), { keyId, fingerprint }, sealing);
  }
  known?.set(text, json);
  return text;
}

/** @param text begins with a dollar sign */
function includes(json: Uint8Array, text: string): boolean {
  const begin = bytesOf(text);
  for (let at = json.indexOf(0x24); at >= 0; at = json.indexOf(0x24, at + 1))
    if (begin.every((byte, index) => json[at + index] === byte)) return true;
  return false;
}

/** Unescapes `$${secret.name}`, as the server would if it could read the value. @throws BatonError opaque_value for a real reference */
function withoutSecretEscapes(json: Uint8Array): Uint8Array {
  const text = textOf(json).replace(/\$?\$\{secret\.[^{}"\\\s]+\}/g, (reference) => {
    if (reference.startsWith("$$")) return reference.slice(1);
    throw new BatonError(
      "opaque_value",
      `the server cannot fill ${reference.slice(0, 200)} into a value that is encrypted or stored by reference; name it in a small member of an input without a codec`,
    );
  });
  return bytesOf(text);
}
