/**
 * Checks the references to stored values in the payloads that a caller sends. Without this check, a bad reference would be accepted, and
 * fail later in the worker or client that reads the payload.
 */
import { hasOpaque, OPENED_BYTES_MAX, opaqueValuesIn, storedBytesOf } from "@baton/sdk/internal";

import { AppError, valueNotFound } from "../../../base/errors.ts";
import type { Scope } from "../../../base/scope.ts";
import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import { valueUnusable } from "../store/value-owner.ts";

/** @param payloads JSON texts @throws AppError payload_too_large, value_not_found */
export async function requireValues(
  db: Database,
  scope: Pick<Scope, "namespaceId" | "caller">,
  payloads: readonly string[],
): Promise<void> {
  const values = payloads.filter(hasOpaque).flatMap((payload) => {
    const bytes = storedBytesOf(payload);
    if (bytes > OPENED_BYTES_MAX) {
      const message = `The stored values of one payload must be at most ${OPENED_BYTES_MAX} bytes together, got ${bytes}.`;
      throw new AppError("payload_too_large", message, { bytes, bytesMax: OPENED_BYTES_MAX });
    }
    return opaqueValuesIn(payload).flatMap(({ stored }) => stored ?? []);
  });
  if (values.length === 0) return;
  const id = await withRetry(db, () => valueUnusable(db, scope, values));
  if (id !== undefined) throw valueNotFound(id);
}
