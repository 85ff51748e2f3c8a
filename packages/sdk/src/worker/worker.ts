import type { Duration, Durations } from "../time/duration.ts";
import type { Moment } from "../time/instant.ts";

/**
 * idle: not started. connecting: never welcomed yet. active: takes jobs. detached: without contact, keeps its jobs and
 * reconnects. draining: finishes what it has. stopped: over for good.
 */
export type WorkerState = "idle" | "connecting" | "active" | "detached" | "draining" | "stopped";

/** When a worker stops by itself. */
export interface WorkerRunOptions extends Durations<"idle"> {
  /**
   * An instant, or a duration from now, by which it has stopped. It starts only jobs and steps whose timeouts end 2 s before that.
   *
   * @default never
   */
  readonly until?: Moment | Duration | undefined;
  /** It drains after this long without a job, at least 1,000. @default never */
  readonly idleMs?: number | undefined;
}

export interface Worker {
  readonly state: WorkerState;
  /** Resolves when the worker has stopped, however that came. */
  readonly closed: Promise<void>;
  /**
   * Connects, and reconnects from then on whenever contact is lost. Resolves when a server has welcomed the worker, and has
   * stored or refused its workflows.
   *
   * @throws BatonError what the server says when it refuses the worker; connection_failed when the worker is stopped
   *   before it was welcomed; invalid_argument when it was started before
   */
  start(options?: WorkerRunOptions): Promise<void>;
  /** Takes no more jobs, gives back those that wait, finishes those that run, and stops. */
  drain(): Promise<void>;
  /** Aborts all handlers, reports those that do not end within half a second as lost, and stops once the server has the other results. */
  stop(): Promise<void>;
  /**
   * Changes how many handlers run at the same time, from 1 to 10,000. Those that run go on. The worker connects anew, because a
   * server learns of slots only then.
   *
   * @throws BatonError invalid_argument
   */
  setSlots(slots: number): void;
  /** Starts, and drains on SIGTERM or SIGINT; a second signal stops. Resolves when the worker has stopped. */
  run(options?: WorkerRunOptions): Promise<void>;
  /**
   * What the worker has done, for Prometheus: add it to what your program answers at `/metrics`, or see `serveMetrics` of
   * `@baton/sdk/metrics`.
   *
   * @param prefix before each name @default "baton"
   */
  metrics(prefix?: string): string;
}

/** A worker in a process whose shutdown is not its own. */
export interface GuestWorker extends Worker {
  /** Whether a handler runs under a valid lease. */
  readonly isWorking: boolean;
  /** Drains, but does not stop. */
  pause(): void;
  /** @returns false while jobs or outcomes are on their way: a returned job can come again with the same fence */
  resume(): boolean;
}
