/**
 * Finds and quarantines bad jobs: queued jobs whose lease fails, such as damaged rows. One statement leases many jobs, so a bad job at the
 * front of a lane would fail every lease, and no job behind it would start. Leases skip the quarantined jobs.
 */
import { LEASE_BATCH_MAX } from "../../../base/limits.ts";
import type { Among } from "../../../db/among.ts";
import { jobLeaseProbe, jobsFirstReady } from "../../lease/store/job-lease.ts";
import { NO_EFFECTS } from "../../jobs/transactions/effects.ts";
import { DueBatches, type LoopDependencies } from "../../background/dispatch/due-batches.ts";

const ROLLED_BACK = new Error("the probe is rolled back");

export class BadJobs {
  readonly #batches: DueBatches;
  /** The lanes of the latest lease that failed. */
  #laneIds: readonly number[] = [];

  constructor(dependencies: LoopDependencies) {
    const { db } = dependencies;
    const next = (most: number, among: Among): ReturnType<typeof jobsFirstReady> =>
      jobsFirstReady(db, this.#laneIds, most, among);
    this.#batches = new DueBatches(dependencies, {
      loop: "poll_jobs",
      noun: "job",
      batchMax: LEASE_BATCH_MAX,
      next,
      take: async (most, among) => {
        // `DueBatches` first probes all the first jobs of the lanes. If that fails, it names halves of them (`isOnly`) until the bad job is
        // alone. For halves, using the ids directly only saves a query, because `next` applies `among` too. It matters for `retry`: `next`
        // searches only the unpaused lanes of the latest failed lease. A quarantined job of another lane would be released without a probe,
        // and would fail one more lease before it is quarantined again.
        const ids = among.isOnly ? among.ids : (await next(most, among)).map(({ id }) => id);
        // The probe only shows whether these jobs can be leased, so it is always rolled back. A commit would leave healthy jobs `running`
        // without any worker. Every other error is passed on, because that is how `DueBatches` recognizes a bad job.
        await db
          .transaction(async (tx) => {
            await jobLeaseProbe(tx, ids);
            throw ROLLED_BACK;
          })
          .catch((error: unknown) => {
            if (error !== ROLLED_BACK) throw error;
          });
        return { count: ids.length, effects: NO_EFFECTS };
      },
    });
  }

  /** The jobs that leases may take: all except the quarantined ones. Undefined if none is quarantined. */
  get others(): Among | undefined {
    const { others } = this.#batches;
    return others.ids.length === 0 ? undefined : others;
  }

  /** Probes the first jobs of the lanes of a failed lease. @returns whether it has quarantined a job */
  async findIn(laneIds: readonly number[]): Promise<boolean> {
    const before = this.#batches.others.ids.length;
    this.#laneIds = laneIds;
    await this.#batches.takeBatch();
    return this.#batches.others.ids.length > before;
  }

  /** Probes quarantined jobs again, and releases those that can be leased. */
  retry(): Promise<void> {
    return this.#batches.retry();
  }
}
