/**
 * Keeps the error of a step from ending the worker's process when it reaches a promise that nothing awaits, as with
 * `items.forEach(async …)`. Only Node knows those promises, as unhandled rejections. The function may still await them later.
 */
import { causesOf } from "./step-failed.ts";

export type Rejections = Map<Promise<unknown>, unknown>;

/** The step errors that were delivered, each with the unhandled rejections of its function. */
const owners = new WeakMap<object, Rejections>();
const noted = new WeakMap<Promise<unknown>, Rejections>();
let watchCount = 0;
let isListening = false;

/**
 * Call it before a step rejects. Node reports unhandled rejections before the next turn of the event loop, so it listens only that long.
 */
export function watchRejections<Thrown extends Error>(
  error: Thrown,
  unhandled: Rejections,
): Thrown {
  owners.set(error, unhandled);
  if (!isListening)
    process.on("rejectionHandled", (promise) => noted.get(promise)?.delete(promise));
  isListening = true;
  if ((watchCount += 1) === 1) process.on("unhandledRejection", onUnhandled);
  setImmediate(() => (watchCount -= 1) === 0 && process.off("unhandledRejection", onUnhandled));
  return error;
}

function onUnhandled(reason: unknown, promise: Promise<unknown>): void {
  const [unhandled] = causesOf(reason).flatMap((error) => owners.get(error) ?? []);
  if (unhandled !== undefined) noted.set(promise, unhandled.set(promise, reason));
  // The rejection is not a step's. Without another listener, Node would have thrown it, so do the same.
  else if (process.listenerCount("unhandledRejection") === 1) throw reason;
}
