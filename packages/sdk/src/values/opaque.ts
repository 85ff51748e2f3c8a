/**
 * An opaque value is stored by reference, encoded, or both. It stands in a payload's JSON as `{"$baton":"…"}`. User data of exactly
 * that form is escaped with a tilde on its way in, and unescaped on its way out. docs/protocol.md has the format.
 */
import { escapeNames, unescapeNames } from "./type-notes.ts";

/** Every text with an opaque value contains this, so it serves as a cheap first test. */
export const OPAQUE_MARKER = '$baton"';
/** Peers that understand opaque values send this header with the value `references`. */
export const VALUES_HEADER = "baton-values";
export const PART_BYTES = 1024 * 1024;

export interface StoredValue {
  readonly id: string;
  readonly bytes: number;
  readonly hash: string;
}

export interface OpaqueValue {
  /** As it stands in the payload. */
  readonly text: string;
  readonly stored: StoredValue | undefined;
  /** "" if it is not encoded. */
  readonly keyId: string;
  /** The same for equal content. "" where that is not needed. */
  readonly fingerprint: string;
  /** The encoded content, unless the value is stored by reference. */
  readonly base64: string;
}

export const OPAQUE =
  /(\{\s*"\$baton"\s*:\s*")(~*)(?:stored:([\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}):(\d{1,9}):([\da-f]{64})|encoded(?=:[^:])):([\w.-]{0,64}):([\da-f]{0,128}):([A-Za-z\d+/=]*)"\s*\}/g;

export function opaqueText({
  stored,
  keyId,
  fingerprint,
  base64,
}: Omit<OpaqueValue, "text">): string {
  const kind = stored ? `stored:${stored.id}:${stored.bytes}:${stored.hash}` : "encoded";
  return `{"$baton":"${kind}:${keyId}:${fingerprint}:${base64}"}`;
}

/** Escapes user data, so that nothing in it is read as an opaque value or a type note. @param keepsNotes as for {@link escapeNames} */
export function escapeOpaque(json: string, keepsNotes: boolean = false): string {
  return escapeOpaqueForms(escapeNames(json, keepsNotes));
}

export function escapeOpaqueForms(json: string): string {
  if (!json.includes(OPAQUE_MARKER)) return json;
  return json.replace(OPAQUE, (whole, start: string) => `${start}~${whole.slice(start.length)}`);
}

/** A payload as its opaque values and the unescaped text between them. */
export function piecesOf(given: string): readonly (string | OpaqueValue)[] {
  const payload = unescapeNames(given);
  if (!payload.includes(OPAQUE_MARKER)) return [payload];
  const pieces: (string | OpaqueValue)[] = [];
  let done = 0;
  for (const match of payload.matchAll(OPAQUE)) {
    const [text, start = "", tildes, id, bytes, hash = "", keyId = "", own, base64 = ""] = match;
    const stored = id === undefined ? undefined : { id, bytes: Number(bytes), hash };
    const value = { text, stored, keyId, fingerprint: own || hash, base64 };
    pieces.push(payload.slice(done, match.index));
    pieces.push(tildes === "" ? value : start + text.slice(start.length + 1));
    done = match.index + text.length;
  }
  return [...pieces, payload.slice(done)].filter((piece) => piece !== "");
}

export function opaqueValuesIn(payload: string): readonly OpaqueValue[] {
  return piecesOf(payload).filter((piece) => typeof piece !== "string");
}

export function hasOpaque(payload: string | undefined): boolean {
  return payload?.includes(OPAQUE_MARKER) === true && opaqueValuesIn(payload).length > 0;
}

/** @param replace default: opaque values stay */
export function unescapeOpaque(
  payload: string,
  replace: (value: OpaqueValue) => string = ({ text }) => text,
): string {
  return piecesOf(payload)
    .map((piece) => (typeof piece === "string" ? piece : replace(piece)))
    .join("");
}

/** Whether a text is nothing but one opaque value, escaped or not. */
export function hasOpaqueForm(text: string): boolean {
  return text.startsWith('{"$baton":"') && text.match(OPAQUE)?.[0] === text;
}

/** How long a job waits after a worker could not read its values: briefly at first, as another worker may be able to. */
export function unreadableDelayMs(attempt: number): number {
  return Math.min(60_000, Math.ceil(100 * 1.3 ** attempt));
}
