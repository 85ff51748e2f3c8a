/** Shares the state of this server's loops through the database, so that any server can answer for all. */
import type { Logger } from "pino";

import { STALLED_MS, type LoopTally } from "../../../base/loop-tally.ts";
import type { Database } from "../../../db/db.ts";
import type { Db } from "../../../db/sql.ts";
import type { LoopView } from "../../risks/domain/health-view.ts";
import { loopReportList, loopReportPut } from "../store/loop-report.ts";
import type { ServerLease } from "./server-lease.ts";

export const LOOP_REPORT_MS = 10_000;

export interface LoopReportsOptions {
  /** The pool for reads. A loop that hangs may have used up the engine's pool, and must still be reported. */
  readonly reads: Database;
  readonly name: string;
  readonly lease: ServerLease;
  readonly loops: LoopTally;
  readonly logger: Logger;
}

export class LoopReports {
  readonly #options: LoopReportsOptions;
  #stalled: ReadonlySet<string> = new Set();

  constructor(options: LoopReportsOptions) {
    this.#options = options;
  }

  async reportOnce(): Promise<void> {
    const { reads, lease, loops, logger } = this.#options;
    const metrics = loops.figures();
    await loopReportPut(reads, lease.id, metrics);
    const stalled = metrics.filter(({ lagMs }) => lagMs > STALLED_MS);
    for (const { name: loop, lagMs } of stalled) {
      if (!this.#stalled.has(loop)) logger.error({ loop, lagMs }, "a background loop is stalled");
    }
    this.#stalled = new Set(stalled.map(({ name }) => name));
  }

  /** The loops of all running servers: this one's as they are, the others' as last reported. */
  async list(
    reads: Db = this.#options.reads,
  ): Promise<readonly (LoopView & { readonly error: string | undefined })[]> {
    const { name: server, lease, loops } = this.#options;
    const own = { server, age_ms: 0, loops: loops.figures() };
    return [own, ...(await loopReportList(reads, lease.id))].flatMap((report) =>
      report.loops.map(({ seconds, error, ...loop }) => {
        // `age_ms` is the age of a server's last report. Servers that have stopped or were declared dead are not listed, so an old report
        // comes from a server that renews its lease but no longer reports. Its loops may hang too. The age beyond two reports counts as
        // lag, or the list would keep showing the last healthy values.
        const lagMs = loop.lagMs + Math.max(0, Math.round(report.age_ms) - 2 * LOOP_REPORT_MS);
        const durationMs = Math.round((seconds * 1e6) / Math.max(1, loop.passCount)) / 1e3;
        return {
          ...loop,
          server: report.server,
          error,
          durationMs,
          lagMs,
          isStalled: lagMs > STALLED_MS,
        };
      }),
    );
  }
}
