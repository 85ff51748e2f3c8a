/** Timeouts of any length: plain timers fire at once beyond 24.8 days. Browsers load this file too. */
import { BatonError } from "./errors.ts";
import { TIMER_MS_MAX } from "./limits.ts";
import { shown } from "./shown.ts";

/**
 * Calls back once after a delay.
 *
 * @param keepsProcess false: the process may exit meanwhile
 * @returns cancels the timer
 */
export function startTimer(delayMs: number, callback: () => void, keepsProcess = true): () => void {
  let timer: NodeJS.Timeout;
  const arm = (leftMs: number): void => {
    timer =
      leftMs > TIMER_MS_MAX
        ? setTimeout(() => arm(leftMs - TIMER_MS_MAX), TIMER_MS_MAX)
        : setTimeout(callback, leftMs);
    if (!keepsProcess) timer.unref();
  };
  arm(delayMs);
  return () => clearTimeout(timer);
}

/** Sleeps; ends early and quietly when the signal aborts. */
export async function pause(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
  if (signal?.aborted === true) return;
  await new Promise<void>((resolve) => {
    const end = (): void => {
      cancel();
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const cancel = startTimer(delayMs, end);
    signal?.addEventListener("abort", end);
  });
}

/** Validates a caller's `timeoutMs`. Accepts numeric strings, such as environment variables. @throws BatonError invalid_argument */
export function checkedTimeoutMs(given: unknown): number {
  const timeoutMs = typeof given === "string" && given.trim() !== "" ? Number(given) : given;
  if (typeof timeoutMs === "number" && timeoutMs >= 0) return timeoutMs;
  const message = `timeoutMs must be a number of at least 0, got ${shown(given)}`;
  throw new BatonError("invalid_argument", message, { option: "timeoutMs" });
}

let waitCount = 0;

/** Whether any client in this process waits for a job, a run or a reply. An embedded worker must then not stay paused. */
export function isResultAwaited(): boolean {
  return waitCount > 0;
}

/**
 * Waits for a job, a run or a reply, within a caller's timeout and signal.
 *
 * @param wait resolves to undefined when the signal that it gets aborts
 * @returns undefined after the timeout
 * @throws BatonError invalid_argument; the reason of the caller's signal
 */
export async function withTimeout<Result>(
  options: { readonly signal?: AbortSignal | undefined; readonly timeoutMs?: number | undefined },
  wait: (signal: AbortSignal) => Promise<Result | undefined>,
): Promise<Result | undefined> {
  const { signal, timeoutMs } = options;
  const delayMs = timeoutMs === undefined ? undefined : checkedTimeoutMs(timeoutMs);
  signal?.throwIfAborted();
  const late = new AbortController();
  const cancel = delayMs === undefined ? undefined : startTimer(delayMs, () => late.abort());
  waitCount += 1;
  try {
    const result = await wait(signal ? AbortSignal.any([signal, late.signal]) : late.signal);
    if (result === undefined) signal?.throwIfAborted();
    return result;
  } finally {
    waitCount -= 1;
    cancel?.();
  }
}
