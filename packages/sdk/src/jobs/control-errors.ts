/**
 * The errors that a handler throws to control its job, and the reasons with which `ctx.signal` is aborted. Any other error is retried
 * according to the retry policy.
 */
import { brand } from "../base/brand.ts";
import { DELAY_MS_MAX } from "../base/limits.ts";
import { millisecondsOf, type Duration } from "../time/duration.ts";
import { fromTemporal } from "../time/temporal.ts";

/** Marks control errors, so that another copy of this package recognises them too. */
const CONTROL: unique symbol = Symbol.for("@baton/sdk control error");

export interface FatalOptions extends ErrorOptions {
  /** Kept as the error's code, at most 128 characters. @default "Fatal" */
  readonly code?: string;
}

/** The job cannot succeed: it is dead at once, without further attempts. */
export class Fatal extends Error {
  static {
    brand(this, "Fatal");
  }

  readonly code: string;

  constructor(message: string, options: FatalOptions = {}) {
    super(message, options);
    this.name = "Fatal";
    this.code = options.code ?? "Fatal";
  }

  get [CONTROL](): Control {
    return { kind: "fatal", code: this.code };
  }
}

/** The attempt failed; the next one comes after `delayMs` instead of what the retry policy says. */
export class RetryAfter extends Error {
  static {
    brand(this, "RetryAfter");
  }

  readonly delayMs: number;

  /** @param delayMs 0 to ten years. @throws RangeError otherwise */
  constructor(
    delayMs: number | Duration,
    message = `retry after ${Math.ceil(msOf(delayMs))} ms`,
    options?: ErrorOptions,
  ) {
    super(message, options);
    this.name = "RetryAfter";
    this.delayMs = checkedDelay("RetryAfter", delayMs);
  }

  get [CONTROL](): Control {
    return { kind: "retry_after", delayMs: this.delayMs };
  }
}

/** Postpones the job: it runs again after `delayMs`, and the attempt does not count as a failure. */
export class Snooze extends Error {
  static {
    brand(this, "Snooze");
  }

  readonly delayMs: number;

  /** @param delayMs 0 to ten years. @throws RangeError otherwise */
  constructor(delayMs: number | Duration, message = `snoozed for ${msOf(delayMs)} ms`) {
    super(message);
    this.name = "Snooze";
    this.delayMs = checkedDelay("Snooze", delayMs);
  }

  get [CONTROL](): Control {
    return { kind: "snooze", delayMs: this.delayMs };
  }
}

/**
 * An API said "429, try again later": the job comes back after `delayMs`, and so does every other job that shares its key in the
 * limit that the error names, or else in its most specific limit. The attempt does not count as a failure.
 *
 * @see docs/limits.md#rates for jobs with several limits
 */
export class RateLimited extends Error {
  static {
    brand(this, "RateLimited");
  }

  readonly delayMs: number;

  /** The name of the limit whose key is stopped. */
  readonly limit: string | undefined;

  /** @param delayMs 0 to ten years. @param options or only the message. @throws RangeError otherwise */
  constructor(
    delayMs: number | Duration,
    options:
      | string
      | { readonly limit?: string | undefined; readonly message?: string | undefined } = {},
  ) {
    const { limit, message } = typeof options === "string" ? { message: options } : options;
    super(message ?? `rate limited for ${msOf(delayMs)} ms`);
    this.name = "RateLimited";
    this.limit = limit;
    this.delayMs = checkedDelay("RateLimited", delayMs);
  }

  get [CONTROL](): Control {
    return {
      kind: "snooze",
      delayMs: this.delayMs,
      closesLimits: true,
      ...(typeof this.limit === "string" && { limit: this.limit }),
    };
  }
}

/**
 * Ends the job as cancelled. It is also the reason of `ctx.signal` when the job is cancelled, so `ctx.signal.throwIfAborted()` confirms the
 * cancellation.
 */
export class Cancelled extends Error {
  static {
    brand(this, "Cancelled");
  }

  constructor(message = "cancelled", options?: ErrorOptions) {
    super(message, options);
    this.name = "Cancelled";
  }

  get [CONTROL](): Control {
    return { kind: "cancelled" };
  }
}

/** Which time limit expired: the attempt's timeout, the heartbeat timeout, or the deadline of the whole job. */
export type TimeoutReason = "timed_out" | "heartbeat_timed_out" | "deadline_exceeded";

/** What `ctx.signal` is aborted with when a time limit ran out. */
export class TimedOut extends Error {
  static {
    brand(this, "TimedOut");
  }

  readonly reason: TimeoutReason;

  constructor(reason: TimeoutReason, message: string) {
    super(message);
    this.name = "TimedOut";
    this.reason = reason;
  }
}

/**
 * What `ctx.signal` is aborted with when this worker has lost the job: the worker was disconnected for longer than its lease, or the server
 * gave the job to another worker. Stop at once, because the server ignores this attempt from here on.
 */
export class LeaseLost extends Error {
  static {
    brand(this, "LeaseLost");
  }

  constructor(message: string) {
    super(message);
    this.name = "LeaseLost";
  }
}

/** What `ctx.signal` is aborted with by `worker.stop()`. The job will be run again. */
export class WorkerStopped extends Error {
  static {
    brand(this, "WorkerStopped");
  }

  constructor() {
    super("the worker was stopped");
    this.name = "WorkerStopped";
  }
}

/** What a control error asks for. */
export type Control =
  | { readonly kind: "fatal"; readonly code: string }
  | { readonly kind: "retry_after"; readonly delayMs: number }
  | {
      readonly kind: "snooze";
      readonly delayMs: number;
      readonly closesLimits?: true;
      readonly limit?: string;
    }
  | { readonly kind: "cancelled" };

/** What a thrown value asks for; undefined for anything but Fatal, RetryAfter, Snooze, RateLimited, Cancelled. */
export function controlOf(thrown: unknown): Control | undefined {
  return isControlError(thrown) ? thrown[CONTROL] : undefined;
}

function isControlError(thrown: unknown): thrown is { readonly [CONTROL]: Control } {
  return thrown instanceof Error && CONTROL in thrown;
}

function msOf(delay: number | Duration): number {
  return millisecondsOf(delay) ?? Number.NaN;
}

function checkedDelay(name: string, delay: number | Duration): number {
  const delayMs = msOf(delay);
  if (!Number.isFinite(delayMs) || delayMs < 0 || delayMs > DELAY_MS_MAX) {
    throw new RangeError(
      `${name} needs a delay of 0 to ${DELAY_MS_MAX} milliseconds, got ${fromTemporal(delay)}`,
    );
  }
  return Math.ceil(delayMs);
}
