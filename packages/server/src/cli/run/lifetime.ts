/**
 * Stop requests for a long-running process: Ctrl-C, SIGTERM, a closed terminal, or the exit of its parent. The first request starts a
 * graceful shutdown, and the second ends the process at once.
 */
import { closeSync, openSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import { PLATFORM } from "@baton/sdk/internal";

import { TIMER_MS_MAX } from "../../base/limits.ts";
import { outliveReader } from "../output/output.ts";
import { onParentExit } from "./parent.ts";

/** The last is Ctrl-Break of Windows. */
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP", "SIGBREAK"] as const;
/**
 * One Ctrl-C can arrive several times: from the terminal, and forwarded by npm or a service manager. Signals within this time count as
 * one request.
 */
const SAME_REQUEST_MS = 500;

/** Why to stop, when the process that started this one is gone. */
export const PARENT_GONE = "the parent process exited";

export interface Lifetime {
  /** Aborted by the first request to stop; the reason is a sentence. */
  readonly stopping: AbortSignal;
  /** Resolves with the first request. */
  readonly stopRequested: Promise<string>;
  /** Removes the listeners, so that signals have Node's default effect again. */
  release(): void;
}

/**
 * Listens from now on.
 *
 * @param onHard called for each further request. It must end the process without waiting for running work
 * @param onReload called for SIGHUP, unless it says that the terminal was closed. Absent: SIGHUP is a request to stop
 */
export function openLifetime(onHard: () => void, onReload?: () => void): Lifetime {
  outliveReader();
  const controller = new AbortController();
  const requested = Promise.withResolvers<string>();
  let requestedAtMs = 0;
  const request = (reason: string) => {
    if (controller.signal.aborted) {
      if (performance.now() - requestedAtMs > SAME_REQUEST_MS) onHard();
      return;
    }
    requestedAtMs = performance.now();
    controller.abort(reason);
    requested.resolve(reason);
  };
  const hadTerminal = hasTerminal();
  const onSignal = (signal: NodeJS.Signals) => {
    const isClosed = !PLATFORM.hasSignals || (hadTerminal && !hasTerminal());
    if (signal === "SIGHUP" && onReload !== undefined && !isClosed) return onReload();
    request(signal === "SIGINT" ? "Ctrl-C" : signal);
  };
  for (const signal of SIGNALS) process.on(signal, onSignal);
  const stopWaiting = onParentExit(() => {
    // A signal often ends the parent too. Its exit must not count as a second request, which would cut the shutdown short.
    if (!controller.signal.aborted) request(PARENT_GONE);
  });
  return {
    stopping: controller.signal,
    stopRequested: requested.promise,
    release: () => {
      for (const signal of SIGNALS) process.off(signal, onSignal);
      stopWaiting();
    },
  };
}

/** Whether the process belongs to a terminal that is still there. */
function hasTerminal(): boolean {
  try {
    closeSync(openSync("/dev/tty", "r"));
    return true;
  } catch {
    return false;
  }
}

/** Waits for `work`, but no longer than this. @returns whether it ended in time */
export async function endsWithin(timeoutMs: number, work: Promise<unknown>): Promise<boolean> {
  const late = new AbortController();
  const timer = sleepLong(timeoutMs, late.signal).then(
    () => false,
    () => false,
  );
  try {
    return await Promise.race([work.then(() => true), timer]);
  } finally {
    late.abort();
  }
}

async function sleepLong(delayMs: number, signal: AbortSignal): Promise<void> {
  for (let leftMs = delayMs; leftMs >= 0; leftMs -= TIMER_MS_MAX) {
    await sleep(Math.min(leftMs, TIMER_MS_MAX), undefined, { signal });
  }
}
