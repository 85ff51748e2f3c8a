/** Time limits from `setTimeout` and `AbortController` alone, which every runtime has. */
import { BatonError } from "../base/errors.ts";
import { TIMER_MS_MAX } from "../base/limits.ts";
import { shown } from "../base/shown.ts";
import type { ResultOptions } from "../jobs/job-handle.ts";
import { readOptions } from "../time/time-options.ts";

/** Aborts its signal with the caller's, after a wait that takes too long, and when it is closed. */
export class Watchdog {
  readonly #controller = new AbortController();
  readonly #outer: AbortSignal | undefined;
  readonly signal: AbortSignal = this.#controller.signal;

  constructor(outer: AbortSignal | undefined) {
    this.#outer = outer;
    if (outer?.aborted === true) this.close();
    else outer?.addEventListener("abort", this.close);
  }

  readonly close = (): void => {
    this.#outer?.removeEventListener("abort", this.close);
    this.#controller.abort(this.#outer?.reason);
  };

  /** Ends in time even if the work ignores the signal. @param late makes the error of a timeout */
  async within<Result>(
    msMax: number,
    work: () => Promise<Result>,
    late = () => new BatonError("deadline_exceeded", `the server sent nothing for ${msMax} ms`),
  ): Promise<Result> {
    const { signal } = this;
    signal.throwIfAborted();
    const timer =
      msMax > TIMER_MS_MAX ? undefined : setTimeout(() => this.#controller.abort(late()), msMax);
    let stop = (): void => undefined;
    try {
      return await new Promise<Result>((resolve, reject) => {
        // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- The reason is the caller's own.
        stop = () => reject(signal.reason);
        signal.addEventListener("abort", stop);
        work().then(resolve, reject);
      });
    } finally {
      clearTimeout(timer);
      signal.removeEventListener("abort", stop);
    }
  }
}

/** Sleeps; ends early and quietly when the signal aborts. */
export async function pause(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
  const watchdog = new Watchdog(signal);
  await watchdog.within(delayMs, () => new Promise(() => undefined)).catch(watchdog.close);
}

/**
 * Waits within a caller's timeout and signal.
 *
 * @param missing what has not happened at a timeout, such as `job 7 has not ended`
 * @throws BatonError invalid_argument, deadline_exceeded; the reason of the signal
 */
export async function waitWithin<Result>(
  options: ResultOptions,
  { missing, ...details }: { readonly missing: string; readonly [name: string]: unknown },
  wait: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const { signal, timeoutMs = Infinity } = readOptions(options, ["signal", "timeoutMs"]);
  checkTimeout(timeoutMs);
  const watchdog = new Watchdog(signal);
  const message = `${missing} within ${timeoutMs} ms; it continues`;
  const late = () => new BatonError("deadline_exceeded", message, { ...details, timeoutMs });
  return watchdog.within(timeoutMs, () => wait(watchdog.signal), late).finally(watchdog.close);
}

/** @throws BatonError invalid_argument */
export function checkTimeout(timeoutMs: unknown): void {
  if (typeof timeoutMs === "number" && timeoutMs >= 0) return;
  const message = `timeoutMs must be a number of at least 0, got ${shown(timeoutMs)}`;
  throw new BatonError("invalid_argument", message, { option: "timeoutMs" });
}
