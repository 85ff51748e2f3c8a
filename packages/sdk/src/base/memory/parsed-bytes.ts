/** Estimates the memory of parsed JSON, which can be 20 to 50 times the size of its text. The syntax is not checked. */

const [QUOTE, COMMA, COLON, LIST, BACKSLASH, OBJECT] = [0x22, 0x2c, 0x3a, 0x5b, 0x5c, 0x7b];
/** Estimates for V8, with room for a copy. Each includes the first value inside. */
const NESTED_BYTES = 128;
const ITEM_BYTES = 48;
/** The most that a byte of valid JSON can cost, as in `[[[]]]`. */
export const PARSED_FACTOR_MAX: number = NESTED_BYTES / 2;

/** Estimates the memory of the objects, lists and members of a JSON text once it is parsed. The characters of strings are not counted. */
export function parsedBytesOf(given: Uint8Array | string): number {
  const json = typeof given === "string" ? Buffer.from(given) : given;
  let bytes = 0;
  for (let at = 0; at < json.length; at += 1) {
    const byte = json[at];
    if (byte === QUOTE) at = closingQuote(json, at);
    else if (byte === COMMA || byte === COLON) bytes += ITEM_BYTES;
    else if (byte === LIST || byte === OBJECT) bytes += NESTED_BYTES;
  }
  return bytes;
}

/** {@link parsedBytesOf} plus the characters: one byte for each in the text, and up to two in the parsed strings. */
export function heldBytesOf(json: Uint8Array | string): number {
  return 3 * json.length + parsedBytesOf(json);
}

/** The index of the quote that ends the string at `start`. */
export function closingQuote(json: Uint8Array, start: number): number {
  let at = start + 1;
  while (at < json.length && json[at] !== QUOTE) at += json[at] === BACKSLASH ? 2 : 1;
  return at;
}
