/**
 * Bloom filters that rule out search terms. If a term matches a text, the text's filter has all of the term's probes.
 *
 * The tokens of a text are its 4-grams of ASCII letters and digits, without case, and its whole numbers. A token sets up to three
 * bits of one byte, so PostgreSQL reads one byte for a probe. Stored filters depend on all of this: a change needs a migration that
 * empties `baton.search_segment`.
 */
import type { SearchTerm } from "./search-query.ts";

/** The byte at `place`, modulo the size of the filter, has all bits of `mask`. */
export interface Probe {
  readonly place: number;
  readonly mask: number;
}

/** Rules out nothing. */
export const FULL_FILTER = Buffer.of(0xff);

const BYTES_MAX = 2 ** 17;
/** About 5 % of the probes for absent tokens then succeed. */
const BYTES_PER_TOKEN = 1.25;
/** A number is often all that a query has, so it counts as several tokens. */
const TOKENS_PER_NUMBER = 2;
/** Limits of the probes for one term: each can cost a read in every segment. */
const NUMBERS_MAX = 2;
const GRAMS_MAX = 6;
/** Ids are found by this many of their first or last characters, or more. */
const ID_PART_CHARACTERS = 8;

/** @param ids separated by spaces */
export function buildFilter(text: string, ids: string): Buffer {
  const bytes = Buffer.alloc(BYTES_MAX);
  const places: number[] = [];
  let count = 0;
  const add = (hash: number): void => {
    const place = placeOf(hash) % BYTES_MAX;
    const before = bytes[place] ?? 0;
    const after = before | maskOf(hash);
    bytes[place] = after;
    if (before === 0) places.push(place);
    if (after !== before) count += 1;
  };
  eachToken(text, add);
  // An escape can end in digits, which are no part of the number behind it.
  if (text.includes("\\u")) eachToken(text.replaceAll(/\\u[\da-f]{4}/gi, " "), add);
  for (const id of ids.split(" ")) for (const part of idTokens(id)) part.forEach(add);
  let size = BYTES_MAX;
  while (size > 1 && size / 2 >= count * BYTES_PER_TOKEN) size /= 2;
  const filter = Buffer.alloc(size);
  for (const place of places)
    filter[place % size] = (filter[place % size] ?? 0) | (bytes[place] ?? 0);
  return filter;
}

/** Alternatives: where a term matches, all probes of one of them succeed. */
export function probesOf({ text, isIdPart }: SearchTerm): readonly (readonly Probe[])[] {
  const numbers: number[] = [];
  const grams: number[] = [];
  // A number beside a wildcard can be part of a longer one: only its 4-grams are certain.
  const whole = text.replaceAll(/\d*\*[\d*]*/g, " ").match(/\d+/g) ?? [];
  const longest = whole.toSorted((a, b) => b.length - a.length).slice(0, NUMBERS_MAX);
  eachToken(longest.join(" "), (hash, isNumber) => isNumber && numbers.push(hash));
  eachToken(text, (hash, isNumber) => isNumber || grams.push(hash));
  // From the end, where references differ most.
  const stride = Math.ceil(grams.length / GRAMS_MAX);
  const spread = grams.toReversed().filter((_, index) => index % stride === 0);
  const ofId = isIdPart ? idTokens(text) : [];
  return [[...numbers, ...spread], ...ofId].map((all) =>
    all.map((hash) => ({ place: placeOf(hash), mask: maskOf(hash) })),
  );
}

function eachToken(text: string, use: (hash: number, isNumber: boolean) => void): void {
  let gram = 0;
  let number = 0;
  for (let at = 0; at <= text.length; at += 1) {
    const code = at < text.length ? text.charCodeAt(at) : 0;
    const isDigit = code >= 0x30 && code <= 0x39;
    if (isDigit) number = Math.imul(number, 31) + code || 1;
    else if (number !== 0) {
      for (let seed = 1; seed <= TOKENS_PER_NUMBER; seed += 1) use(mix(mix(number) + seed), true);
      number = 0;
    }
    const lower = code | 0x20;
    gram = isDigit || (lower >= 0x61 && lower <= 0x7a) ? (gram << 8) | lower : 0;
    if (gram >= 2 ** 24) use(mix(gram), false);
  }
}

/** Of its beginning, and of its end. An order number of eight digits could be either, so each has several tokens too. */
function idTokens(id: string): readonly (readonly number[])[] {
  const parts = [id.slice(0, ID_PART_CHARACTERS), id.slice(-ID_PART_CHARACTERS)];
  return parts.map((part) =>
    [1, 2, 3].map((seed) => mix(mix(Number.parseInt(part, 16) | 0) - seed)),
  );
}

/** The finalizer of MurmurHash3. */
function mix(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return second ^ (second >>> 16);
}

function placeOf(hash: number): number {
  return hash >>> 9;
}

function maskOf(hash: number): number {
  return (1 << (hash & 7)) | (1 << ((hash >>> 3) & 7)) | (1 << ((hash >>> 6) & 7));
}
