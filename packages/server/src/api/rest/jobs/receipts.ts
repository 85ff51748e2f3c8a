/**
 * Answers a repeated request from its receipt (see receipt.ts).
 *
 * The id is the `requestId` of the body, which no proxy can drop and which costs no further statement. Without one, it comes from the header
 * Baton-Request-Id (see http/repeats.ts). A route that calls these functions declares `hasReceipt`.
 */
import { createHash, hash } from "node:crypto";
import { Type } from "@fastify/type-provider-typebox";
import type { FastifyRequest } from "fastify";

import { AppError } from "../../../base/errors.ts";
import { optional } from "../../../base/schema.ts";
import { isUuid, type RequestId } from "../../../base/job-id.ts";
import { show } from "../../../base/names.ts";
import { receiptIdOfHeader } from "../../http/repeats.ts";
import { bodyContent } from "../../values/body-payloads.ts";

export const requestId = optional(
  Type.String({
    description:
      "A new UUID for each request. For 15 minutes, a repeat creates nothing and returns what the first has created. Another request with the same id is refused.",
  }),
);

export type Repeatable = Pick<FastifyRequest, "url" | "headers" | "bodyText" | "payloads"> & {
  readonly body: { readonly requestId?: string | null | undefined };
};

interface Submission<Item> {
  readonly write: (receiptId?: RequestId) => Promise<readonly Item[]>;
  /** Returns the results of an earlier request with this id, or an empty list if there is no receipt. */
  readonly recover: (receiptId: RequestId) => Promise<readonly Item[]>;
}

/** @throws AppError invalid_argument, idempotency_conflict; what `write` throws, unless the request has been committed before */
export async function writeOnce<Item>(
  request: Repeatable,
  { write, recover }: Submission<Item>,
): Promise<readonly Item[]> {
  const receiptId = await receiptIdOf(request);
  if (receiptId === undefined) return write();
  try {
    return await write(receiptId);
  } catch (error) {
    if (!(error instanceof AppError) || ["unavailable", "permission_denied"].includes(error.code))
      throw error;
    // A repeat can be refused although the first request has committed, for example because the schema has changed or the queue is full.
    const items = await recover(receiptId);
    if (items.length === 0) throw error;
    return items;
  }
}

/** Like `writeOnce`, for a change that returns nothing. */
export async function changeOnce(
  request: Repeatable,
  change: (receiptId?: RequestId) => Promise<unknown>,
): Promise<void> {
  try {
    await change(await receiptIdOf(request));
  } catch (error) {
    if (!(error instanceof AppError) || error.code !== "request_id_used") throw error;
  }
}

/**
 * Derives the id of the receipt from a hash of the request's id, and a fingerprint from its content. The id has fixed digits that give the
 * receipt the ordinary lifetime, whichever UUID the caller has chosen.
 */
async function receiptIdOf(request: Repeatable): Promise<RequestId | undefined> {
  const { url, headers, body } = request;
  const id = body.requestId;
  if (typeof id !== "string") return receiptIdOfHeader(request);
  if (!isUuid(id.toLowerCase())) {
    const message = `requestId must be a UUID, got ${show(id)}`;
    throw new AppError("invalid_argument", message, { field: "requestId" });
  }
  const hex = hash("sha256", id.toLowerCase());
  const asked = createHash("sha256");
  asked.update([url.split("?")[0], headers["idempotency-key"], ""].join("\n"));
  for await (const piece of bodyContent(request)) asked.update(piece);
  return {
    id: hex.replace(/^(.{7})(.{4})(.{3})(.{3})(.{12}).*/, "e$1-$2-4$3-8$4-$5"),
    fingerprint: asked.digest().readUIntBE(0, 6),
  };
}
