/**
 * Estimates how much of V8's heap parsed JSON retains. `parsedBytesOf` is faster, but overestimates records and numbers up to tenfold. That
 * suits a limit that delays work, but not a limit that stops it. The sizes are those of 64-bit Node. The syntax is not checked.
 */
import { isAscii } from "node:buffer";
import { randomInt } from "node:crypto";

import { closingQuote } from "./parsed-bytes.ts";

const [QUOTE, COMMA, MINUS, ZERO, NINE] = [0x22, 0x2c, 0x2d, 0x30, 0x39];
const [LIST, LIST_END, OBJECT, OBJECT_END] = [0x5b, 0x5d, 0x7b, 0x7d];
const [BACKSLASH, LETTER_U] = [0x5c, 0x75];
const SLOT_BYTES = 8;
/** These sizes include the slot of the first value inside. */
const [LIST_BYTES, OBJECT_BYTES, EMPTY_OBJECT_BYTES] = [56, 32, 56];
const STRING_BYTES = 20;
/** V8 boxes a number that is not a small integer, unless it is in a list of only numbers. */
const BOX_BYTES = 16;
const SMALL_DIGITS_MAX = 9;
/** Objects with the same names in the same order share a hidden class. */
const CLASS_BYTES = 128;
/** V8 stops sharing at 1,536 transitions from one class. */
const CLASSES_MAX = 1_024;
/** An object with this many members is a hash table. */
const TABLE_MEMBERS = 128;
const ENTRY_BYTES = 56;
/** V8 stores a numeric name such as "34" in a sparse array. */
const [FIRST_INDEX_BYTES, INDEX_BYTES] = [320, 96];
/** JSON that is nested more deeply gets the worst-case estimate, so that this scan needs little memory itself. */
const [DEPTH_MAX, WORST_FACTOR] = [10_000, 48];
/** Random, so that a sender cannot craft names with colliding hashes. */
const HASH_FACTOR = 2 * randomInt(2 ** 29, 2 ** 30) + 1;

/** A list or object whose end has not come yet. */
class Open {
  readonly isObject: boolean;
  hasOnlyNumbers: boolean;
  boxCount = 0;
  nameCount = 0;
  indexCount = 0;
  newNameCount = 0;
  hash = 1;

  constructor(isObject: boolean) {
    [this.isObject, this.hasOnlyNumbers] = [isObject, !isObject];
  }

  /** @returns whether no earlier object has begun with the same names */
  addName(json: Buffer, start: number, end: number, classes: Set<number>): boolean {
    if (isDigit(json[start + 1]) && json.subarray(start + 1, end).every(isDigit)) {
      this.indexCount += 1;
      return false;
    }
    if ((this.nameCount += 1) >= TABLE_MEMBERS) return true;
    for (let at = start; at < end; at += 1)
      this.hash = Math.imul(this.hash ^ (this.hash >>> 15) ^ (json[at] ?? 0), HASH_FACTOR);
    if (classes.has(this.hash)) return false;
    if (classes.size < CLASSES_MAX) classes.add(this.hash);
    this.newNameCount += 1;
    return true;
  }

  /** The size of the list or object itself, without its slots and strings. */
  get bytes(): number {
    const { nameCount, indexCount } = this;
    const boxes = this.hasOnlyNumbers ? 0 : this.boxCount * BOX_BYTES;
    if (!this.isObject) return LIST_BYTES + boxes;
    const names =
      nameCount >= TABLE_MEMBERS ? nameCount * ENTRY_BYTES : this.newNameCount * CLASS_BYTES;
    const indexes = indexCount && FIRST_INDEX_BYTES + (indexCount - 1) * INDEX_BYTES;
    return (nameCount === 0 ? EMPTY_OBJECT_BYTES : OBJECT_BYTES) + boxes + names + indexes;
  }
}

/** @param classes hashes of the hidden classes of other texts that are retained together with this text. Its classes are added. */
export function retainedBytesOf(text: Uint8Array, classes: Set<number> = new Set()): number {
  const json = Buffer.from(text.buffer, text.byteOffset, text.length);
  const isPlain = isAscii(json) && !json.includes("\\u");
  const outer: Open[] = [];
  let [open, bytes, isName] = [new Open(false), 0, false];
  for (let at = 0; at < json.length; at += 1) {
    const [byte = 0, start] = [json[at], at];
    if (byte === COMMA) {
      bytes += SLOT_BYTES;
      isName = open.isObject;
    } else if (byte === MINUS || isDigit(byte)) {
      while (isDigit(json[at + 1])) at += 1;
      const digitsEnd = at;
      while (isInNumber(json[at + 1])) at += 1;
      if (byte === MINUS || at > digitsEnd || at - start >= SMALL_DIGITS_MAX) open.boxCount += 1;
    } else if (byte === LIST_END || byte === OBJECT_END) {
      bytes += open.bytes;
      open = outer.pop() ?? open;
    } else if (byte >= QUOTE) open.hasOnlyNumbers = false;
    if (byte === QUOTE) {
      at = closingQuote(json, at);
      if (!isName || open.addName(json, start, at, classes))
        bytes += STRING_BYTES + (isPlain ? at - start : characterBytes(json, start, at));
      isName = false;
    } else if (byte === LIST || byte === OBJECT) {
      if (outer.push(open) > DEPTH_MAX) return json.length * WORST_FACTOR;
      isName = byte === OBJECT;
      open = new Open(isName);
    }
  }
  return bytes;
}

/** The bytes of a string's characters. If any character is beyond Latin-1, V8 uses two bytes for all of them. */
function characterBytes(json: Buffer, start: number, end: number): number {
  let [count, width] = [0, 1];
  for (let at = start; at < end; at += 1) {
    const byte = json[at] ?? 0;
    const isEscape = byte === BACKSLASH && json[(at += 1)] === LETTER_U;
    if (isEscape) at += 4;
    // In UTF-8, 0x80 to 0xbf continue a character, 0xc4 begins U+0100, and 0xf0 a surrogate pair.
    if (isEscape || byte >= 0xc4) width = 2;
    if (byte < 0x80 || byte > 0xbf) count += byte >= 0xf0 ? 2 : 1;
  }
  return count * width;
}

function isDigit(byte = 0): boolean {
  return byte >= ZERO && byte <= NINE;
}

function isInNumber(byte = 0): boolean {
  return isDigit(byte) || ".eE+-".includes(String.fromCharCode(byte));
}
