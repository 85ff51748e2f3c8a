/** Hashes that tell whether two requests with one idempotency key are the same. */
import { hasOpaque, unescapeOpaque } from "@baton/sdk/internal";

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

/** @param around the request with this text as its input @param given JSON text; undefined for bytes */
export function fingerprintsOf(
  around: (input: string | undefined) => unknown,
  given: string | undefined,
): Fingerprints {
  const input = given && comparable(given);
  const ordered = around(input && withCanonicalNumbers(input));
  const unordered = around(input && sortedJson(readJson(input)));
  return {
    fingerprint: hashText(JSON.stringify(ordered)),
    unordered: hashText(sortedJson(unordered)),
  };
}

/** What the Python SDK adds to an object, unless that changes its meaning. Its earlier release sent the same call without it. */
const PYTHON_NOTE =
  /(?:,|(?<=\{))"\$batonq":\{(?:"unset":\[[\w",]*\])?,?(?:"like":"[\w.:<>]*")?\}/g;

/** Each upload or encryption of one value gives another text, but the same fingerprint. */
export function comparable(given: string): string {
  const payload = given.includes('"$batonq"') ? withoutNotes(given) : given;
  if (!hasOpaque(payload)) return payload;
  return unescapeOpaque(payload, ({ text, fingerprint }) =>
    fingerprint === "" ? text : `{"$baton":"${fingerprint}"}`,
  );
}

/** The same for payloads that differ only in their notation, the order of their members, or their upload. */
export function contentOf(payload: string): string {
  return sortedJson(readJson(comparable(payload)));
}

function withoutNotes(payload: string): string {
  // A first member leaves its comma behind, so it stays.
  return payload.replaceAll(PYTHON_NOTE, (note, at: number) =>
    note.startsWith(",") || payload[at + note.length] === "}" ? "" : note,
  );
}

function sortedJson(value: unknown): string {
  return JSON.stringify(value, (_name, member: unknown) => {
    if (isExactNumber(member)) return canonicalNumber(member);
    if (!isJsonObject(member) || Object.keys(member).length < 2) return member;
    return Object.fromEntries(Object.entries(member).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}
