/** From a payload to users' JSON: downloads and decodes its opaque values. */
import { BatonError } from "../base/errors.ts";
import { fromBase64, textOf } from "./bytes.ts";
import type { Codec } from "./codec.ts";
import { opaqueValuesIn, piecesOf, type OpaqueValue, type StoredValue } from "./opaque.ts";
import { download, type PartStore } from "./stored-parts.ts";
import { withoutClosedNotes } from "./type-notes.ts";

export interface Opening {
  readonly store: Pick<PartStore, "get">;
  readonly codec?: Codec | undefined;
  /** A cache of the JSON of opaque values, by their text. Downloaded values are added to it. */
  readonly known?: Map<string, Uint8Array> | undefined;
}

/** Limit of the stored values in one payload. A template can gather many of them, and V8 cannot hold a string of 512 MiB. */
export const OPENED_BYTES_MAX = 400 * 1024 * 1024;

/** @throws BatonError value_unreadable, value_not_found, payload_too_large; those of the store */
export async function open(payload: string, opening: Opening): Promise<string> {
  const bytes = storedBytesOf(payload);
  if (bytes > OPENED_BYTES_MAX) {
    const message = `the stored values of one payload must be at most ${OPENED_BYTES_MAX} bytes together, got ${bytes}`;
    throw new BatonError("payload_too_large", message, { bytes, bytesMax: OPENED_BYTES_MAX });
  }
  let json = "";
  for (const piece of piecesOf(payload)) {
    if (typeof piece === "string") json += piece;
    else
      json += withoutClosedNotes(
        textOf(opening.known?.get(piece.text) ?? (await jsonOf(piece, opening))),
      );
  }
  return json;
}

/** How to open the payloads of a response. In a page of jobs, one whose values are lost or damaged keeps its references. */
export function openerFor(response: unknown): typeof open {
  const isPage = response instanceof Object && "jobs" in response && "nextCursor" in response;
  return isPage ? openListed : open;
}

async function openListed(payload: string, opening: Opening): Promise<string> {
  try {
    const json = await open(payload, opening);
    JSON.parse(json);
    return json;
  } catch (error) {
    if (error instanceof SyntaxError || isOfStoredValue(error)) return payload;
    throw error;
  }
}

/** Whether a stored value is lost, damaged or too large: no other try, and no key, would read it. */
export function isOfStoredValue(error: unknown): boolean {
  if (!(error instanceof Error) || !("code" in error)) return false;
  if (error instanceof BatonError && "keyId" in error.details) return false;
  const codes = ["value_not_found", "value_unreadable", "malformed_json", "payload_too_large"];
  return codes.includes(String(error.code));
}

export function storedBytesOf(payload: string): number {
  return opaqueValuesIn(payload).reduce((sum, { stored }) => sum + (stored?.bytes ?? 0), 0);
}

async function jsonOf(
  { text, stored, keyId, base64 }: OpaqueValue,
  { store, codec, known }: Opening,
): Promise<Uint8Array> {
  if (keyId !== "" && codec === undefined)
    throw undecodable(keyId, "set the option codec, or BATON_CODEC_KEYS");
  const bytes = stored && (await whole(store, stored));
  try {
    const content = bytes ?? fromBase64(base64);
    const json = keyId === "" || !codec ? content : await codec.decode(content, keyId);
    if (stored !== undefined) known?.set(text, json);
    return json;
  } catch (error) {
    throw undecodable(keyId, error instanceof Error ? error.message : String(error));
  }
}

async function whole(store: Opening["store"], stored: StoredValue): Promise<Uint8Array> {
  const bytes = new Uint8Array(stored.bytes);
  let at = 0;
  for await (const part of download(store, stored)) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

function undecodable(keyId: string, reason: string): BatonError {
  const message = `a value that is encrypted with the key "${keyId}" cannot be read: ${reason}`;
  return new BatonError("value_unreadable", message, { keyId });
}
