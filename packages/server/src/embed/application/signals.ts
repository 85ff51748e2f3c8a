/**
 * Observes the signals that the application handles, and leaves the exit to the application. Any listener turns off Node's default exit,
 * so this listener is registered only while the application has one too. It runs first and removes itself, because libraries such as
 * signal-exit end the process only if theirs is the last listener.
 */
const SIGNALS = ["SIGTERM", "SIGINT"] as const;

/** A bundler can load several copies of this module, which would take each other for the application. */
const OBSERVERS = Symbol.for("@baton/server signal observers");
const shared: typeof globalThis & { [OBSERVERS]?: Set<() => void> } = globalThis;

/** @returns what ends the observation */
export function observeSignals(observer: () => void): () => void {
  const observers = (shared[OBSERVERS] ??= install());
  observers.add(observer);
  return () => void observers.delete(observer);
}

function install(): Set<() => void> {
  const observers = new Set<() => void>();
  const tell = (): void => observers.forEach((observer) => observer());
  const isHandled = (signal: NodeJS.Signals): boolean =>
    process.listeners(signal).some((listener) => listener !== tell);
  const join = (signal: NodeJS.Signals): void => {
    if (isHandled(signal) && process.listeners(signal)[0] !== tell)
      process.off(signal, tell).prependOnceListener(signal, tell);
  };
  const onChange = (event: unknown, isRemoval: boolean): void => {
    const signal = SIGNALS.find((one) => one === event);
    if (signal === undefined) return;
    // The listener must go synchronously: the application's next statement may send the signal again, to exit by its default action.
    if (isRemoval && !isHandled(signal)) process.off(signal, tell);
    if (isRemoval) setImmediate(join, signal);
    else queueMicrotask(() => join(signal));
  };
  process.on("newListener", (event: unknown) => onChange(event, false));
  process.on("removeListener", (event: unknown) => onChange(event, true));
  SIGNALS.forEach(join);
  return observers;
}
