/** Threads for input checks that take long. A namespace uses one at a time, so that it delays only its own calls. */
import { once } from "node:events";
import { Worker } from "node:worker_threads";

import { resolverOptions } from "@baton/sdk/internal";

import { AppError } from "../../../base/errors.ts";
import type { SchemaInput, Verdict } from "./input-schema.ts";

const THREADS_MAX = 4;
/**
 * A call that has waited longer is refused: the line, and with it the memory that it holds, stays short. The short limit applies
 * only behind checks that timed out, because on a busy machine the start of a thread alone takes seconds.
 */
const WAIT_MS_MAX = { behindTimeouts: 5_000, otherwise: 60_000 };
const PROGRAM = new URL(
  `./input-check-thread${import.meta.url.slice(-".ts".length)}`,
  import.meta.url,
);

/** Started when needed. Idle ones keep no process alive. */
const idle: Worker[] = [];
/** Namespaces that have a call in a thread. */
const busy = new Set<number>();
/** By namespace: when a check last timed out. */
const timedOutAtMs = new Map<number, number>();
const waiting: { readonly namespaceId: number; readonly start: () => void }[] = [];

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
  // Sources import the sources of the SDK.
  const execArgv = import.meta.filename.endsWith(".ts") ? ["--conditions=source"] : [];
  const thread = idle.pop() ?? new Worker(PROGRAM, { env: resolverOptions(), execArgv });
  thread.ref();
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
  thread.postMessage(inputs);
  // The thread limits its time. When it fails, this rejects, and it is not used again.
  const answers: readonly (readonly Verdict[])[] = await once(thread, "message");
  thread.unref();
  idle.push(thread);
  return answers.flat();
}
