/**
 * The one check of JSON that comes from outside. It guarantees a bounded size, valid UTF-8,
 * bounded nesting (recursive readers fail on deep ones), JSON by RFC 8259, and no
 * keys that poison prototypes when a handler merges objects carelessly. Every submit of every API
 * passes here: 100 bytes cost about one microsecond, most of it `JSON.parse`.
 */
import { isUtf8 } from "node:buffer";
import { TextDecoder } from "node:util";
import { JSON_DEPTH_MAX, PAYLOAD_BYTES_MAX_DEFAULT } from "../limits.ts";
import { describePlace, findJsonFault } from "./json-fault.ts";

/** Bytes decoded at once while looking for the place of an encoding mistake. */
const DECODE_BLOCK_BYTES = 4096;

export interface JsonTextLimits {
  /** @default PAYLOAD_BYTES_MAX_DEFAULT */
  readonly bytesMax?: number | undefined;
  /** Levels of arrays and objects. @default JSON_DEPTH_MAX */
  readonly depthMax?: number | undefined;
  /** Levels around those that count: of a body around its input. @default 0 */
  readonly depthAround?: number | undefined;
}

export type JsonTextResult =
  | {
      readonly kind: "ok";
      readonly text: string;
      /** What `JSON.parse` makes of the text. */
      readonly value: unknown;
    }
  | {
      readonly kind: "invalid";
      readonly code: "malformed_json" | "payload_too_large";
      /** A sentence that says what was wrong and where. */
      readonly message: string;
    };

/** Checks bytes that claim to be JSON and decodes them. Never throws for any input. */
export function parseJsonText(bytes: Uint8Array, limits: JsonTextLimits = {}): JsonTextResult {
  const bytesMax = limits.bytesMax ?? PAYLOAD_BYTES_MAX_DEFAULT;
  if (bytes.length > bytesMax) return tooLarge(bytes.length, bytesMax);
  if (!isUtf8(bytes)) return malformed(`expected UTF-8, got ${describeBadUtf8(bytes)}`);
  const buffer = Buffer.isBuffer(bytes)
    ? bytes
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const text = buffer.toString("utf8");
  // RFC 8259 section 8.1 lets a reader ignore a byte order mark; editors on Windows write one.
  const withoutMark = text.charCodeAt(0) === 0xfeff ? text.slice(1) : text;
  return parseDecoded(withoutMark, limits);
}

/** The same for text that is decoded already; `bytesMax` counts its UTF-8 bytes. */
export function checkJsonText(text: string, limits: JsonTextLimits = {}): JsonTextResult {
  const bytesMax = limits.bytesMax ?? PAYLOAD_BYTES_MAX_DEFAULT;
  // A UTF-16 unit is one to three bytes of UTF-8, so most texts need no count.
  if (text.length * 3 > bytesMax) {
    const byteCount = Buffer.byteLength(text);
    if (byteCount > bytesMax) return tooLarge(byteCount, bytesMax);
  }
  return parseDecoded(text, limits);
}

function parseDecoded(
  text: string,
  { depthMax = JSON_DEPTH_MAX, depthAround = 0 }: JsonTextLimits,
): JsonTextResult {
  const depthTotal = depthMax + depthAround;
  // Depth n takes n opening and n closing characters, so a short text cannot be too deep.
  if (text.length > 2 * depthTotal) {
    const position = depthExceededAt(text, depthTotal);
    if (position !== undefined) {
      return malformed(
        `expected at most ${depthMax} levels of nesting${describeAround(depthAround)}, ` +
          `got more at ${describePlace(text, position)}`,
      );
    }
  }
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return malformed(describeFault(text));
  }
  if (mayHoldForbiddenKey(text)) {
    const key = findForbiddenKey(value);
    if (key !== undefined) {
      return malformed(
        `expected no key that changes prototypes, got the key ${JSON.stringify(key)}` +
          ` at ${describePlace(text, forbiddenKeyAt(text))}`,
      );
    }
  }
  return { kind: "ok", text, value };
}

function describeAround(depthAround: number): string {
  if (depthAround === 0) return "";
  return ` below the outermost${depthAround === 1 ? "" : ` ${depthAround}`}`;
}

function tooLarge(byteCount: number, bytesMax: number): JsonTextResult {
  const message = `expected at most ${bytesMax} bytes, got ${byteCount} bytes`;
  return { kind: "invalid", code: "payload_too_large", message };
}

function malformed(message: string): JsonTextResult {
  return { kind: "invalid", code: "malformed_json", message };
}

/** The index of the bracket that opens one level too many, strings left out. */
export function depthExceededAt(text: string, depthMax: number): number | undefined {
  // Only an optimisation: most texts have fewer brackets than levels are allowed, and counting them is much faster than the walk below.
  if (countOf(text, "{", depthMax) + countOf(text, "[", depthMax) <= depthMax) return undefined;
  let depth = 0;
  for (let index = 0; index < text.length; index += 1) {
    switch (text.charCodeAt(index)) {
      case 0x22: // "
        index = closingQuote(text, index);
        break;
      case 0x5b: // [
      case 0x7b: // {
        depth += 1;
        if (depth > depthMax) return index;
        break;
      case 0x5d: // ]
      case 0x7d: // }
        depth -= 1;
        break;
    }
  }
  return undefined;
}

/** How often a character occurs. It stops counting above `most`. */
function countOf(text: string, character: string, most: number): number {
  let count = 0;
  for (
    let at = text.indexOf(character);
    at >= 0 && count <= most;
    at = text.indexOf(character, at + 1)
  )
    count += 1;
  return count;
}

/** The index of the quote that ends the string at `start`, or the length of the text. */
function closingQuote(text: string, start: number): number {
  for (let index = text.indexOf('"', start + 1); index >= 0; index = text.indexOf('"', index + 1)) {
    let backslashCount = 0;
    while (text.charCodeAt(index - 1 - backslashCount) === 0x5c) backslashCount += 1;
    if (backslashCount % 2 === 0) return index;
  }
  return text.length;
}

// An escape can hide a letter of a key only as \u00.., since all of them are ASCII.
function mayHoldForbiddenKey(text: string): boolean {
  // The search for `proto` is only an optimisation. A search for a text that begins with a quote stops at every string in the JSON.
  const hasName =
    text.includes("proto") && (text.includes('"__proto__"') || text.includes('"prototype"'));
  return hasName || text.includes("\\u00");
}

/** `__proto__`, or `constructor` whose object has `prototype`: the two ways to an object's prototype. */
function findForbiddenKey(root: unknown): string | undefined {
  const pending: unknown[] = [root];
  while (pending.length > 0) {
    const value = pending.pop();
    if (typeof value !== "object" || value === null) continue;
    for (const [key, member] of Object.entries(value)) {
      if (key === "__proto__") return key;
      if (key === "constructor" && isObjectWithPrototype(member)) return "constructor.prototype";
      if (typeof member === "object") pending.push(member);
    }
  }
  return undefined;
}

/** The index of the first key that can be meant: `__proto__`, or `constructor` before an object. */
function forbiddenKeyAt(text: string): number {
  for (let index = text.indexOf('"'); index !== -1; index = text.indexOf('"', index + 1)) {
    const start = index;
    index = closingQuote(text, start);
    const after = text.slice(index + 1, index + 1 + KEY_LOOKAHEAD);
    const key: unknown = JSON.parse(text.slice(start, index + 1));
    if (key === "__proto__" && /^\s*:/.test(after)) return start;
    if (key === "constructor" && /^\s*:\s*\{/.test(after)) return start;
  }
  return 0;
}

/** How far after a key its value is looked for. With more white space than that, the error names the start of the text. */
const KEY_LOOKAHEAD = 100;

function isObjectWithPrototype(value: unknown): boolean {
  return typeof value === "object" && value !== null && Object.hasOwn(value, "prototype");
}

function describeFault(text: string): string {
  const fault = findJsonFault(text);
  if (fault === undefined) return "expected JSON, got text that is not JSON";
  return (
    `expected ${fault.expected} at ${describePlace(text, fault.position)}, ` +
    `got ${fault.received}`
  );
}

function describeBadUtf8(bytes: Uint8Array): string {
  const position = badUtf8At(bytes);
  const byte = bytes[position];
  if (byte === undefined) return "a text that ends inside a character";
  return `byte 0x${byte.toString(16).padStart(2, "0")} at position ${position}`;
}

/** The index of the first byte that is not UTF-8, or the length when the last character is cut. */
function badUtf8At(bytes: Uint8Array): number {
  const decoder = new TextDecoder("utf-8", { fatal: true });
  let blockStart = 0;
  for (; blockStart < bytes.length; blockStart += DECODE_BLOCK_BYTES) {
    const block = bytes.subarray(blockStart, blockStart + DECODE_BLOCK_BYTES);
    if (!decodes(decoder, block)) break;
  }
  let start = Math.min(blockStart, bytes.length);
  while (start > 0 && ((bytes[start] ?? 0) & 0xc0) === 0x80) start -= 1;
  const byteDecoder = new TextDecoder("utf-8", { fatal: true });
  for (let index = start; index < bytes.length; index += 1) {
    if (!decodes(byteDecoder, bytes.subarray(index, index + 1))) return index;
  }
  return bytes.length;
}

function decodes(decoder: TextDecoder, bytes: Uint8Array): boolean {
  try {
    decoder.decode(bytes, { stream: true });
    return true;
  } catch {
    return false;
  }
}
