/**
 * Takes over the attempts that clients have polled from a server that is gone.
 *
 * A polling client has no stream. It does not notice the loss of the server, and continues its task. Without a connection its lease would
 * expire, and the task would run a second time. So another server reconnects on its behalf, and watches the timeouts of its attempts until
 * they have ended.
 *
 * This applies only to workers whose hello had `outlivesServer`. The jobs of other polling workers are taken back at the end of their
 * lease, like those of any worker.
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
  readonly workerEndpoint: WorkerEndpoint;
  readonly onError: (error: unknown) => void;
}

export class PolledAttempts {
  readonly #options: PolledAttemptsOptions;
  /** The connections that this server keeps on behalf of polling workers, by worker id. */
  readonly #connections = new Map<number, WorkerConnection>();

  constructor(options: PolledAttemptsOptions) {
    this.#options = options;
  }

  /** Keeps the workers alive that were taken over, and takes over others. */
  async passOnce(): Promise<void> {
    const { db, workerEndpoint: endpoint } = this.#options;
    // No client sends heartbeats on these connections. Without this, the endpoint would drop each as silent after POLLING_LEASE_MS, with
    // nothing left of its lease. Unless a later pass took it over before a reaper saw it, a task that still ran then would run twice.
    for (const connection of this.#connections.values()) connection.heartbeat();
    if (this.#connections.size > 0) await this.#closeFinished();
    if (!endpoint.isOpen) return;
    for (const worker of await workerDetachedPolling(db, WORKERS_PER_PASS)) {
      await this.#takeOver(worker).catch((error: unknown) => {
        // Another server has taken this worker over first.
        if (error instanceof AppError && error.code === "connection_replaced") return;
        this.#options.onError(error);
      });
    }
  }

  /** Closes the connections that have no attempts left. It asks the database, because a client can report its outcome to any server. */
  async #closeFinished(): Promise<void> {
    const withLeases = new Set(
      (await workerWithLeases(this.#options.db)).map((row) => row.worker_id),
    );
    for (const [id, connection] of this.#connections) {
      if (withLeases.has(id)) continue;
      this.#connections.delete(id);
      await connection.closed(true);
    }
  }

  async #takeOver({ id, namespaceId, ...worker }: DetachedWorker): Promise<void> {
    const { db, workerEndpoint: endpoint } = this.#options;
    const rows = await jobLeasedBy(db, [id]);
    const hello = {
      ...worker,
      // A row accepts only a higher connection number. So if several servers try this at once, only one succeeds.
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
    const connection = await endpoint.connect(
      scope,
      hello,
      this.#sink(id, connected.promise),
      () => undefined,
    );
    // No client polls from this connection, so it is drained. A job that was leased to it could only be given back, and would start later.
    connection.drain();
    this.#connections.set(id, connection);
    connected.resolve(connection);
  }

  /**
   * A sink without a client. It gives back any job that is sent to it, and answers a stop, such as for a timeout, by ending the attempt. A
   * stale attempt has ended already.
   */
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
