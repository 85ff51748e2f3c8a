/** Figures of the connected workers by name, with a bound on how many names there are. */
import { OTHER, WORKERS_COUNTED_MAX } from "../../../base/limits.ts";

/** A connected worker. */
export interface CountedWorker {
  readonly name: string;
  /** Jobs that it holds at most. */
  readonly capacity: number;
  readonly held: { readonly size: number };
  figures: WorkerMetrics | undefined;
}

/** Of the workers of one name. */
export interface WorkerMetrics {
  readonly name: string;
  heartbeats: number;
  /** Those that came when the worker's lease was over. */
  lateHeartbeats: number;
  readonly sessions: Set<CountedWorker>;
}

export class WorkerTally {
  readonly #byName = new Map<string, WorkerMetrics>();

  all(): Iterable<WorkerMetrics> {
    return this.#byName.values();
  }

  /** Workers that come when there are too many names share one. */
  joined(session: CountedWorker): void {
    const hasRoom = this.#byName.size < WORKERS_COUNTED_MAX;
    const name = hasRoom || this.#byName.has(session.name) ? session.name : OTHER;
    const figures = this.#byName.get(name) ?? {
      name,
      heartbeats: 0,
      lateHeartbeats: 0,
      sessions: new Set(),
    };
    this.#byName.set(name, figures);
    figures.sessions.add(session);
    session.figures = figures;
  }

  /** The shared name stays, so that its counts never fall. */
  left(session: CountedWorker): void {
    const { figures } = session;
    if (figures === undefined) return;
    figures.sessions.delete(session);
    if (figures.sessions.size === 0 && figures.name !== OTHER) this.#byName.delete(figures.name);
  }
}
