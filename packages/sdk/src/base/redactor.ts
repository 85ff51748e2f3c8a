/**
 * Replaces the values of secrets by their references, with the same rules in workers and servers. Messages are redacted more eagerly than
 * data: a false match only costs a word in a message, but in data it changes what programs compute.
 */
import { boundedCache } from "./bounded-cache.ts";

/** A value that must not be stored. */
export interface RedactedValue {
  readonly name: string;
  readonly value: string;
  /** What replaces it. @default `${secret.name}` */
  readonly reference?: string | undefined;
}

/** Shorter values occur in other text by chance, so they match only as whole words. */
export const SHORT_SECRET_CHARACTERS_MAX = 7;
/** In a message, any substring of a secret with this length is redacted. It is longer than `https://`, which many secrets begin with. */
const FRAGMENT_CHARACTERS = 10;
/** Bounds the memory of an attempt with many large secrets. Beyond this limit, whole values are still found. */
const FRAGMENTS_MAX = 200_000;
/** The longest user name or password beside a secret in Basic credentials. Longer Base64 texts are assumed to be files. */
const BASIC_OTHER_BYTES_MAX = 256;
/** Estimated memory of a pattern or a fragment, without its characters. */
const ENTRY_BYTES = 100;

// Attempts with the same secrets share these caches, because the fragments of a private key cost milliseconds and most of a megabyte.
const cachedEncodings = boundedCache<readonly Pattern[]>(4 * 2 ** 20, (patterns) =>
  patterns.reduce((bytes, { text }) => bytes + ENTRY_BYTES + 2 * text.length, 0),
);
const cachedFragments = boundedCache<ReadonlyMap<string, string>>(
  24 * 2 ** 20,
  ({ size }) => (size + 1) * ENTRY_BYTES,
);

interface Pattern {
  readonly text: string;
  readonly reference: string;
  readonly isWord: boolean;
}

interface Match {
  readonly start: number;
  end: number;
  reference: string;
}

export class Redactor {
  readonly #plain: readonly Pattern[];
  #encoded: readonly Pattern[] | undefined;
  #fragments: ReadonlyMap<string, string> | undefined;

  constructor(secrets: readonly RedactedValue[]) {
    this.#plain = secrets
      .filter(({ value }) => value !== "")
      .map(({ name, value, reference = `\${secret.${name}}` }) => ({
        text: value,
        reference,
        isWord: value.length <= SHORT_SECRET_CHARACTERS_MAX,
      }));
  }

  /** Redacts an error or a log line: secret values, their encodings, and truncated parts of either. */
  readonly message = (text: string): string => {
    this.#fragments ??= cachedFragments(JSON.stringify(this.#plain), () =>
      fragmentsOf([...this.#encodings(), ...this.#plain.flatMap(insideBase64)]),
    );
    const matches = this.#findWhole(text, WORD);
    for (let start = 0; start + FRAGMENT_CHARACTERS <= text.length; start += 1) {
      const end = start + FRAGMENT_CHARACTERS;
      const reference = this.#fragments.get(text.slice(start, end));
      if (reference === undefined) continue;
      matches.push({
        start: isInsideCharacter(text, start) ? start - 1 : start,
        end: isInsideCharacter(text, end) ? end + 1 : end,
        reference,
      });
    }
    return replace(text, matches, "merge");
  };

  /** Redacts a string that programs read: only whole values and their encodings. */
  readonly data = (text: string): string =>
    replace(text, this.#findWhole(text, COMPOUND_WORD), "merge");

  /** Redacts a string of a job's input, so that its worker gets the same string back. */
  readonly input = (text: string): string =>
    replace(text, find(text, this.#plain, COMPOUND_WORD), "skip");

  /** Finds the secret that spans an index of a text. If several do, returns the earliest, and then the longest. */
  findAcross(text: string, index: number): Match | undefined {
    return find(text, this.#encodings(), COMPOUND_WORD)
      .filter(({ start, end }) => start < index && end > index)
      .sort((a, b) => a.start - b.start || b.end - a.end)[0];
  }

  /** How many characters at the end of a text are the start of a secret. */
  startLength(text: string): number {
    let longest = 0;
    for (const { text: sought } of this.#encodings()) {
      let start = text.indexOf(sought.charAt(0), text.length - sought.length + 1);
      while (start >= 0 && !sought.startsWith(text.slice(start)))
        start = text.indexOf(sought.charAt(0), start + 1);
      if (start >= 0) longest = Math.max(longest, text.length - start);
    }
    return longest;
  }

  error<Fields extends { code: string; message: string; stack?: string | undefined }>(
    error: Fields,
  ): Fields {
    const { code, message, stack } = error;
    return {
      ...error,
      code: this.data(code),
      message: this.message(message),
      // Failed and postponed Conductor tasks keep their output here.
      ...(stack !== undefined && {
        stack: isJsonObject(stack) ? redactJson(stack, this.data) : this.message(stack),
      }),
    };
  }

  #encodings(): readonly Pattern[] {
    this.#encoded ??= cachedEncodings(JSON.stringify(this.#plain), () =>
      this.#plain.flatMap(encodings),
    );
    return this.#encoded;
  }

  #findWhole(text: string, word: typeof WORD): Match[] {
    return [...find(text, this.#encodings(), word), ...findBasicCredentials(text, this.#plain)];
  }
}

function isJsonObject(text: string): boolean {
  try {
    return text.startsWith("{") && typeof JSON.parse(text) === "object";
  } catch {
    return false;
  }
}

/** Whether an index is between the halves of a surrogate pair. */
function isInsideCharacter(text: string, index: number): boolean {
  return (text.codePointAt(index - 1) ?? 0) > 0xffff;
}

/** Redacts the strings and keys of a JSON text. All else stays as it is written, so numbers keep their digits. */
export function redactJson(json: string, redact: (text: string) => string): string {
  let redacted = "";
  let done = 0;
  let start: number | undefined;
  for (const { 0: token, index } of json.matchAll(/\\.|"/g)) {
    if (token !== '"') continue;
    if (start === undefined) {
      start = index;
      continue;
    }
    const text = decodeString(json.slice(start, index + 1));
    const changed = redact(text);
    if (changed !== text) {
      redacted += json.slice(done, start) + JSON.stringify(changed);
      done = index + 1;
    }
    start = undefined;
  }
  return redacted + json.slice(done);
}

function decodeString(literal: string): string {
  try {
    return literal.includes("\\") ? String(JSON.parse(literal)) : literal.slice(1, -1);
  } catch {
    // Workers written by hand can send anything.
    return literal;
  }
}

/** Patterns that tell whether a letter or digit comes directly before or after an index. */
const WORD = { before: /(?<=[\p{L}\p{N}])/uy, after: /(?=[\p{L}\p{N}])/uy };
/** Like `WORD`, but texts such as `INV-4821` and `4821.50` count as one word. */
const COMPOUND_WORD = {
  before: /(?<=[\p{L}\p{N}][-._]?|\d,)/uy,
  after: /(?=[-._]?[\p{L}\p{N}]|,\d)/uy,
};

function find(text: string, patterns: readonly Pattern[], word: typeof WORD): Match[] {
  const matches: Match[] = [];
  for (const { text: sought, reference, isWord } of patterns) {
    for (let start = text.indexOf(sought); start >= 0;) {
      const end = start + sought.length;
      word.before.lastIndex = start;
      word.after.lastIndex = end;
      const isMatch = !isWord || !(word.before.test(text) || word.after.test(text));
      if (isMatch) matches.push({ start, end, reference });
      start = text.indexOf(sought, isMatch ? end : start + 1);
    }
  }
  return matches;
}

/** Whole words in Base64 that decode to `secret:password` or `user:secret` (RFC 7617). */
function findBasicCredentials(text: string, plain: readonly Pattern[]): Match[] {
  const matches: Match[] = [];
  for (const { 0: word, index: start } of text.matchAll(/[A-Za-z0-9+/]{6}[A-Za-z0-9+/]*={0,2}/g)) {
    const bytes = Buffer.byteLength(word, "base64");
    const found = plain.find(({ text: secret }) => {
      const otherBytes = bytes - Buffer.byteLength(secret) - 1;
      if (otherBytes < 0 || otherBytes > BASIC_OTHER_BYTES_MAX) return false;
      const decoded = Buffer.from(word, "base64").toString();
      const isPart = decoded.startsWith(`${secret}:`) || decoded.endsWith(`:${secret}`);
      return isPart && !/\p{Cc}/u.test(decoded.replace(secret, ""));
    });
    if (found) matches.push({ start, end: start + word.length, reference: found.reference });
  }
  return matches;
}

const REFERENCE = /\$\{secret\.[^{}"\\\s]+\}/g;

/** @param overlap what becomes of a match that begins inside the one before */
function replace(text: string, matches: Match[], overlap: "merge" | "skip"): string {
  if (matches.length === 0) return text;
  // References stay as they are: a text is redacted by its worker, and again by the server.
  const references = Array.from(text.matchAll(REFERENCE), ({ 0: reference, index: start }) => ({
    start,
    end: start + reference.length,
    reference,
  }));
  const kept: Match[] = [];
  for (const match of [...references, ...matches].sort(
    (a, b) => a.start - b.start || b.end - a.end,
  )) {
    const last = kept.at(-1);
    if (last === undefined || match.start >= last.end) kept.push(match);
    else if (overlap === "merge" && match.end > last.end) {
      last.end = match.end;
      last.reference = match.reference;
    }
  }
  const parts = kept.map(
    ({ start, reference }, index) => text.slice(kept[index - 1]?.end ?? 0, start) + reference,
  );
  return parts.join("") + text.slice(kept.at(-1)?.end);
}

/** A value as it is, and as it is written in JSON, in the parts of a URL, and in Base64. */
function encodings(pattern: Pattern): readonly Pattern[] {
  const { text } = pattern;
  const inJson = JSON.stringify(text).slice(1, -1);
  const inForm = new URLSearchParams({ "": text }).toString().slice(1);
  const inUrl = (start: string): string => new URL(`${start}${text}-`).href.slice(start.length, -1);
  const bytes = Buffer.from(text);
  const texts = new Set([
    text,
    text.trim(),
    inJson,
    JSON.stringify(inJson).slice(1, -1),
    inForm,
    ...[encodeURIComponent, encodeURI].map((encode) => encode(String(bytes))),
    ...["http://host/-", "http://host/?", "http://host/#"].map(inUrl),
    URL.canParse(text) ? new URL(text).href : text,
  ]);
  return [
    // URLs drop line breaks and `..`, so an encoding can be very short. It is then ignored, because it would match by chance.
    ...[...texts]
      .filter(({ length }) => length >= Math.min(text.length, FRAGMENT_CHARACTERS))
      .map((encoded) => ({ ...pattern, text: encoded })),
    // Base64 matches only as a whole word. Otherwise a match inside a Base64-encoded file would corrupt that file.
    ...[bytes.toString("base64"), bytes.toString("base64url")].map((encoded) => ({
      ...pattern,
      text: encoded,
      isWord: true,
    })),
  ];
}

/** The Base64 forms of a value that follows other bytes, as in HTTP Basic authentication. The encoding depends on the alignment. */
function insideBase64(pattern: Pattern): readonly Pattern[] {
  const bytes = Buffer.from(pattern.text);
  return [1, 2].map((offset) => ({ ...pattern, text: bytes.toString("base64", offset) }));
}

/** Maps each fragment of the patterns to the reference that replaces it. */
function fragmentsOf(patterns: readonly Pattern[]): ReadonlyMap<string, string> {
  const fragments = new Map<string, string>();
  for (const { text, reference } of patterns) {
    const end = Math.min(text.length, FRAGMENTS_MAX - fragments.size);
    for (let start = 0; start + FRAGMENT_CHARACTERS <= end; start += 1) {
      fragments.set(text.slice(start, start + FRAGMENT_CHARACTERS), reference);
    }
  }
  return fragments;
}
