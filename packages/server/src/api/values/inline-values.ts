/** Streams stored values into JSON responses, in place of their references. */
import { Readable } from "node:stream";
import { finished } from "node:stream/promises";

import {
  download,
  hasEscapedName,
  isOfStoredValue,
  JsonScanner,
  OPAQUE_MARKER,
  piecesOf,
  unescapeNames,
  VALUES_HEADER,
  type OpaqueValue,
} from "@baton/sdk/internal";
import type { FastifyRequest } from "fastify";

import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { partsOf, throwAsOwn } from "./value-calls.ts";
import type { HttpApp } from "../http/app.ts";

/**
 * User data that looks like a type note is stored with a tilde, which responses remove. These clients get the tilde: the dashboard sends
 * inputs back unchanged, and Python's SDK removes the tilde itself.
 */
const KEEPS_ESCAPED_NAMES = /^(?:Mozilla|batonq)\//;

export function wantsReferences({ headers }: Pick<FastifyRequest, "headers">): boolean {
  return headers[VALUES_HEADER] === "references";
}

export function needsInlining(request: FastifyRequest, text: string): boolean {
  if (!wantsReferences(request)) return text.includes(OPAQUE_MARKER) || hasEscapedName(text);
  const agent = request.headers["user-agent"] ?? "";
  return hasEscapedName(text) && !KEEPS_ESCAPED_NAMES.test(agent);
}

/** Replaces references with their stored values in the JSON responses of all routes of `app`. */
export function inlineValues(app: HttpApp): void {
  // Callers that cannot send headers, such as EventSource, give the header's value in the query.
  app.addHook("onRequest", ({ query, raw }, _reply, done) => {
    if (typeof query === "object" && query !== null && "batonValues" in query) {
      raw.headers[VALUES_HEADER] = String(query.batonValues);
      delete query.batonValues;
    }
    done();
  });
  app.addHook("onSend", (request, reply, body, done) => {
    if (typeof body !== "string" || reply.statusCode >= 400 || !needsInlining(request, body))
      return done(null, body);
    const isJson = String(reply.getHeader("content-type")).includes("json");
    done(null, isJson ? Readable.from(inlined(request, body), { objectMode: false }) : body);
  });
}

/**
 * Yields a JSON text with stored values in place of their references. Nothing is yielded until the first part has been read, so most
 * failures can still get an error response. Each value is validated while it streams, or its author could inject members into the response.
 *
 * @throws AppError opaque_value, and those of reading values
 */
export async function* inlined(request: FastifyRequest, text: string): AsyncGenerator<Uint8Array> {
  if (wantsReferences(request)) {
    yield Buffer.from(unescapeNames(text));
    return;
  }
  // The operations are absent on public routes.
  const operations: Operations | undefined = request.operations;
  // One encrypted, lost or damaged value must not fail a list, or the confirmation of a change.
  const isIncidental =
    text.startsWith('{"items":') || request.routeOptions.url?.match(/\/(?:cancel|redrive)$/);
  const pieces = piecesOf(text).map((one) =>
    isIncidental && typeof one !== "string" && one.keyId !== "" ? one.text : one,
  );
  if (pieces.some((one) => typeof one !== "string" && (one.keyId !== "" || !operations))) {
    throw new AppError("opaque_value", `The request was carried out, but ${opaqueReason(request)}`);
  }
  let before = "";
  try {
    for (const piece of pieces) {
      if (typeof piece === "string") before += piece;
      else if (isIncidental && !(await isReadable(operations, piece))) before += piece.text;
      else {
        for await (const part of checkedParts(operations, piece)) {
          if (before !== "") yield Buffer.from(before);
          before = "";
          // In JSON a line break is white space, but it would end a server-sent event.
          yield part.includes(0x0a) || part.includes(0x0d)
            ? part.map((byte) => Math.max(byte, 0x20))
            : part;
        }
      }
    }
  } catch (error) {
    throwAsOwn(error);
  }
  yield Buffer.from(before);
}

async function* checkedParts(
  operations: Operations,
  { stored }: OpaqueValue,
): AsyncGenerator<Uint8Array> {
  if (stored === undefined) return;
  const scanner = new JsonScanner();
  for await (const part of download(partsOf(operations), stored)) {
    scanner.write(part);
    yield part;
  }
  scanner.end();
}

/**
 * Reads a whole stored value and discards it. Damage shows only at the end of a value, when a response that streams it could no longer
 * leave it out.
 */
async function isReadable(operations: Operations, value: OpaqueValue): Promise<boolean> {
  try {
    await finished(Readable.from(checkedParts(operations, value), { objectMode: false }).resume());
    return true;
  } catch (error) {
    if (isOfStoredValue(error)) return false;
    throw error;
  }
}

function opaqueReason({ operations, routeOptions }: FastifyRequest): string {
  if (operations === undefined)
    return "this route cannot return a value that is encrypted or stored by reference.";
  return routeOptions.url?.startsWith("/api/v1/live/")
    ? "a run token cannot read an encrypted value. Read it in your backend, with a client that has the codec."
    : "its response has an encrypted value. Set the client's option codec or BATON_CODEC_KEYS. To see the rest without keys, send the header Baton-Values: references.";
}
