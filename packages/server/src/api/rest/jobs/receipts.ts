/**
 * Answers a repeated request from its receipt (see receipt.ts).
 *
 * The id is a property of the body. A server of an older release refuses that; it would ignore a header, and do the work twice.
 */
import { createHash } from "node:crypto";
import { Type } from "@fastify/type-provider-typebox";

import { AppError } from "../../../base/errors.ts";
import { optional } from "../../../base/schema.ts";
import { isUuid } from "../../../base/job-id.ts";
import { show } from "../../../base/names.ts";

export const requestId = optional(
  Type.String({
    description:
      "A new UUID for each request. For 15 minutes, a repeat creates nothing and returns what the first has created.",
  }),
);

interface Submission<Item> {
  /** What it creates, without payloads: those can be stored or encrypted anew in each repeat. */
  readonly targets: () => unknown;
  readonly write: (receiptId?: string) => Promise<readonly Item[]>;
  /** Empty without a receipt. */
  readonly recover: (receiptId: string) => Promise<readonly Item[]>;
}

/** @throws AppError invalid_argument; what `write` throws, unless the request has been committed before */
export async function writeOnce<Item>(
  id: string | null | undefined,
  { targets, write, recover }: Submission<Item>,
): Promise<readonly Item[]> {
  if (id === undefined || id === null) return write();
  const receiptId = receiptIdOf(id, targets());
  try {
    return await write(receiptId);
  } catch (error) {
    if (!(error instanceof AppError) || ["unavailable", "permission_denied"].includes(error.code))
      throw error;
    // Any refusal can be new since the first request: a changed schema, a deleted workflow, a full queue.
    const items = await recover(receiptId);
    if (items.length === 0) throw error;
    return items;
  }
}

/** The same for a change without an answer. */
export async function changeOnce(
  id: string | null | undefined,
  targets: unknown,
  change: (receiptId?: string) => Promise<unknown>,
): Promise<void> {
  try {
    await change(typeof id === "string" ? receiptIdOf(id, targets) : undefined);
  } catch (error) {
    if (!(error instanceof AppError) || error.code !== "request_id_used") throw error;
  }
}

/** The fixed digits give it the ordinary lifetime, whichever UUID the caller chose. */
function receiptIdOf(id: string, targets: unknown): string {
  if (!isUuid(id.toLowerCase())) {
    const message = `requestId must be a UUID, got ${show(id)}`;
    throw new AppError("invalid_argument", message, { field: "requestId" });
  }
  const parts = [id.toLowerCase(), targets];
  const hex = createHash("sha256").update(JSON.stringify(parts)).digest("hex");
  return hex.replace(/^(.{7})(.{4})(.{3})(.{3})(.{12}).*/, "e$1-$2-4$3-8$4-$5");
}
