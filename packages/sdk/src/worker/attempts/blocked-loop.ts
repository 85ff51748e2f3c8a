/** Keeps the lease while a handler blocks the event loop, and names the cause when a block has cost the lease all the same. */
import type { Attempt } from "../attempt.ts";
import { BlockWatch } from "./block-watch.ts";
import type { Clock } from "../clock.ts";
import { wireError } from "../job-error.ts";
import { BlockCover, type CoveredLease } from "../lease/block-cover.ts";
import type { LeaseKeeper } from "../lease/lease-keeper.ts";
import type { WorkerSettings } from "../options.ts";

export interface BlockedLoopOptions {
  readonly settings: WorkerSettings;
  readonly clock: Clock;
  readonly lease: CoveredLease & Pick<LeaseKeeper, "isValid">;
}

export class BlockedLoop {
  readonly #options: BlockedLoopOptions;
  readonly #running: () => readonly Attempt[];
  readonly #cover: BlockCover;
  readonly #watch = new BlockWatch(() => {
    this.noteExpiry();
    const running = this.#running();
    this.#cover.lap(running, this.#options.clock.now());
    return running.length > 0;
  });
  /** Handlers in this process that have not returned, even if their attempts are over. */
  #handlerCount = 0;

  constructor(options: BlockedLoopOptions, running: () => readonly Attempt[]) {
    this.#options = options;
    this.#running = running;
    this.#cover = new BlockCover(options.settings.tasks, options.lease);
  }

  handlerStarted(attempt: Attempt): void {
    this.#watch.start();
    this.#cover.started(attempt);
    if (this.#isInProcess(attempt)) this.#handlerCount += 1;
  }

  handlerEnded(attempt: Attempt): void {
    this.noteExpiry();
    if (this.#isInProcess(attempt)) this.#handlerCount -= 1;
  }

  /** If a blocked event loop has cost the lease, says so in the log and in the attempts that run. */
  noteExpiry(): void {
    const { settings, lease } = this.#options;
    if (lease.isValid) return;
    const blockedMs = Math.round(this.#watch.blockedMs);
    if (blockedMs < lease.leaseMs / 2) return;
    const running = this.#running().filter(({ blocked }) => blocked === undefined);
    if (running.length === 0) return;
    const message =
      `the worker's event loop was blocked for ${blockedMs} ms, and its lease of ${lease.leaseMs} ms expired; ` +
      "run the task that blocks in a process of its own, with the task option isolate: import.meta.url";
    for (const attempt of running) {
      const isCause = this.#handlerCount === 1 && this.#isInProcess(attempt);
      attempt.blocked = wireError(isCause ? "event_loop_blocked" : "worker_blocked", message);
    }
    const tasks = [...new Set(running.map(({ job }) => job.task))].join(", ");
    settings.logger.error(message, { blockedMs, tasks });
  }

  #isInProcess({ job }: Attempt): boolean {
    return !this.#options.settings.isolatedFiles.has(job.task);
  }
}
