/** How long a direct call waits for earlier entries, and how it fails. */
import { attempt, type Intent } from "../../app/domain/order-intent.ts";
import { AppError } from "../../base/errors.ts";
import { PROCESS_BUDGET, TEXT_FACTOR } from "../../base/memory/memory-budget.ts";
import type { Scope } from "../../base/scope.ts";
import type { Barrier, Blocker } from "./barrier.ts";

/** Most of the SDKs' default deadline, because a repeated call goes to the end of the line. */
const BACKLOG_WAIT_MS = 25_000;
/** Enough for the first retries of the entry. */
const REFUSAL_WAIT_MS = 5_000;
/** Charged to the memory budget for each waiting call. It is more than a small call takes, so that the budget also bounds their number. */
const CALL_BYTES = 80 * 1024;
const VALUE_BYTES = 16;
/** Payloads are text, so the arguments of operations are no deeper. */
const DEPTH_MAX = 6;

/** @param given the call's arguments @throws AppError order_required, outbox_pending, unavailable */
export async function holdCall(
  barrier: Pick<Barrier, "pass">,
  scope: Scope,
  intents: readonly Intent[],
  given: readonly unknown[],
): Promise<void> {
  const startMs = performance.now();
  const isAddressee = ({ id }: Blocker): boolean =>
    intents.some((intent) => intent.kind === "message" && intent.to === id);
  using claim = PROCESS_BUDGET.claim(`outbox ${scope.namespaceId}`, "unavailable");
  let hasRoom: boolean | undefined;
  const blocker = await barrier.pass(scope, intents, (one) => {
    if (one.refused && (one.refused.isQuarantined || isAddressee(one))) return false;
    hasRoom ??= attempt(() => {
      claim.resize(CALL_BYTES + bytesOf(given, DEPTH_MAX));
      return true;
    });
    const waitMs = one.refused ? REFUSAL_WAIT_MS : BACKLOG_WAIT_MS;
    return hasRoom === true && performance.now() - startMs < waitMs;
  });
  if (blocker === undefined) return;
  const { id, refused } = blocker;
  if (refused === undefined) {
    const message = `The call would overtake outbox entry ${id}, which has not been taken yet. Try again, or see \`baton outbox list\`.`;
    throw new AppError("unavailable", message, { entryId: id, isOrdered: true });
  }
  const reason =
    `Outbox entry ${refused.id} was refused with ${refused.code}, and ${refused.isQuarantined ? "is quarantined" : "will be retried"}. The call must follow it, and has had no effect. ` +
    `Remove the cause${refused.isQuarantined ? " and retry the entry" : ""}, or give the entry up with \`baton outbox discard ${refused.id}\`.`;
  throw isAddressee(blocker)
    ? new AppError("outbox_pending", reason, { isExpected: true })
    : new AppError("order_required", reason, { entryId: refused.id, isOrdered: true });
}

function bytesOf(value: unknown, depth: number): number {
  if (typeof value === "string") return VALUE_BYTES + TEXT_FACTOR * value.length;
  if (ArrayBuffer.isView(value)) return value.byteLength;
  if (typeof value !== "object" || value === null || depth === 0) return VALUE_BYTES;
  return Object.values(value).reduce<number>(
    (sum, one) => sum + bytesOf(one, depth - 1),
    VALUE_BYTES,
  );
}
