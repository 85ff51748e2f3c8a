/** Hot reloading evaluates the application's modules again, and the worker with their old code must take no more jobs. */
import type { Worker, WorkerLogger } from "@baton/sdk";

export interface Generation {
  /** Server, namespace, queues, labels and name. Workers that differ in one of them run side by side. */
  readonly place: string;
  /** Of its tasks and workflows. */
  readonly names: readonly string[];
  readonly worker: Worker;
  readonly stop: () => Promise<void>;
}

/** A bundler can load several copies of this module. */
const GENERATIONS = Symbol.for("@baton/server embedded workers");
const shared: typeof globalThis & { [GENERATIONS]?: Set<Generation> } = globalThis;

/** Drains the earlier workers of this process that have one of its tasks or workflows. @returns them */
export function supersede(latest: Generation, logger: WorkerLogger): readonly Generation[] {
  const running = (shared[GENERATIONS] ??= new Set());
  const isKept = (name: string): boolean => latest.names.includes(name);
  const earlier = [...running].filter(
    (one) => one.place === latest.place && one.names.some(isKept),
  );
  for (const one of earlier) {
    running.delete(one);
    void one.worker.drain();
    const dropped = one.names.filter((name) => !isKept(name));
    if (dropped.length > 0)
      logger.warn("embedBaton replaced a worker that had more; to keep both, name them", {
        dropped,
      });
  }
  running.add(latest);
  void latest.worker.closed.then(() => running.delete(latest));
  return earlier;
}
