/** Hashes that tell whether two requests with one idempotency key are the same. */
import { hasOpaque, NOTE_NAME, unescapeOpaque } from "@baton/sdk/internal";

import { hashText } from "../hash-text.ts";
import {
  canonicalNumber,
  isExactNumber,
  isJsonObject,
  readJson,
  withCanonicalNumbers,
} from "./exact-json.ts";
import { withoutHints } from "./type-notes.ts";

export interface Fingerprints {
  /** With members in the order in which they were sent. Keys from before schema 0115 have only this one. */
  readonly fingerprint: string;
  readonly unordered: string;
}

/** Hashes a request. `around` builds the request from a normalised input text. @param given the input as JSON; undefined for bytes */
export function fingerprintsOf(
  around: (input: string | undefined) => unknown,
  given: string | undefined,
  aroundUnordered: typeof around = around,
): Fingerprints {
  const input = given && comparable(given);
  const ordered = around(input && withCanonicalNumbers(input));
  const unordered = aroundUnordered(input && sortedJson(readJson(input)));
  return {
    fingerprint: hashText(JSON.stringify(ordered)),
    unordered: hashText(sortedJson(unordered)),
  };
}

/** Equal for two texts of the same value. @param given JSON text */
export function fingerprintOf(given: string): string {
  return hashText(sortedJson(readJson(comparable(given))));
}

/** Each upload or encryption of one value gives another text, but the same fingerprint. */
function comparable(given: string): string {
  // A user's member named `$batonq` gets a tilde in a payload. Releases before 0.4 stored fingerprints without it, so it is removed.
  const payload = given.includes(NOTE_NAME)
    ? withoutHints(given.replaceAll(/(?<=[{,]"\$batonq)~(?=~*":)/g, ""))
    : given;
  if (!hasOpaque(payload)) return payload;
  return unescapeOpaque(payload, ({ text, fingerprint }) =>
    fingerprint === "" ? text : `{"$baton":"${fingerprint}"}`,
  );
}

/** The same for payloads that differ only in their notation, the order of their members, or their upload. */
export function contentOf(payload: string): string {
  return sortedJson(readJson(comparable(payload)));
}

function sortedJson(value: unknown): string {
  return JSON.stringify(value, (_name, member: unknown) => {
    if (isExactNumber(member)) return canonicalNumber(member);
    if (!isJsonObject(member) || Object.keys(member).length < 2) return member;
    return Object.fromEntries(Object.entries(member).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}
