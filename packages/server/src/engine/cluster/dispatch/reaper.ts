/**
 * The reaper ends expired leases. It declares silent servers dead, which detaches their workers, and it reclaims the jobs of workers that
 * have been detached for longer than their lease.
 *
 * Every server runs it. That is safe because each write names the version of the row that was measured (lease-watch.ts), and changes
 * nothing after a renewal.
 */
import { LEASE_MS_MIN, REAP_INTERVAL_MS } from "../../../base/limits.ts";
import { only } from "../../../db/among.ts";
import { runApart } from "../../background/dispatch/run-apart.ts";
import type { Database } from "../../../db/db.ts";
import { leaseFind } from "../../outcomes/store/overdue.ts";
import { serverBury } from "../store/server.ts";
import { workerGoneWithLeases } from "../../workers/store/worker.ts";
import type { Effects } from "../../jobs/transactions/effects.ts";
import type { JobOwners } from "../../jobs/transactions/job-owner.ts";
import { reapGoneWorker, reapWorker } from "../../outcomes/transactions/sweep.ts";
import { LeaseWatch, type WatchedLease } from "./lease-watch.ts";

/** The rest after a pass that found no lease that could expire. It is shorter than any lease. {@link Reaper.wake} ends it early. */
const REST_MS = LEASE_MS_MIN - REAP_INTERVAL_MS;

/** Lost workers handled by one pass. */
const WORKERS_PER_PASS = 1_000;

export interface ReapOptions {
  readonly db: Database;
  readonly serverId: number;
  /** The silence that is tolerated beyond each lease, because the database has just had an outage. */
  readonly graceMs: number;
  /** The same for workers that have reached no server since this one started. A load balancer may not have let them back in yet. */
  readonly startGraceMs: number;
  readonly owners: JobOwners;
  readonly announce: (effects: Effects) => void;
  readonly onLost: (
    worker: { readonly id: number; readonly name: string },
    jobCount: number,
  ) => void;
}

/** Declares silent servers dead, and reclaims the jobs of lost workers. */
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
    // If this server has detached a worker during the read, the read may have missed it. A rest would then only delay the recovery of its
    // jobs, by up to REST_MS.
    if (leases.length === 0 && wakeCount === this.#wakeCount)
      this.#restsUntilMs = startMs + REST_MS;
    // The workers of a dead server were detached just now, and their leases may be over already, so the leases are read again.
    if (await buryServers(options, leases)) leases = await this.#look(options);
    return reapWorkers(options, leases);
  }

  #look({ db, serverId }: ReapOptions): Promise<readonly WatchedLease[]> {
    return this.#watch.look(() => leaseFind(db, serverId));
  }
}

/**
 * Reclaims the jobs that are leased to workers which are already marked gone. A lease statement that was under way when the worker was
 * marked can commit afterwards, and its jobs would stay `running` for ever. This reads all lease batches, which is slow during a long
 * snapshot.
 */
export async function reapGoneOnce(options: ReapOptions): Promise<void> {
  const { db, owners, announce } = options;
  const steps = (await workerGoneWithLeases(db, WORKERS_PER_PASS)).map(({ id }) => {
    const reap = async (): Promise<void> =>
      announce((await reapGoneWorker(db, owners, only([String(id)]))).effects);
    return [`worker ${id}`, reap] as const;
  });
  await runApart(db, "reap_gone_workers", Object.fromEntries(steps));
}

/** Declares the servers with expired leases dead. @returns whether there was one */
async function buryServers(
  options: ReapOptions,
  leases: readonly WatchedLease[],
): Promise<boolean> {
  let hasBuried = false;
  for (const { id, version, silentMs } of leases.filter(isOver("server", options))) {
    if (await serverBury(options.db, id, version, silentMs)) hasBuried = true;
  }
  return hasBuried;
}

async function reapWorkers(options: ReapOptions, leases: readonly WatchedLease[]): Promise<number> {
  let lostCount = 0;
  const reap = async ({ id, version }: WatchedLease): Promise<void> => {
    const report = await reapWorker(options.db, options.owners, { id, version });
    const [worker] = report.workers;
    if (worker === undefined) return;
    lostCount += 1;
    options.onLost(worker, report.jobIds.length);
    options.announce(report.effects);
  };
  const lost = leases.filter(isOver("worker", options)).slice(0, WORKERS_PER_PASS);
  const steps = lost.map((lease) => [`worker ${lease.id}`, () => reap(lease)] as const);
  await runApart(options.db, "reap_workers", Object.fromEntries(steps));
  return lostCount;
}

function isOver(
  kind: WatchedLease["kind"],
  { graceMs, startGraceMs }: ReapOptions,
): (lease: WatchedLease) => boolean {
  return (lease) =>
    lease.kind === kind &&
    lease.silentMs >= lease.lease_ms + Math.max(graceMs, lease.is_from_before ? startGraceMs : 0);
}
