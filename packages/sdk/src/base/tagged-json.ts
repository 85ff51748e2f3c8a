/** JSON for values with dates, bytes and URLs, such as `{ "$ai": "url", "value": "https://…" }`. Histories store this format. */
import { types } from "node:util";

import { trusted } from "./trusted.ts";

const TAG = "$ai";
const TAGGED_TYPES = [Date, URL, Buffer, Uint8Array, ArrayBuffer];
const READERS = new Map<unknown, (value: never) => unknown>([
  ["date", (text: string | null) => new Date(text ?? Number.NaN)],
  ["url", (text: string) => new URL(text)],
  ["buffer", (text: string) => Buffer.from(text, "base64")],
  ["bytes", (text: string) => new Uint8Array(Buffer.from(text, "base64"))],
  ["array_buffer", (text: string) => new Uint8Array(Buffer.from(text, "base64")).buffer],
  ["bigint", BigInt],
  ["number", Number],
  ["object", (members: object) => mapMembers(members, fromTagged)],
]);

/** Tags the parts that JSON lacks. A `Map` and the like stay untagged, so that the step refuses them. @throws RangeError on a cycle */
export function toTagged(value: unknown): unknown {
  if (typeof value === "bigint" || (typeof value === "number" && !Number.isFinite(value)))
    return tagged(typeof value, String(value));
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(toTagged);
  if (types.isDate(value)) return tagged("date", value.toJSON());
  if (value instanceof URL) return tagged("url", value.href);
  if (types.isUint8Array(value))
    return tagged(Buffer.isBuffer(value) ? "buffer" : "bytes", base64(value));
  if (types.isArrayBuffer(value)) return tagged("array_buffer", base64(new Uint8Array(value)));
  if ("toJSON" in value && typeof value.toJSON === "function")
    return toTagged(Reflect.apply(value.toJSON, value, []));
  if (Object.prototype.toString.call(value) !== "[object Object]") return value;
  const members = mapMembers(value, toTagged);
  return TAG in members ? tagged("object", members) : members;
}

/** @param path the value's name @returns describes the first part that would not survive a round trip @throws RangeError on a cycle */
export function untaggable(path: string, value: unknown): string | undefined {
  if (typeof value === "function" || typeof value === "symbol")
    return `${path} is a ${typeof value}`;
  if (typeof value !== "object" || value === null) return undefined;
  const type: unknown = Object.getPrototypeOf(value);
  if (TAGGED_TYPES.some(({ prototype }) => prototype === type)) return undefined;
  if (type !== null && type !== Object.prototype && type !== Array.prototype)
    return `${path} is a ${value.constructor.name}`;
  for (const [key, member] of Object.entries(value)) {
    const problem = untaggable(`${path}.${key}`, member);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

export function fromTagged(json: unknown): unknown {
  if (typeof json !== "object" || json === null) return json;
  if (Array.isArray(json)) return json.map(fromTagged);
  const read = READERS.get(Reflect.get(json, TAG));
  return read ? read(trusted(Reflect.get(json, "value"))) : mapMembers(json, fromTagged);
}

function tagged(kind: string, value: unknown): object {
  return { [TAG]: kind, value };
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64");
}

function mapMembers(value: object, map: (member: unknown) => unknown): object {
  return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, map(member)]));
}
