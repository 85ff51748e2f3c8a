/**
 * Decides how long the thread keeps the lease if the event loop blocks.
 *
 * No server can time an attempt out while its worker is blocked, so a hung worker would keep its jobs for ever. A block is therefore
 * covered only until every running attempt is overdue.
 */
import { BLOCKED_LEASES_MAX } from "../../base/limits.ts";
import type { Attempt } from "../attempt.ts";
import type { WorkerSettings } from "../options.ts";
import type { LeaseKeeper } from "./lease-keeper.ts";

/** A start extends the cover only by at least this much, which keeps shared memory off the path of each job. */
const STEP_MS = 250;

export type CoveredLease = Pick<LeaseKeeper, "leaseMs" | "coverBlockUntil">;

export class BlockCover {
  readonly #tasks: WorkerSettings["tasks"];
  readonly #lease: CoveredLease;
  #until = 0;

  constructor(tasks: WorkerSettings["tasks"], lease: CoveredLease) {
    this.#tasks = tasks;
    this.#lease = lease;
  }

  /** Call it before the attempt's handler, which can block at once. */
  started(attempt: Attempt): void {
    const overdueAt = this.#overdueAt(attempt, attempt.startedAt);
    if (overdueAt > this.#until + STEP_MS) this.#cover(overdueAt);
  }

  /** Call it several times a second while the event loop turns. */
  lap(running: readonly Attempt[], now: number): void {
    this.#cover(running.reduce((until, one) => Math.max(until, this.#overdueAt(one, now)), 0));
  }

  #cover(until: number): void {
    this.#until = until;
    this.#lease.coverBlockUntil(until);
  }

  /** When an attempt is overdue if the event loop blocks from `now` on. */
  #overdueAt({ job, startedAt }: Attempt, now: number): number {
    const task = this.#tasks.get(job.task);
    return Math.min(
      startedAt + ((job.timeoutMs ?? task?.attemptTimeoutMs) || Infinity),
      now + (task?.heartbeatTimeoutMs || Infinity),
      now + BLOCKED_LEASES_MAX * this.#lease.leaseMs,
    );
  }
}
