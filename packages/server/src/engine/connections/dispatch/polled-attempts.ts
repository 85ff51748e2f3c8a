/**
 * Takes over attempts that were polled from a server that is gone. A client that polls has no stream and does not notice: it goes on
 * with its task. So another server reconnects in its place, and watches the timeouts of its attempts until they have ended.
 */
import { AppError } from "../../../base/errors.ts";
import { POLLING_LEASE_MS } from "../../../base/limits.ts";
import { LOCAL_ADMINISTRATOR } from "../../../base/scope.ts";
import type { Database } from "../../../db/db.ts";
import type { AttemptRef } from "../../jobs/domain/job.ts";
import { GIVEN_BACK, type ReportedOutcome } from "../../outcomes/domain/outcome.ts";
import { jobLeasedBy } from "../../lease/store/job-lease.ts";
import {
  workerDetachedPolling,
  workerWithLeases,
  type DetachedWorker,
} from "../../workers/store/worker.ts";
import { outcomeOfStop } from "../../outcomes/dispatch/stops.ts";
import type { WorkerConnection } from "./worker-connection.ts";
import type { WorkerEndpoint } from "./worker-endpoint.ts";
import type { WorkerSink } from "../../workers/dispatch/worker-session.ts";

/** Workers that one pass takes over. */
const WORKERS_PER_PASS = 1_000;

export interface PolledAttemptsOptions {
  readonly db: Database;
  readonly workerDoor: WorkerEndpoint;
  readonly onError: (error: unknown) => void;
}

export class PolledAttempts {
  readonly #options: PolledAttemptsOptions;
  /** By the ids of their workers. */
  readonly #connections = new Map<number, WorkerConnection>();

  constructor(options: PolledAttemptsOptions) {
    this.#options = options;
  }

  /** Keeps the workers alive that were taken over, and takes over others. */
  async passOnce(): Promise<void> {
    const { db, workerDoor } = this.#options;
    for (const connection of this.#connections.values()) connection.heartbeat();
    if (this.#connections.size > 0) await this.#closeFinished();
    if (!workerDoor.isOpen) return;
    for (const worker of await workerDetachedPolling(db, WORKERS_PER_PASS)) {
      await this.#takeOver(worker).catch((error: unknown) => {
        // Another server was faster.
        if (error instanceof AppError && error.code === "connection_replaced") return;
        this.#options.onError(error);
      });
    }
  }

  async #closeFinished(): Promise<void> {
    const holding = new Set((await workerWithLeases(this.#options.db)).map((row) => row.worker_id));
    for (const [id, connection] of this.#connections) {
      if (holding.has(id)) continue;
      this.#connections.delete(id);
      await connection.closed(true);
    }
  }

  async #takeOver({ id, namespaceId, ...worker }: DetachedWorker): Promise<void> {
    const { db, workerDoor } = this.#options;
    const rows = await jobLeasedBy(db, [id]);
    const hello = {
      ...worker,
      connection: worker.connection + 1,
      tasks: worker.tasks.map((name) => ({ name })),
      prefetch: 0,
      leaseMs: POLLING_LEASE_MS,
      held: rows.map((row) => ({
        jobId: row.id,
        attempt: row.attempt,
        runningMs: row.leased_ago_ms,
      })),
      isPolling: true,
    };
    const connected = Promise.withResolvers<WorkerConnection>();
    // Only a manifest needs the name, and a polling worker has none.
    const scope = { namespaceId, namespace: "", caller: LOCAL_ADMINISTRATOR };
    const connection = await workerDoor.connect(
      scope,
      hello,
      this.#sink(id, connected.promise),
      () => undefined,
    );
    connection.drain();
    this.#connections.set(id, connection);
    connected.resolve(connection);
  }

  /** No client can be told anything: what is sent to it ends here. */
  #sink(workerId: number, connected: Promise<WorkerConnection>): WorkerSink {
    const end = (refs: readonly AttemptRef[], outcome: ReportedOutcome): void => {
      const outcomes = refs.map(({ jobId, attempt }) => ({ jobId, attempt, ...outcome }));
      connected.then((connection) => connection.outcomes(outcomes)).catch(this.#options.onError);
    };
    return {
      isFull: false,
      isOver: false,
      jobs: (jobs) =>
        end(
          jobs.map(({ id, attempt }) => ({ jobId: id, attempt })),
          GIVEN_BACK,
        ),
      stop: (refs, reason) => {
        if (reason !== "stale_lease") end(refs, outcomeOfStop(reason));
      },
      goodbye: () => void this.#connections.delete(workerId),
    };
  }
}
