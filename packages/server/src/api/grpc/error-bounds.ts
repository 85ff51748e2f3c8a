/**
 * Shortens errors to the size that gRPC can carry. A status travels in trailers, and clients refuse trailers above a few KiB. So messages
 * are cut there, and a long list of invalid items is summarised. An error inside a response message has room for every item.
 */
import type { RefusedBulk } from "@baton/sdk/contract";
import { cutText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";

/** The most invalid items of a bulk that the trailers list one by one. */
const ITEMS_MAX = 50;
const ITEM_MESSAGE_CHARACTERS_MAX = 200;
/** The limit for the message of one item in a response. 10,000 items with 3 bytes a character stay below half of the largest message. */
const ANSWER_MESSAGE_CHARACTERS_MAX = 1_000;
/** The share of the details that the indexes of all invalid items may take. The rest is for the messages of the first items. */
const INDEXES_SHARE_MAX = 0.75;

/** One bad item of a bulk call, as `details.items` of `bulk_rejected` holds them. */
interface Item {
  readonly index: number;
  readonly code: string;
  readonly message: string;
}

type Details = Readonly<Record<string, unknown>>;

/** JSON in printable ASCII, because gRPC metadata allows no other characters. */
export function asciiJson(value: unknown): string {
  return JSON.stringify(value).replace(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/**
 * Cuts a message between two characters, so that it has at most `encodedBytesMax` bytes after grpc-js has percent-encoded it. Lone
 * surrogates become U+FFFD, because the encoding would throw.
 */
export function boundMessage(message: string, encodedBytesMax: number): string {
  // A UTF-16 unit takes at least one byte, so no unit beyond this index can fit.
  const text = message.slice(0, encodedBytesMax).toWellFormed();
  if (text.length === message.length && encodeURI(text).length <= encodedBytesMax) return text;
  const mark = "…";
  let bytes = encodeURI(mark).length;
  let kept = "";
  for (const character of text) {
    bytes += encodeURI(character).length;
    if (bytes > encodedBytesMax) break;
    kept += character;
  }
  return kept + mark;
}

/**
 * Shortens details so that their ASCII JSON has at most `bytesMax` bytes between its braces.
 *
 * A list of invalid items is cut to its first ones, and gets `itemCount` and `indexes`. `indexes` has ranges such as "0-9,12", and ends in
 * "…" if not all of them fit. Other details that are too long are left out.
 */
export function boundDetails(details: Details, bytesMax: number, itemsMax = ITEMS_MAX): Details {
  const items = itemsOf(details);
  if (items === undefined) return fits(details, bytesMax) ? details : {};
  if (items.length <= itemsMax && fits(details, bytesMax)) return details;
  const summary = { itemCount: items.length, indexes: asRanges(items, bytesMax) };
  for (let count = Math.min(items.length, itemsMax); count > 0; count = Math.floor(count * 0.8)) {
    const cut = { items: items.slice(0, count).map(shortItem), ...summary };
    if (fits(cut, bytesMax)) return cut;
  }
  return fits(summary, bytesMax) ? summary : { itemCount: items.length };
}

/** Converts `bulk_rejected` to a part of a response message, which has room for every invalid item. Returns undefined for other errors. */
export function refusedBulk(error: unknown): RefusedBulk | undefined {
  if (!(error instanceof AppError) || error.code !== "bulk_rejected") return undefined;
  const jobs = itemsOf(error.details)?.map(({ index, code, message }) => ({
    index,
    code,
    message: answerText(message),
  }));
  const order = error.details["isOrdered"] === true && { isOrdered: true };
  return jobs && { message: answerText(error.message), jobs, ...order };
}

function answerText(message: string): string {
  return cutText(message, ANSWER_MESSAGE_CHARACTERS_MAX).toWellFormed();
}

function fits(details: Details, bytesMax: number): boolean {
  return asciiJson(details).length - "{}".length <= bytesMax;
}

function itemsOf(details: Details): readonly Item[] | undefined {
  const items = details["items"];
  return Array.isArray(items) && items.every(isItem) ? items : undefined;
}

function isItem(value: unknown): value is Item {
  return (
    typeof value === "object" &&
    value !== null &&
    "index" in value &&
    typeof value.index === "number" &&
    "code" in value &&
    typeof value.code === "string" &&
    "message" in value &&
    typeof value.message === "string"
  );
}

function shortItem(item: Item): Item {
  const { index, code, message } = item;
  return { index, code, message: cutText(message, ITEM_MESSAGE_CHARACTERS_MAX) };
}

function asRanges(items: readonly Item[], bytesMax: number): string {
  const mark = ",…";
  const textMax = bytesMax * INDEXES_SHARE_MAX - asciiJson(mark).length;
  const sorted = items.map((item) => item.index).toSorted((left, right) => left - right);
  let text = "";
  for (let at = 0; at < sorted.length;) {
    let end = at;
    while ((sorted[end + 1] ?? Number.NaN) === (sorted[end] ?? 0) + 1) end += 1;
    const range = end === at ? `${sorted[at]}` : `${sorted[at]}-${sorted[end]}`;
    if (text.length + 1 + range.length > textMax) return text + mark;
    text += text === "" ? range : `,${range}`;
    at = end + 1;
  }
  return text;
}
