/** Recovers the lost answer of a call that had a request id. The protocol is in receipt.ts. */
import { AppError } from "../../../base/errors.ts";
import { isUuid, uuidOf, type RequestId } from "../../../base/job-id.ts";
import { BULK_JOBS_MAX } from "../../../base/limits.ts";
import type { Scope } from "../../../base/scope.ts";
import type { Database } from "../../../db/db.ts";
import { isDuplicateError } from "../../../db/errors.ts";
import { withRetry } from "../../../db/retry.ts";
import {
  isDeferred,
  isReceiptConflict,
  outboxFreeId,
  receiptFind,
  receiptRelease,
  receiptSettle,
  type ReceiptItem,
} from "../../jobs/store/receipt.ts";

/**
 * What a request has created. An empty answer means that it was not committed and never will be.
 *
 * @param given with a fingerprint it leaves no tombstone, so an empty answer only means that it is not committed yet
 * @throws AppError invalid_argument, idempotency_conflict, outcome_unknown, unavailable
 */
export async function settleRequest(
  db: Database,
  namespaceId: number,
  given: RequestId,
): Promise<readonly Required<ReceiptItem>[]> {
  const requestId = checkedUuid(given);
  if (typeof given !== "string" && !(await hasReceipt(db, namespaceId, given))) return [];
  const items = await withRetry(db, () => receiptSettle(db, namespaceId, requestId));
  if (items !== undefined) return items;
  throw new AppError(
    "outcome_unknown",
    `Cannot tell whether request ${requestId} was committed: a server of an older release may have received it.`,
    { requestId },
  );
}

/** Lets held receipts expire. @throws AppError invalid_argument, outcome_unknown, unavailable */
export async function releaseRequests(
  db: Database,
  scope: Scope,
  requestIds: readonly string[],
): Promise<void> {
  if (requestIds.length > BULK_JOBS_MAX || !requestIds.every(isUuid)) {
    const message = `requestIds must be at most ${BULK_JOBS_MAX} UUIDs`;
    throw new AppError("invalid_argument", message, { field: "requestIds" });
  }
  if (await withRetry(db, () => receiptRelease(db, scope, requestIds))) return;
  throw new AppError(
    "outcome_unknown",
    "Cannot hold receipts while a server of an older release is running. Finish the upgrade.",
  );
}

/** The id for the job or run of a relay's request, if its outbox is in this database. */
export function entryIdOf(
  { db, namespace }: Pick<Scope, "namespace"> & { readonly db: Database },
  requestId: RequestId | undefined,
): Promise<string | undefined> | undefined {
  if (typeof requestId !== "string" || !isDeferred(requestId) || !isUuid(requestId))
    return undefined;
  return withRetry(db, () => outboxFreeId(db, namespace, requestId));
}

/** Refusals that a call can owe to itself, when a proxy has delivered it twice. */
const CONFLICTS: ReadonlySet<string> = new Set([
  "unique_conflict",
  "job_limit_reached",
  "run_limit_reached",
  "run_finished",
  "bulk_rejected",
] satisfies AppError["code"][]);

/** Runs a write that inserts the receipt of a request. @throws AppError invalid_argument, request_id_used, idempotency_conflict */
export async function withRequestId<Result>(
  db: Database,
  {
    namespaceId,
    requestId: given,
  }: { readonly namespaceId: number; readonly requestId: RequestId | undefined },
  write: () => Promise<Result>,
): Promise<Result> {
  if (given === undefined) return write();
  const requestId = checkedUuid(given);
  try {
    return await write();
  } catch (error) {
    // Two deliveries of an outbox entry can also collide on the id of its job or run.
    const isSuspect =
      error instanceof AppError
        ? CONFLICTS.has(error.code) || "quota" in error.details
        : isDeferred(requestId) && isDuplicateError(error);
    if (!isSuspect && !isReceiptConflict(error)) throw error;
    const mustRead = isSuspect || typeof given !== "string";
    if (mustRead && !(await hasReceipt(db, namespaceId, given))) throw error;
    throw new AppError(
      "request_id_used",
      `Request id ${requestId} has already been used. Recover its answer, or send a new id.`,
      { requestId },
      { cause: error },
    );
  }
}

/** @throws AppError idempotency_conflict if it is that of another request */
async function hasReceipt(db: Database, namespaceId: number, given: RequestId): Promise<boolean> {
  const found = await withRetry(db, () => receiptFind(db, namespaceId, uuidOf(given)));
  if (found === undefined) return false;
  if (typeof given === "string" || found.fingerprint === given.fingerprint) return true;
  throw new AppError(
    "idempotency_conflict",
    "The requestId was used for a different request, so this one has had no effect. That request was carried out: check whether it already does this work.",
    { field: "requestId" },
  );
}

function checkedUuid(given: RequestId): string {
  const requestId = uuidOf(given);
  if (isUuid(requestId)) return requestId;
  throw new AppError(
    "invalid_argument",
    `requestId must be a UUID, got ${JSON.stringify(requestId.slice(0, 100))}`,
    { field: "requestId" },
  );
}
