/**
 * Keeps the payloads of a large request as text. Each is checked alone, or stored as the SDK would store it, and a placeholder takes its
 * place in the body. So the server never has more than one of them as objects, and none while the request waits.
 */
import { isUtf8 } from "node:buffer";
import { randomUUID } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";

import {
  escapeOpaque,
  escapeOpaqueForms,
  hasEscapedName,
  JsonScanner,
  OPAQUE,
  OPAQUE_MARKER,
  opaqueValuesIn,
  seal,
  unescapeNames,
  type ValueLimits,
} from "@baton/sdk/internal";
import type { FastifyRequest } from "fastify";

import { AppError } from "../../base/errors.ts";
import { exactJson, readJson } from "../../base/json/exact-json.ts";
import { contentOf } from "../../base/json/fingerprints.ts";
import { PARSED_FACTOR_MAX, parsedBytesOf, payloadPlaces } from "../../base/json/json-outline.ts";
import { parseJsonText } from "../../base/json/json-text.ts";
import { PAYLOAD_BYTES_MAX_DEFAULT } from "../../base/limits.ts";
import { TEXT_FACTOR } from "../../base/memory/memory-budget.ts";
import { isLivePath } from "../rest/live/cors.ts";
import { wantsReferences } from "./inline-values.ts";
import { partsOf } from "./value-calls.ts";

declare module "fastify" {
  interface FastifyRequest {
    /** JSON texts by their placeholders. Read them with {@link payloadText}. */
    payloads: ReadonlyMap<string, string> | undefined;
  }
}

export type WithPayloads = Pick<FastifyRequest, "payloads" | "bodyText">;

const WITH_PAYLOADS =
  /^\/api\/v1\/(?:(?:jobs|runs)(?:\/bulk)?|app-events|(?:live\/)?messages(?:\/ask)?|runs\/.*\/(?:signals\/.*|restart|rerun))$/;
/** A shorter payload stays in the body. */
const ASIDE_BYTES_MIN = 128;
const TURN_BYTES = 256 * 1024;
/** The memory of parsed JSON as a multiple of its text, for ordinary data such as a list of records. */
const PARSED_FACTOR = 6;
const MARK = randomUUID();
const PLACEHOLDER = new RegExp(`("${MARK} \\d+")`);

/** The JSON text of an input or payload. @param member of the body, as `exactJson` has it */
export function payloadText({ payloads }: WithPayloads, member: unknown): string {
  const text = JSON.stringify(member ?? null);
  return payloads?.get(text) ?? text;
}

/** The pieces of {@link contentOf} the body as it was sent. */
export async function* bodyContent({ payloads, bodyText }: WithPayloads): AsyncGenerator<string> {
  const pause = pauses();
  for (const piece of contentOf(bodyText).split(PLACEHOLDER)) {
    const payload = payloads?.get(piece);
    await pause(payload?.length ?? 0);
    yield payload === undefined ? piece : contentOf(payload);
  }
}

let lastTurn: Promise<void> = Promise.resolve();

/**
 * Returns a function that yields to the event loop after each TURN_BYTES. Parsing all payloads at once could outlast the server's lease.
 */
function pauses(): (bytes: number) => Promise<void> {
  let bytesInTurn = 0;
  return async (bytes) => {
    if ((bytesInTurn += bytes) < TURN_BYTES) return;
    bytesInTurn = 0;
    await (lastTurn = lastTurn.then(() => nextTurn()));
  };
}

export function hasPayloads({ method, headers, routeOptions }: FastifyRequest): boolean {
  const isJson = /^application\/json/i.test(headers["content-type"] ?? "");
  return isJson && method === "POST" && WITH_PAYLOADS.test(routeOptions.url ?? "");
}

/** By request, the `messageBytesMax` of its run token. */
export const grantedBytes = new WeakMap<object, number>();

/** How many bytes a request may store by reference, or 0. For the holder of a run token, the token's own limit applies too. */
export function storableBytes(request: FastifyRequest, limits: ValueLimits): number {
  const isLive = isLivePath(request.routeOptions.url ?? "");
  const bytes = Math.min(
    limits.valueBytesMax,
    isLive ? (grantedBytes.get(request) ?? 0) : Infinity,
  );
  return bytes > limits.payloadBytesMax && hasPayloads(request) ? bytes : 0;
}

/**
 * @returns the body with placeholders; as it is if it is invalid, so that its parser says where
 * @throws AppError malformed_json, payload_too_large, resource_exhausted; BatonError as `seal`
 */
export async function setPayloadsAside(
  request: FastifyRequest,
  body: Buffer,
  limits: ValueLimits,
): Promise<Buffer> {
  const places = isUtf8(body) ? payloadPlaces(body, ASIDE_BYTES_MIN) : [];
  if (places.length === 0) return body;
  const rest = Buffer.concat([
    ...places.flatMap(({ start }, index) => [
      body.subarray(places[index - 1]?.end ?? 0, start),
      Buffer.from(placeholder(index)),
    ]),
    body.subarray(places.at(-1)?.end),
  ]);
  const { bodyLimit } = request.routeOptions;
  const mayStore = storableBytes(request, limits) > 0;
  const pieces = places.map(({ name, start, end }) => {
    const json = body.subarray(start, end);
    // A payload that contains a reference must not become a stored value, because that reference would then be read as plain data.
    const isLarge = mayStore && json.length > limits.payloadBytesMax;
    return {
      name,
      json,
      isStored: isLarge && !(wantsReferences(request) && json.includes(OPAQUE_MARKER)),
    };
  });
  const keptBytes = pieces.reduce(
    (bytes, { json, isStored }) => bytes - (isStored ? json.length : 0),
    body.length,
  );
  if (keptBytes > bodyLimit) return body;
  const parse = (json: Buffer) => {
    // A payload within the size limit is not charged, because its parsed value is dropped before any other request runs.
    const isCounted = json === rest || json.length > limits.payloadBytesMax;
    const textBytes = body.length + keptBytes * (TEXT_FACTOR - 1);
    request.memory.resize(textBytes, isCounted ? parsedBytesOf(json) : 0);
    return parseJsonText(json, { bytesMax: json.length, depthAround: json === rest ? 3 : 0 });
  };
  const invalid = (message: string): Buffer => {
    if (body.length <= bodyLimit) return body;
    throw new AppError("malformed_json", `the body must be valid JSON: ${message}`);
  };
  const outer = parse(rest);
  if (outer.kind === "invalid") return invalid(outer.message);
  // The server cannot fill a secret into a stored value. So a reference in one is refused, and an escape is removed.
  const namesSecrets =
    request.routeOptions.url?.includes("/jobs") === true &&
    (wantsReferences(request) || /"fillSecrets"\s*:\s*true/.test(outer.text));
  const payloads = new Map<string, string>();
  const pause = pauses();
  for (const [index, { name, json, isStored }] of pieces.entries()) {
    await pause(json.length);
    const text = isStored
      ? await stored(request, name, json, { ...limits, namesSecrets })
      : compact(request, parse(json));
    if (typeof text !== "string") return invalid(text.message);
    payloads.set(placeholder(index), text);
  }
  request.payloads = payloads;
  return rest;
}

function placeholder(index: number): string {
  return `"${MARK} ${index}"`;
}

function compact(
  request: FastifyRequest,
  json: ReturnType<typeof parseJsonText>,
): string | { readonly message: string } {
  if (json.kind === "invalid") return json;
  const text = JSON.stringify(exactJson(json.value, json.text));
  return wantsReferences(request) ? text : escapeOpaque(text);
}

/**
 * Refuses a message that would be too costly to parse. The server only stores it, but a worker parses it, and a token's holder is
 * untrusted.
 */
function requireParsable(
  name: string,
  json: Buffer,
  grantedMax: number,
  { payloadBytesMax }: ValueLimits,
): void {
  const bytesMax = Math.max(
    Math.max(payloadBytesMax, PAYLOAD_BYTES_MAX_DEFAULT) * PARSED_FACTOR_MAX,
    grantedMax * PARSED_FACTOR,
  );
  const bytes = parsedBytesOf(json);
  if (bytes <= bytesMax) return;
  const message = `${name} has too many objects, lists and members: parsed, they must take at most ${bytesMax} bytes, got ${bytes}. Send fewer, or raise the token's messageBytesMax.`;
  throw new AppError("payload_too_large", message, { field: name, bytes, bytesMax });
}

async function stored(
  request: FastifyRequest,
  name: string,
  json: Buffer,
  limits: ValueLimits & { readonly namesSecrets: boolean },
): Promise<string> {
  if (grantedBytes.has(request))
    requireParsable(name, json, storableBytes(request, limits), limits);
  // `seal` checks the JSON of every value except a string, which begins with a quotation mark (0x22).
  if (json[0] === 0x22) {
    const scanner = new JsonScanner();
    scanner.write(json);
    scanner.end();
  }
  const keepsNotes = wantsReferences(request);
  const data = keepsNotes && hasEscapedName(json) ? Buffer.from(unescapeNames(String(json))) : json;
  const sealed = await seal(name, data, {
    keepsNotes,
    ...limits,
    valueBytesMax: storableBytes(request, limits),
    store: partsOf(request.operations),
  });
  // JSON escapes and duplicate keys can hide user data that looks like a reference, so the text is normalised and escaped again. Only the
  // references that `seal` has just made are then restored.
  const made = new Set(opaqueValuesIn(sealed).map(({ text }) => text));
  const unescaped = sealed.replace(OPAQUE, (form) => form.replace("~", ""));
  return escapeOpaqueForms(JSON.stringify(readJson(unescaped))).replace(
    /\{"\$baton":"~(stored:[^"]+"\})/g,
    (escaped, end: string) => (made.has(`{"$baton":"${end}`) ? `{"$baton":"${end}` : escaped),
  );
}
