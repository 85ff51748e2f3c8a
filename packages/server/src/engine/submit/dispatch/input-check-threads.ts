/**
 * A pool of threads for the input checks that take too long for the main thread. A namespace uses one thread at a time, so that its slow
 * schemas cannot occupy the whole pool and delay the submits of other namespaces.
 */
import { once } from "node:events";
import { Worker } from "node:worker_threads";

import { resolverOptions } from "@baton/sdk/internal";

import { AppError } from "../../../base/errors.ts";
import type { SchemaInput, Verdict } from "./input-schema.ts";

const THREADS_MAX = 4;
/**
 * A call that has waited longer for a thread is refused, unchecked, when it gets one. So a queue of slow calls empties quickly, instead of
 * keeping their inputs in memory while each uses its full time.
 *
 * The short limit applies only if a check of the same namespace timed out during the wait. Otherwise it would refuse innocent calls on a
 * busy machine, where starting a thread alone takes seconds.
 */
const WAIT_MS_MAX = { behindTimeouts: 5_000, otherwise: 60_000 };
const PROGRAM = new URL(
  `./input-check-thread${import.meta.url.slice(-".ts".length)}`,
  import.meta.url,
);

/** Threads without a call. The first starts with the server, and the others when needed. They do not keep the process alive while idle. */
const idle: Worker[] = [];
/** Namespaces that have a call in a thread. */
const busy = new Set<number>();
/** By namespace: when a check last timed out. */
const timedOutAtMs = new Map<number, number>();
const waiting: { readonly namespaceId: number; readonly start: () => void }[] = [];

/**
 * Starts the first thread, and waits until it has checked an input. On a busy machine, even a small schema does not compile within its slice
 * of the main thread, and a thread takes seconds to start. The first submit would wait for that, and its caller could time out.
 */
export async function startInputCheckThread(): Promise<void> {
  if (idle.length === 0) await ask([{ schema: '{"type":"null"}', input: "null" }]);
}

/** @throws AppError resource_exhausted */
export async function checkInThread(
  namespaceId: number,
  inputs: readonly SchemaInput[],
): Promise<readonly Verdict[]> {
  const arrivedMs = performance.now();
  await new Promise<void>((start) => {
    waiting.push({ namespaceId, start });
    startNext();
  });
  try {
    const isBehindTimeouts = (timedOutAtMs.get(namespaceId) ?? -Infinity) >= arrivedMs;
    const waitMsMax = isBehindTimeouts ? WAIT_MS_MAX.behindTimeouts : WAIT_MS_MAX.otherwise;
    if (performance.now() - arrivedMs > waitMsMax) {
      const message = "Too many slow input checks are waiting. Try again later.";
      throw new AppError("resource_exhausted", message);
    }
    const verdicts = await ask(inputs);
    if (verdicts.some(({ kind }) => kind === "slow" || kind === "call_slow")) {
      timedOutAtMs.set(namespaceId, performance.now());
    }
    return verdicts;
  } finally {
    busy.delete(namespaceId);
    startNext();
  }
}

function startNext(): void {
  const next = waiting.find(({ namespaceId }) => !busy.has(namespaceId));
  if (next === undefined || busy.size === THREADS_MAX) return;
  waiting.splice(waiting.indexOf(next), 1);
  busy.add(next.namespaceId);
  next.start();
}

async function ask(inputs: readonly SchemaInput[]): Promise<readonly Verdict[]> {
  const thread = idle.pop() ?? new Worker(PROGRAM, { env: resolverOptions(), execArgv: [] });
  thread.ref();
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
  thread.postMessage(inputs);
  // No timeout is needed here, because the thread limits its own time. If the thread fails, this rejects, and the thread does not return to
  // the pool.
  const answers: readonly (readonly Verdict[])[] = await once(thread, "message");
  thread.unref();
  idle.push(thread);
  return answers.flat();
}
