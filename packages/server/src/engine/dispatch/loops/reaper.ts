/** Takes back what lost workers held, and ends what waited too long. Safe on every server at the same time. */
import {
  REAP_INTERVAL_MS,
  SERVER_DEAD_MS,
  SWEEP_BATCH_MAX,
  WORKER_LEASE_MS_MIN,
} from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { jobOverdue, leaseFind } from "../../store/overdue.ts";
import { serverBury } from "../../store/server.ts";
import { workerGoneHolding } from "../../store/worker.ts";
import type { Effects } from "../../transactions/effects.ts";
import type { JobOwners } from "../../transactions/job-owner.ts";
import { expireJobs, reapGoneWorker, reapWorker } from "../../transactions/sweep.ts";
import { LeaseWatch, type WatchedLease } from "./lease-watch.ts";

/** Pause after a look that found no lease that could run out. Detaching a worker ends it, with {@link Reaper.wake}. */
const REST_MS = WORKER_LEASE_MS_MIN - REAP_INTERVAL_MS;

/** Lost workers handled by one pass. */
const WORKERS_PER_PASS = 1_000;

export interface ReapOptions {
  readonly db: Database;
  readonly serverId: number;
  readonly owners: JobOwners;
  readonly announce: (effects: Effects) => void;
  readonly onLost: (
    worker: { readonly id: number; readonly name: string },
    jobCount: number,
  ) => void;
}

/** Takes back what lost workers held. */
export class Reaper {
  readonly #options: () => ReapOptions;
  readonly #now: () => number;
  readonly #watch: LeaseWatch;
  #restsUntilMs = Number.NEGATIVE_INFINITY;
  #wakeCount = 0;

  /** @param options asked for at each pass, as a server that was declared dead gets another id */
  constructor(options: () => ReapOptions, now: () => number) {
    this.#options = options;
    this.#now = now;
    this.#watch = new LeaseWatch(now);
  }

  /** Ends a rest: a worker has lost its connection, and its lease may be over already. */
  wake(): void {
    this.#wakeCount += 1;
    this.#restsUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** One pass, unless no lease can be over yet. @returns how many workers were lost */
  async passOnce(): Promise<number> {
    const startMs = this.#now();
    if (startMs < this.#restsUntilMs) return 0;
    const wakeCount = this.#wakeCount;
    const options = this.#options();
    // Nearly always there is nothing to do, and this one statement is all that a pass costs.
    let leases = await this.#look(options);
    if (leases.length === 0 && wakeCount === this.#wakeCount)
      this.#restsUntilMs = startMs + REST_MS;
    if (await buryServers(options.db, leases)) leases = await this.#look(options);
    return reapWorkers(options, leases);
  }

  #look({ db, serverId }: ReapOptions): Promise<readonly WatchedLease[]> {
    return this.#watch.look(() => leaseFind(db, serverId, SERVER_DEAD_MS));
  }
}

/**
 * Ends jobs that wait past their queue timeout or deadline. Reads the index of those from its head, which is slow while
 * a snapshot is held. @returns how many
 */
export async function expireOnce(options: ReapOptions): Promise<number> {
  const [overdue] = await jobOverdue(options.db);
  return overdue?.has_expired ? expireAll(options) : 0;
}

/**
 * Takes back what workers hold that were gone before: statements that were under way when they went leased it. Reads all
 * batches of leases, which is slow while a snapshot is held.
 */
export async function reapGoneOnce(options: ReapOptions): Promise<void> {
  if ((await workerGoneHolding(options.db, 1)).length === 0) return;
  for (let passed = 0; passed < WORKERS_PER_PASS; passed += 1) {
    const report = await reapGoneWorker(options.db, options.owners);
    if (report.workers.length === 0) return;
    options.announce(report.effects);
  }
}

/** Declares servers dead. @returns whether there was one, so that its workers' leases run now */
async function buryServers(db: Database, leases: readonly WatchedLease[]): Promise<boolean> {
  let hasBuried = false;
  for (const { id, version, silentMs } of leases.filter(isOver("server"))) {
    if (await serverBury(db, id, version, silentMs)) hasBuried = true;
  }
  return hasBuried;
}

async function reapWorkers(options: ReapOptions, leases: readonly WatchedLease[]): Promise<number> {
  let lostCount = 0;
  for (const { id, version } of leases.filter(isOver("worker")).slice(0, WORKERS_PER_PASS)) {
    const report = await reapWorker(options.db, options.owners, { id, connection: version });
    const [worker] = report.workers;
    if (worker === undefined) continue;
    lostCount += 1;
    options.onLost(worker, report.jobIds.length);
    options.announce(report.effects);
  }
  return lostCount;
}

function isOver(kind: WatchedLease["kind"]): (lease: WatchedLease) => boolean {
  return (lease) => lease.kind === kind && lease.silentMs >= lease.lease_ms;
}

async function expireAll(options: ReapOptions): Promise<number> {
  for (let expiredCount = 0; ;) {
    const { endedIds, effects } = await expireJobs(options.db, options.owners, SWEEP_BATCH_MAX);
    expiredCount += endedIds.length;
    options.announce(effects);
    if (endedIds.length < SWEEP_BATCH_MAX) return expiredCount;
  }
}
