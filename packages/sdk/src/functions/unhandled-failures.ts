/**
 * Finds failures of steps that end in a promise which nothing awaits, as with `items.forEach(async …)`. Only Node knows those, as
 * unhandled rejections. They must fail their function, not the process; and the function may still await them later.
 */
import { AsyncLocalStorage } from "node:async_hooks";

/** The step errors that were delivered, each with the unhandled rejections of its function. */
const owners = new WeakMap<object, Map<Promise<unknown>, unknown>>();
const noted = new WeakMap<Promise<unknown>, Map<Promise<unknown>, unknown>>();
const inFork = new AsyncLocalStorage<true>();
const CAUSES_MAX = 2_000;
let watchCount = 0;
let isListening = false;

/** An error, its causes, and the members of an `AggregateError`. */
export function causesOf(thrown: unknown): readonly Error[] {
  const errors = new Set(thrown instanceof Error ? [thrown] : []);
  // The loop also visits what it adds.
  for (const error of errors) {
    const members: unknown[] = error instanceof AggregateError ? error.errors : [];
    for (const cause of [error.cause, members].flat())
      if (cause instanceof Error && errors.size < CAUSES_MAX) errors.add(cause);
  }
  return [...errors];
}

/** Keeps code that gets made-up results from ending the process. Node reports a rejection in the async context of its promise. */
export async function ignoringRejections(
  start: () => void,
  drive: () => Promise<void>,
): Promise<void> {
  const stopListening = listen();
  inFork.run(true, start);
  await drive().finally(stopListening);
}

/** Call it before a step rejects. Node reports before the next turn of the event loop, so the listener stays only that long. */
export function watchRejections(error: Error, unhandled: Map<Promise<unknown>, unknown>): void {
  owners.set(error, unhandled);
  if (!isListening)
    process.on("rejectionHandled", (promise) => noted.get(promise)?.delete(promise));
  isListening = true;
  setImmediate(listen());
}

function listen(): () => void {
  watchCount += 1;
  if (watchCount === 1) process.on("unhandledRejection", onUnhandled);
  return () => {
    watchCount -= 1;
    if (watchCount === 0) process.off("unhandledRejection", onUnhandled);
  };
}

function onUnhandled(reason: unknown, promise: Promise<unknown>): void {
  if (inFork.getStore() === true) return;
  const [unhandled] = causesOf(reason).flatMap((error) => owners.get(error) ?? []);
  if (unhandled !== undefined) noted.set(promise, unhandled.set(promise, reason));
  // What Node does without a listener.
  else if (process.listenerCount("unhandledRejection") === 1) throw reason;
}
