/** Collects the jobs for which callers wait on this server, and writes them in one pass, so that a short wait costs no write. */
import type { Db } from "../../../db/db.ts";
import type { SubmitResult } from "../../jobs/domain/job-spec.ts";
import { jobWaitPut, jobWaitRestart } from "../store/job-wait.ts";

/** Interval between writes. It is far below the shortest retention, a minute. */
export const WAITS_INTERVAL_MS = 5_000;

interface Wait {
  readonly namespaceId: number;
  readonly jobIds: readonly string[];
}

export class JobWaits {
  readonly #waits = new Map<string, Wait>();
  readonly #duplicateIds = new Set<string>();

  /** Notes that a caller waits for a job, or for a bulk. A wait that lasts must be noted again at each of its polls. */
  note(namespaceId: number, jobIds: readonly string[]): void {
    const key = `${namespaceId} ${jobIds[0]} ${jobIds.at(-1)} ${jobIds.length}`;
    this.#waits.set(key, { namespaceId, jobIds });
  }

  /**
   * Notes the duplicates among the results of a submit. Such a job has a further caller, whose wait cannot be told from an earlier one for
   * the same job. If it counted as begun with the earlier one, it would not keep that caller's other jobs.
   */
  noteDuplicates(results: readonly SubmitResult[]): void {
    for (const { jobId, isDuplicate } of results) if (isDuplicate) this.#duplicateIds.add(jobId);
  }

  async writeOnce(db: Db): Promise<void> {
    const noted = Map.groupBy(this.#waits.values(), ({ namespaceId }) => namespaceId);
    this.#waits.clear();
    for (const [namespaceId, own] of noted) {
      const waits = own.map(({ jobIds }) => jobIds);
      await jobWaitPut(db, namespaceId, waits);
    }
    // A duplicate is noted only once, so it stays here until its write has succeeded.
    const duplicateIds = [...this.#duplicateIds];
    if (duplicateIds.length > 0) await jobWaitRestart(db, duplicateIds);
    for (const id of duplicateIds) this.#duplicateIds.delete(id);
  }
}
