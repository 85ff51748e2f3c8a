/** Tells all servers that the routes of lanes may have changed. See queues/domain/version-routing.ts. */
import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import { batchCalls } from "../../background/dispatch/batch-calls.ts";
import { RELEASE_LABELS, type Labels } from "../../jobs/domain/worker-selector.ts";
import type { Effects } from "../../jobs/transactions/effects.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";

interface RerouterOptions {
  readonly db: Database;
  readonly lanes: Lanes;
  readonly workers: Workers;
  readonly announce: (effects: Effects) => void;
  readonly onError: (error: unknown) => void;
}

interface RoutedWorker {
  readonly namespaceId: number;
  readonly labels: Labels;
}

export class Rerouter {
  readonly #options: RerouterOptions;

  /** Reloads the routings on this server, and then has the other servers do so. Never rejects: their polls find the change too. */
  readonly reroute = batchCalls<void, void>("changes of routings", async () => {
    const { workers, announce, onError } = this.#options;
    await workers.loadRoutings().catch(onError);
    announce({ isHoldChanged: true });
    return () => undefined;
  });

  constructor(options: RerouterOptions) {
    this.#options = options;
  }

  /**
   * Call it before a new worker gets jobs. This server may not have heard yet of a share that was set on another one. Without reading the
   * routings first, it would give a canary's worker all the work until its next poll. If the read fails, the worker must connect again.
   */
  async admit(worker: RoutedWorker): Promise<void> {
    const { db, workers, announce } = this.#options;
    if (!worker.labels[RELEASE_LABELS.source]) return;
    await withRetry(db, () => workers.loadRoutings());
    if (this.#isRouted(worker)) announce({ isHoldChanged: true });
  }

  /** Call it when a worker's row has changed. The first and the last worker of a version change the routes of its application. */
  async rerouteFor(worker: RoutedWorker): Promise<void> {
    if (this.#isRouted(worker)) await this.reroute();
  }

  #isRouted({ namespaceId, labels }: RoutedWorker): boolean {
    const routings = this.#options.lanes.routings(namespaceId);
    return routings.some(({ source }) => source === labels[RELEASE_LABELS.source]);
  }
}
