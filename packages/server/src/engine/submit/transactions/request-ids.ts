/**
 * Lets a client recover the lost response of a call that had a request id, and refuses a second call with the same id. The protocol of
 * receipts and tombstones is in jobs/store/receipt.ts.
 *
 * It serves submits, and also starts of runs, signals, messages and emits of app events. Outbox relays send their entries with request ids
 * too.
 */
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
 * @throws AppError invalid_argument, idempotency_conflict, unavailable
 */
export async function settleRequest(
  db: Database,
  namespaceId: number,
  given: RequestId,
): Promise<readonly Required<ReceiptItem>[]> {
  const requestId = checkedUuid(given);
  // An id with a fingerprint comes from a REST caller, which sends the same id again after a refusal. A tombstone would then keep that
  // request from being accepted, even after the cause of the refusal is gone.
  if (typeof given !== "string" && !(await hasReceipt(db, namespaceId, given))) return [];
  return withRetry(db, () => receiptSettle(db, namespaceId, requestId));
}

/** Lets the deferred receipts of outbox entries expire. @throws AppError invalid_argument, unavailable */
export async function releaseRequests(
  db: Database,
  scope: Scope,
  requestIds: readonly string[],
): Promise<void> {
  if (requestIds.length > BULK_JOBS_MAX || !requestIds.every(isUuid)) {
    const message = `requestIds must be at most ${BULK_JOBS_MAX} UUIDs`;
    throw new AppError("invalid_argument", message, { field: "requestIds" });
  }
  await withRetry(db, () => receiptRelease(db, scope, requestIds));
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

/** If a proxy delivers one call twice, the second delivery can be refused with these codes because of what the first has created. */
const CONFLICTS: ReadonlySet<string> = new Set([
  "unique_conflict",
  "job_limit_reached",
  "run_limit_reached",
  "run_finished",
  "bulk_rejected",
] satisfies AppError["code"][]);

/**
 * Runs a write that inserts the receipt of a request. If the request was already committed, a conflict or a quota that its own jobs have
 * caused becomes `request_id_used`. Otherwise a client would take a call for refused although its jobs exist. Other errors, such as a refusal
 * by a changed schema, pass unchanged, and the caller must look for the receipt itself, as api/rest/jobs/receipts.ts does.
 *
 * @throws AppError invalid_argument, request_id_used, idempotency_conflict
 */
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
    // Whether an earlier delivery of this call could have caused the error: by a key, a limit or a quota. Two deliveries of an outbox entry
    // (`isDeferred`) can also collide on the id of its job or run.
    const mayBeOwnConflict =
      error instanceof AppError
        ? CONFLICTS.has(error.code) || "quota" in error.details
        : isDeferred(requestId) && isDuplicateError(error);
    if (!mayBeOwnConflict && !isReceiptConflict(error)) throw error;
    // After a conflict on a key, limit or quota, only a receipt shows that the call has collided with itself. Without one, the refusal is
    // real. A conflict on the receipt already proves that the id is used. It is then read only for an id with a fingerprint (a hash of the
    // request), so that a different request under that id gets `idempotency_conflict`.
    const mustRead = mayBeOwnConflict || typeof given !== "string";
    if (mustRead && !(await hasReceipt(db, namespaceId, given))) throw error;
    throw new AppError(
      "request_id_used",
      `Request id ${requestId} has already been used. Recover its answer, or send a new id.`,
      { requestId },
      { cause: error },
    );
  }
}

/** @throws AppError idempotency_conflict if the receipt belongs to a different request with the same id */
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
