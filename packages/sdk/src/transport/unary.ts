/** One request, one answer, with a deadline, and with repetition where repeating is safe. */
import type { CallOptions, ClientUnaryCall, Metadata, ServiceError } from "@grpc/grpc-js";

import { backoffMs } from "../base/backoff.ts";
import { BatonError } from "../base/errors.ts";
import {
  CALL_TIMEOUT_MS_DEFAULT,
  CONNECT_TIMEOUT_MS_DEFAULT,
  TIMER_MS_MAX,
} from "../base/limits.ts";
import { pause } from "../base/timeout.ts";
import type { ClientValues } from "../values/client-values.ts";
import { isMarked } from "../values/message-payloads.ts";
import type { Connection } from "./connection.ts";
import type { OpenCalls } from "./open-calls.ts";
import type { OutageWait } from "./outage-wait.ts";
import {
  isLastingFault,
  isLate,
  isServerUnavailable,
  isServiceError,
  isTransient,
  toBatonError,
  wasNeverSent,
} from "./rpc-error.ts";
import type { ServerSwitch } from "./several-servers.ts";

export const REQUEST_ID = "baton-request-id";

/** The connection on which a call is made. */
export interface CallTarget {
  readonly connection: Connection;
  readonly calls: OpenCalls;
  readonly serverSwitch: ServerSwitch;
  /** Opens the payloads of responses. */
  readonly values?: ClientValues;
}

/** A method of a generated client. */
export type UnaryMethod<Request, Response> = (
  request: Request,
  metadata: Metadata,
  options: Partial<CallOptions>,
  callback: (error: ServiceError | null, response: Response) => void,
) => Pick<ClientUnaryCall, "cancel" | "getPeer">;

export interface CallLimits {
  /** From the first try to the last answer. */
  readonly timeoutMs: number;
  /** How long to retry while no server can be reached. */
  readonly connectTimeoutMs: number;
  /** Cancels the call, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Whether a call that the server's API rate limit refuses is retried until `timeoutMs`. */
  readonly waitsForRateLimit?: boolean;
  /** Called when the call begins. If it returns an `OutageWait`, the call can wait through an outage beyond both timeouts. */
  readonly beginOutageWait?: (() => OutageWait | undefined) | undefined;
}

export interface UnaryOptions extends CallLimits {
  /**
   * When the call may be retried.
   * - safe: a repeat has no further effect, so the call is also retried after a lost response.
   * - idempotent: as safe, but the call creates something, so its error says when it may have been executed.
   * - once: retried only if the call surely did not leave this process.
   */
  readonly repeat: "safe" | "idempotent" | "once";
  /** Sent as the header `baton-request-id`. */
  readonly requestId?: string | undefined;
}

/**
 * Calls until an answer, an error that repeating cannot mend, or the deadline.
 *
 * @throws BatonError with the server's code, or connection_failed, deadline_exceeded
 */
export async function callUnary<Request, Response>(
  target: CallTarget,
  method: UnaryMethod<Request, Response>,
  request: Request,
  options: UnaryOptions,
): Promise<Response> {
  const { requestId, signal } = options;
  const waitsOut = options.beginOutageWait?.();
  let reachedAt = performance.now();
  let deadlineMs = reachedAt + options.timeoutMs;
  let refusal: BatonError | undefined;
  let isUncertain = false;
  for (let failures = 1; ; failures += 1) {
    const timeoutMs = deadlineMs - performance.now();
    try {
      options.signal?.throwIfAborted();
      target.calls.checkOpen();
      const response = await callOnce(target, method, request, { timeoutMs, requestId, signal });
      if (isMarked(response)) await target.values?.open(response, options);
      return response;
    } catch (error) {
      options.signal?.throwIfAborted();
      const told = toBatonError(error, target.connection.address);
      const nowMs = performance.now();
      if (isServiceError(error) && !wasNeverSent(error)) {
        reachedAt = nowMs;
        isUncertain ||= options.repeat !== "safe" && UNCERTAIN_CODES.has(told.code);
      }
      const delayMs = repeatDelayMs(failures, Math.random());
      const mayRepeat = wasNeverSent(error)
        ? nowMs + delayMs - reachedAt < options.connectTimeoutMs
        : (options.repeat !== "once" && isTransient(error)) ||
          (options.waitsForRateLimit === true && isRateLimited(told));
      const closed = target.calls.closedError();
      const isHopeless = closed !== undefined || isLastingFault(error);
      if (isHopeless || !mayRepeat || nowMs + delayMs >= deadlineMs) {
        // If the last retry has timed out, the server's earlier refusal is the more useful error.
        const last = closed ?? (isLate(error) ? (refusal ?? told) : told);
        if (isHopeless || !isRepeatableOutage(error, told, options) || waitsOut?.(last) !== true)
          throw isUncertain ? withDoubt(last) : last;
        reachedAt = nowMs;
        deadlineMs = nowMs + Math.max(options.timeoutMs, CALL_TIMEOUT_MS_DEFAULT);
      }
      refusal = isServerUnavailable(error) ? told : undefined;
      await pause(delayMs, options.signal);
    }
  }
}

function callOnce<Request, Response>(
  target: CallTarget,
  method: UnaryMethod<Request, Response>,
  request: Request,
  { timeoutMs, requestId, signal }: Pick<UnaryOptions, "timeoutMs" | "requestId" | "signal">,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    const deadline = Date.now() + Math.min(Math.max(1, Math.ceil(timeoutMs)), TIMER_MS_MAX);
    const metadata = target.connection.metadata();
    if (requestId !== undefined) metadata.set(REQUEST_ID, requestId);
    const call = withoutStackTraces(() =>
      method(request, metadata, { deadline }, (error, response) => {
        untrack();
        if (isServerUnavailable(error)) target.serverSwitch.leave(call.getPeer());
        if (error === null) resolve(response);
        else reject(error);
      }),
    );
    const untrack = target.calls.track(call, signal);
  });
}

/**
 * grpc-js captures a stack trace for every call in case it fails, which is a tenth of a client's CPU time for small calls.
 * Callers get a BatonError, which has its own.
 */
function withoutStackTraces<Result>(work: () => Result): Result {
  const { stackTraceLimit } = Error;
  // An assignment would throw under `--frozen-intrinsics`.
  Reflect.set(Error, "stackTraceLimit", 0);
  try {
    return work();
  } finally {
    Reflect.set(Error, "stackTraceLimit", stackTraceLimit);
  }
}

/** Full jitter between 0 and 100 ms, doubling to 1 s. */
export function repeatDelayMs(failures: number, random: number): number {
  return backoffMs(failures - 1, 100, 1_000) * random;
}

/** Whether Baton is down, slow or overloaded, and sending the call again cannot execute it twice. */
function isRepeatableOutage(error: unknown, told: BatonError, { repeat }: UnaryOptions): boolean {
  if (wasNeverSent(error) || told.details["isOverloaded"] === true) return true;
  return repeat !== "once" && (isTransient(error) || isLate(error));
}

function isRateLimited({ code, details }: BatonError): boolean {
  return code === "resource_exhausted" && "perSecond" in details;
}

function withDoubt(told: BatonError): BatonError {
  return new BatonError(
    told.code,
    `${told.message.replace(/\.$/, "")}; the server may have executed the call`,
    { ...told.details, mayHaveHappened: true },
    { cause: told.cause },
  );
}

/** After an error with one of these codes, the client cannot know whether the server has executed the call. */
export const UNCERTAIN_CODES: ReadonlySet<string> = new Set([
  "connection_failed",
  "deadline_exceeded",
  "unavailable",
  // A proxy has delivered the call twice.
  "request_id_used",
]);

/** For a call that is safe to repeat, with the default time limits. */
export const REPEATED: UnaryOptions = {
  timeoutMs: CALL_TIMEOUT_MS_DEFAULT,
  connectTimeoutMs: CONNECT_TIMEOUT_MS_DEFAULT,
  repeat: "safe",
};
