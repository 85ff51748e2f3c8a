/** Streams stored values into JSON responses, in place of their references. */
import { Readable } from "node:stream";

import { download, JsonScanner, OPAQUE_MARKER, piecesOf, VALUES_HEADER } from "@baton/sdk/internal";
import type { FastifyRequest } from "fastify";

import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { partsOf, throwAsOwn } from "./value-calls.ts";
import type { HttpApp } from "../http/app.ts";

export function wantsReferences({ headers }: Pick<FastifyRequest, "headers">): boolean {
  return headers[VALUES_HEADER] === "references";
}

export function needsInlining(request: FastifyRequest, text: string): boolean {
  return text.includes(OPAQUE_MARKER) && !wantsReferences(request);
}

/** For all routes of `app`. */
export function inlineValues(app: HttpApp): void {
  // For callers that cannot send headers, as EventSource.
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
 * Nothing comes before the first part is read, so that most failures can still be answered. Each value is checked on its way, or its
 * author could add members to the response.
 *
 * @throws AppError opaque_value, and those of reading values
 */
export async function* inlined(request: FastifyRequest, text: string): AsyncGenerator<Uint8Array> {
  // Absent on public routes.
  const operations: Operations | undefined = request.operations;
  // One encrypted value must not fail a list, or the confirmation of a change.
  const isIncidental =
    text.startsWith('{"items":') || request.routeOptions.url?.match(/\/(?:cancel|redrive)$/);
  const pieces = piecesOf(text).map((one) =>
    isIncidental && typeof one !== "string" && one.keyId !== "" ? one.text : one,
  );
  if (pieces.some((one) => typeof one !== "string" && (one.keyId !== "" || !operations))) {
    const message = operations
      ? "The request was carried out, but its response has an encrypted value. Set the client's option codec or BATON_CODEC_KEYS. To see the rest without keys, send the header Baton-Values: references."
      : "The request was carried out, but this route cannot return a value that is encrypted or stored by reference.";
    throw new AppError("opaque_value", message);
  }
  let before = "";
  for (const piece of pieces) {
    if (typeof piece === "string") before += piece;
    if (typeof piece === "string" || piece.stored === undefined) continue;
    const scanner = new JsonScanner();
    try {
      for await (const part of download(partsOf(operations), piece.stored)) {
        scanner.write(part);
        if (before !== "") yield Buffer.from(before);
        before = "";
        // In JSON a line break is white space, but it would end a server-sent event.
        yield part.includes(0x0a) || part.includes(0x0d)
          ? part.map((byte) => Math.max(byte, 0x20))
          : part;
      }
      scanner.end();
    } catch (error) {
      throwAsOwn(error);
    }
  }
  yield Buffer.from(before);
}
