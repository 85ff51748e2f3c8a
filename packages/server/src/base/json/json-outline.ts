/**
 * What can be told of JSON without parsing it. The syntax is not checked. Parsed JSON takes up to 50 times the memory of its text, and a
 * flood of parsed bulks has blocked the event loop for seconds. So the server needs these facts before any parser builds values.
 */
import { closingQuote } from "@baton/sdk/internal";

export { heldBytesOf, PARSED_FACTOR_MAX, parsedBytesOf } from "@baton/sdk/internal";

const [QUOTE, COMMA, COLON] = [0x22, 0x2c, 0x3a];

/** Where a payload is in a request, in bytes. */
export interface PayloadPlace {
  readonly name: string;
  readonly start: number;
  readonly end: number;
}

const PAYLOAD_PATH = /^(?:payload|(?:(?:jobs|runs)\/\*\/|to\/start\/)?input)$/;
const PATH_DEPTH_MAX = 3;
/** The longest name of interest, `"payload"`, with its quotes and each letter written as a `\u` escape. */
const NAME_BYTES_MAX = 44;
/** No valid request has more. They bound the time and the memory of a search. */
const NAMES_MAX = 1_000_000;
const PLACES_MAX = 20_000;

/** The inputs and payloads of at least `bytesMin` bytes in a request about jobs, runs or messages, in order. */
export function payloadPlaces(json: Buffer, bytesMin: number): readonly PayloadPlace[] {
  const places: PayloadPlace[] = [];
  const path: string[] = [];
  let [depth, nameCount, stringStart, stringEnd] = [0, 0, 0, 0];
  for (let at = 0; at < json.length; at += 1) {
    const byte = json[at];
    if (byte === QUOTE) {
      stringStart = at;
      stringEnd = at = closingQuote(json, at);
    } else if (isOpening(byte)) {
      if (depth >= 0 && depth < PATH_DEPTH_MAX) path[depth] = "*";
      depth += 1;
    } else if (isClosing(byte)) depth -= 1;
    else if (byte === COLON && depth > 0 && depth <= PATH_DEPTH_MAX) {
      if ((nameCount += 1) > NAMES_MAX || places.length === PLACES_MAX) break;
      const name = (path[depth - 1] = nameOf(json, stringStart, stringEnd + 1));
      if (!PAYLOAD_PATH.test(path.slice(0, depth).join("/"))) continue;
      let [start, end] = [at + 1, endOfValue(json, at + 1)];
      at = end - 1;
      while (start < end && isSpace(json[start])) start += 1;
      while (start < end && isSpace(json[end - 1])) end -= 1;
      if (end - start >= bytesMin) places.push({ name, start, end });
    }
  }
  return places;
}

/** The number of objects in the list of a body such as `{"jobs":[{…},{…}]}`. Counting stops at `countMax`. */
export function listedObjectCount(json: Uint8Array, countMax: number): number {
  let count = 0;
  for (let at = 0, depth = 0; at < json.length && count < countMax; at += 1) {
    const byte = json[at];
    if (byte === QUOTE) at = closingQuote(json, at);
    else if (isClosing(byte)) depth -= 1;
    else if (isOpening(byte) && (depth += 1) === 3) count += 1;
  }
  return count;
}

function nameOf(json: Buffer, start: number, end: number): string {
  if (end - start > NAME_BYTES_MAX) return "";
  return json
    .toString("latin1", start + 1, end - 1)
    .replace(/\\u(00[67][\da-f])/gi, (_escape, hex: string) =>
      String.fromCharCode(Number.parseInt(hex, 16)),
    );
}

/** The index of the comma or bracket after a value. */
function endOfValue(json: Uint8Array, start: number): number {
  for (let at = start, depth = 0; at < json.length; at += 1) {
    const byte = json[at];
    if (byte === QUOTE) at = closingQuote(json, at);
    else if (isOpening(byte)) depth += 1;
    else if (depth === 0 && (byte === COMMA || isClosing(byte))) return at;
    else if (isClosing(byte)) depth -= 1;
  }
  return json.length;
}

function isOpening(byte: number | undefined): boolean {
  return byte === 0x5b || byte === 0x7b;
}

function isClosing(byte: number | undefined): boolean {
  return byte === 0x5d || byte === 0x7d;
}

function isSpace(byte: number | undefined): boolean {
  return byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;
}
