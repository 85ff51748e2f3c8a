/** Hot reloading evaluates the application's modules again, and the worker with their old code must take no more jobs. */
import type { Worker, WorkerLogger } from "@baton/sdk";

/** The worker of one call of `embedBaton`. */
export interface Generation {
  /** Server, namespace, queues, labels and name. Workers that differ in one of them run side by side. */
  readonly place: string;
  /** Of its tasks and workflows. */
  readonly names: readonly string[];
  /** When `embedBaton` was called. Calls can find their server in another order. */
  readonly calledAtMs: number;
  readonly worker: Worker;
  readonly stop: () => Promise<void>;
  /** Those that it has replaced. They stop with it. */
  readonly replaced: Generation[];
}

/** A bundler can load several copies of this module. */
const GENERATIONS = Symbol.for("@baton/server embedded workers");
/** The promise of each resolves when its worker has started, or failed to. */
const shared: typeof globalThis & { [GENERATIONS]?: Map<Generation, Promise<unknown>> } =
  globalThis;
const generations = (shared[GENERATIONS] ??= new Map<Generation, Promise<unknown>>());

/**
 * Starts the worker, and drains the earlier ones of this process that have one of its tasks or workflows. If a later one already runs,
 * it does not start, since it would register outdated definitions.
 */
export function startGeneration(own: Generation, logger: WorkerLogger): Promise<void> {
  const rivals = [...generations.keys()].filter(
    (one) => one.place === own.place && one.names.some((name) => own.names.includes(name)),
  );
  const started = replace(rivals, own, logger);
  const forget = (): boolean => generations.delete(own);
  generations.set(own, started.catch(forget));
  void own.worker.closed.then(forget);
  return started;
}

async function replace(
  rivals: readonly Generation[],
  own: Generation,
  logger: WorkerLogger,
): Promise<void> {
  for (const one of rivals) await generations.get(one);
  const running = rivals.filter((one) => generations.has(one));
  const later = running.find((one) => one.calledAtMs > own.calledAtMs);
  if (later !== undefined) return retire(own, later, logger);
  await own.worker.start();
  for (const one of running) retire(one, own, logger);
}

function retire(old: Generation, latest: Generation, logger: WorkerLogger): void {
  generations.delete(old);
  latest.replaced.push(old);
  void old.worker.drain();
  const dropped = old.names.filter((name) => !latest.names.includes(name));
  if (dropped.length > 0)
    logger.warn("embedBaton replaced a worker that had more; to keep both, name them", { dropped });
}
