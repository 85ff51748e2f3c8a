/** Hashes that tell whether two requests with one idempotency key are the same. */
import { hashText } from "../hash-text.ts";
import {
  canonicalNumber,
  isExactNumber,
  isJsonObject,
  readJson,
  withCanonicalNumbers,
} from "./exact-json.ts";

export interface Fingerprints {
  /** With members in the order in which they were sent. Earlier releases stored only this one. */
  readonly fingerprint: string;
  readonly unordered: string;
}

/** @param around the request with this text as its input @param input JSON text; undefined for bytes */
export function fingerprintsOf(
  around: (input: string | undefined) => unknown,
  input: string | undefined,
): Fingerprints {
  const ordered = around(input && withCanonicalNumbers(input));
  const unordered = around(input && sortedJson(readJson(input)));
  return {
    fingerprint: hashText(JSON.stringify(ordered)),
    unordered: hashText(sortedJson(unordered)),
  };
}

function sortedJson(value: unknown): string {
  return JSON.stringify(value, (_name, member: unknown) => {
    if (isExactNumber(member)) return canonicalNumber(member);
    if (!isJsonObject(member)) return member;
    return Object.fromEntries(Object.entries(member).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}
