import { setTimeout as sleep } from "node:timers/promises";

/** The longest wait that `restTimes` can cause. */
const REST_MS_MAX = 60_000;

export interface LoopOptions {
  readonly signal: AbortSignal;
  /** A function is called after each pass. */
  readonly intervalMs: number | (() => number);
  /** Before the first pass. @default 0 */
  readonly delayMs?: number;
  /**
   * Backs off when passes are slow: the wait is at least this multiple of the shorter of the last two passes, up to a minute.
   * So a single slow pass, such as one that waited for a lock, does not delay the next. @default 0
   */
  readonly restTimes?: number | undefined;
  /** Replaces the sleep between passes, for a loop that is woken. It must end within the interval, and with the signal. */
  readonly rest?: (() => Promise<void>) | undefined;
  /** A pass that fails is reported, and the next one comes after the interval. */
  readonly onError: (error: unknown) => void;
}

export function intervalMsOf({ intervalMs }: Pick<LoopOptions, "intervalMs">): number {
  return typeof intervalMs === "number" ? intervalMs : intervalMs();
}

/** Runs passes until `signal` aborts. A slow pass delays the next one, never overlaps it. */
export async function runEvery(options: LoopOptions, once: () => Promise<unknown>): Promise<void> {
  const { signal, delayMs = 0, restTimes = 0, onError } = options;
  if (delayMs > 0) await sleep(delayMs, undefined, { signal }).catch(() => undefined);
  let lastTookMs = 0;
  while (!signal.aborted) {
    const startMs = performance.now();
    let tookMs = 0;
    try {
      await once();
      tookMs = performance.now() - startMs;
    } catch (error) {
      onError(error);
    }
    const restMs = Math.min(REST_MS_MAX, Math.min(tookMs, lastTookMs) * restTimes);
    lastTookMs = tookMs;
    if (options.rest) await options.rest();
    else
      await sleep(Math.max(intervalMsOf(options), restMs), undefined, { signal }).catch(
        () => undefined,
      );
  }
}
