/** The metrics of the connected workers, by name. The number of names is bounded, because each name is a time series. */
import { OTHER, WORKERS_COUNTED_MAX } from "../../../base/limits.ts";

/** A connected worker. */
export interface CountedWorker {
  readonly name: string;
  /** The most jobs that it can have at once. */
  readonly capacity: number;
  readonly held: { readonly size: number };
  metrics: WorkerMetrics | undefined;
}

/** The metrics of all workers with one name. */
export interface WorkerMetrics {
  readonly name: string;
  heartbeats: number;
  /** The heartbeats that arrived after the worker's lease had expired. */
  lateHeartbeats: number;
  readonly sessions: Set<CountedWorker>;
}

export class WorkerTally {
  readonly #byName = new Map<string, WorkerMetrics>();

  all(): Iterable<WorkerMetrics> {
    return this.#byName.values();
  }

  /** Adds a worker. When there are too many names, further workers are counted under the name OTHER. */
  joined(session: CountedWorker): void {
    const hasRoom = this.#byName.size < WORKERS_COUNTED_MAX;
    const name = hasRoom || this.#byName.has(session.name) ? session.name : OTHER;
    const metrics = this.#byName.get(name) ?? {
      name,
      heartbeats: 0,
      lateHeartbeats: 0,
      sessions: new Set(),
    };
    this.#byName.set(name, metrics);
    metrics.sessions.add(session);
    session.metrics = metrics;
  }

  /** Removes a worker, and its name with the last one. The name OTHER stays, so that its counters never decrease. */
  left(session: CountedWorker): void {
    const { metrics } = session;
    if (metrics === undefined) return;
    metrics.sessions.delete(session);
    if (metrics.sessions.size === 0 && metrics.name !== OTHER) this.#byName.delete(metrics.name);
  }
}
