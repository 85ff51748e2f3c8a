/**
 * Finds failures of steps that end in a promise which nothing awaits, as with `items.forEach(async …)`. Only Node knows those, as
 * unhandled rejections. They must fail their function, not the process; and the function may still await them later.
 */

/** The step errors that were delivered, each with the unhandled rejections of its function. */
const owners = new WeakMap<object, Map<Promise<unknown>, unknown>>();
const noted = new WeakMap<Promise<unknown>, Map<Promise<unknown>, unknown>>();
const CAUSES_MAX = 10;
let watchCount = 0;
let isListening = false;

/** An error and its causes. */
export function causesOf(thrown: unknown): readonly Error[] {
  const errors: Error[] = [];
  for (
    let error = thrown;
    error instanceof Error && errors.length < CAUSES_MAX;
    error = error.cause
  )
    errors.push(error);
  return errors;
}

/** Call it before a step rejects. Node reports before the next turn of the event loop, so the listener stays only that long. */
export function watchRejections(error: Error, unhandled: Map<Promise<unknown>, unknown>): void {
  owners.set(error, unhandled);
  if (!isListening)
    process.on("rejectionHandled", (promise) => noted.get(promise)?.delete(promise));
  isListening = true;
  watchCount += 1;
  if (watchCount === 1) process.on("unhandledRejection", onUnhandled);
  setImmediate(() => {
    watchCount -= 1;
    if (watchCount === 0) process.off("unhandledRejection", onUnhandled);
  });
}

function onUnhandled(reason: unknown, promise: Promise<unknown>): void {
  const [unhandled] = causesOf(reason).flatMap((error) => owners.get(error) ?? []);
  if (unhandled !== undefined) noted.set(promise, unhandled.set(promise, reason));
  // What Node does without a listener.
  else if (process.listenerCount("unhandledRejection") === 1) throw reason;
}
