/** Calls that create jobs or runs, repeated after a lost answer without creating them twice. See docs/grpc.md#lost-responses. */
import { randomUUID } from "node:crypto";

import { BatonError } from "../base/errors.ts";
import { CALL_TIMEOUT_MS_DEFAULT, RECOVERY_MS_MAX } from "../base/limits.ts";
import { pause } from "../base/timeout.ts";
import type { RecoverRequest } from "../gen/baton/v1/job.ts";
import type { OutageWait } from "../transport/outage-wait.ts";
import {
  callUnary,
  repeatDelayMs,
  type CallLimits,
  type CallTarget,
  type UnaryMethod,
} from "../transport/unary.ts";

export interface Submission<Request, Response, Receipt> {
  readonly method: UnaryMethod<Request, Response>;
  readonly request: Request;
  /** The jobs or runs of the request. When each has an idempotency key, only a group needs a request id. */
  readonly items: readonly { readonly idempotencyKey: string }[];
  readonly recover: UnaryMethod<RecoverRequest, Receipt>;
  /** Undefined when the receipt is empty: the call was not committed, and never will be. */
  readonly responseOf: (receipt: Receipt) => Response | undefined;
  /**
   * Set for a group of calls: the response that makes the client send each call on its own. If a limit refuses the group, this response is
   * used only after an empty receipt has shown that the group can no longer commit.
   */
  readonly declined?: Response | undefined;
}

/** @throws BatonError as {@link callUnary}; with `details.mayHaveHappened` when the answer cannot be recovered in time */
export async function submitOnce<Request, Response, Receipt>(
  target: CallTarget,
  { method, request, items, recover, responseOf, declined }: Submission<Request, Response, Receipt>,
  limits: CallLimits,
): Promise<Response> {
  if (declined === undefined && items.every(({ idempotencyKey }) => idempotencyKey !== "")) {
    return callUnary(target, method, request, { ...limits, repeat: "idempotent" });
  }
  let deadlineMs = performance.now() + limits.timeoutMs;
  const waitsOut = limits.beginOutageWait?.();
  const beginOutageWait = (): OutageWait | undefined => waitsOut;
  const { connectTimeoutMs, signal, waitsForRateLimit = false } = limits;
  const leftMs = (): number => deadlineMs - performance.now();
  for (let failures = 1; ; failures += 1) {
    // The wall clock, which also counts the time for which the machine is suspended.
    const sentAtMs = Date.now();
    const requestId = newRequestId(sentAtMs);
    try {
      return await callUnary(target, method, request, {
        timeoutMs: leftMs(),
        connectTimeoutMs,
        signal,
        waitsForRateLimit,
        beginOutageWait,
        repeat: "once",
        requestId,
      });
    } catch (error) {
      if (!(error instanceof BatonError)) throw error;
      const isInDoubt = error.details["mayHaveHappened"] === true;
      // A limit may have refused only the second copy of a call that a proxy has delivered twice.
      if (!isInDoubt && (declined === undefined || error.code !== "resource_exhausted"))
        throw error;
      const options = {
        ...limits,
        timeoutMs: leftMs(),
        beginOutageWait,
        repeat: "safe",
        waitsForRateLimit: isInDoubt,
      } as const;
      const receipt = await callUnary(target, recover, { requestId }, options).catch(() => {
        throw error;
      });
      const response = responseOf(receipt) ?? (isInDoubt ? undefined : declined);
      if (response !== undefined) return response;
      const delayMs = repeatDelayMs(failures, Math.random());
      const mayHaveExpired = Math.abs(Date.now() - sentAtMs) > RECOVERY_MS_MAX;
      if (mayHaveExpired) throw error;
      if (delayMs >= leftMs()) {
        if (waitsOut?.(error) !== true) throw error;
        deadlineMs = performance.now() + CALL_TIMEOUT_MS_DEFAULT;
      }
      await pause(delayMs, signal);
    }
  }
}

/** A UUIDv7 (RFC 9562 §5.7): ids in time order keep the server's index inserts on a few pages. Deno lacks `randomUUIDv7`. */
function newRequestId(nowMs: number): string {
  const time = nowMs.toString(16).padStart(12, "0");
  return `${time.slice(0, 8)}-${time.slice(8)}-7${randomUUID().slice(15)}`;
}
