/** Clients that know no opaque values, such as plain gRPC callers, get the values themselves or an error. */
import {
  copyOf,
  escapeFields,
  markedFields,
  opaqueValuesIn,
  openerFor,
  openFields,
  storedBytesOf,
  unescapeFields,
  unescapeNames,
  VALUES_HEADER,
  Semaphore,
} from "@baton/sdk/internal";

import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { busyWithValues } from "../../values/dispatch/value-store.ts";
import { partsOf, throwAsOwn } from "./value-calls.ts";
import type { Decoded } from "../grpc/decode.ts";
import type { IncomingCall } from "../grpc/entrance-request.ts";

/** The most bytes of stored values that are put into gRPC responses at a time. It is low, because a response is in memory several times. */
const INLINED_BYTES_MAX = 16 * 1024 * 1024;
const WAITING_MAX = 1_000;
const turns = new Semaphore(INLINED_BYTES_MAX);

export function isPlainPeer({ metadata }: Pick<IncomingCall, "metadata">): boolean {
  return metadata.get(VALUES_HEADER).length === 0;
}

/**
 * Escapes the request of a peer that knows no opaque values. What looks like a reference in its payloads is user data, and must not be
 * resolved.
 */
export function fromPeer<Request>(
  call: Pick<IncomingCall, "metadata">,
  request: Decoded<Request>,
): Decoded<Request> {
  if (request.kind !== "ok" || !request.isMarked) return request;
  if (isPlainPeer(call)) escapeFields(request.message);
  return request;
}

/**
 * Removes the tilde that escapes user data which looks like a type note. A gRPC client that asks for references may not know type notes.
 */
export function withNames<Response>(response: Response): Response {
  const copy = copyOf({ response });
  unescapeFields(copy, unescapeNames);
  return copy.response;
}

/**
 * Inlines stored values into a copy of a response, since callers can share views.
 *
 * @throws AppError opaque_value, and those of reading values
 */
export async function withValues<Response>(
  response: Response,
  operations: Operations,
): Promise<Response> {
  const copy = copyOf({ response });
  const fields = markedFields(copy);
  const payloads = fields.map(({ content }) => String(content)).join();
  const bytes = storedBytesOf(payloads);
  if (bytes > INLINED_BYTES_MAX || opaqueValuesIn(payloads).some(({ keyId }) => keyId !== "")) {
    const message = `The response has values that are encrypted or above ${INLINED_BYTES_MAX} bytes. Upgrade this client to read them.`;
    throw new AppError("opaque_value", message);
  }
  const opening = { store: partsOf(operations) };
  const open = openerFor(response);
  if (turns.waitingCount >= WAITING_MAX) throw busyWithValues();
  await turns
    .during(bytes, () => openFields(fields, (one) => open(one, opening)))
    .catch(throwAsOwn);
  return copy.response;
}
