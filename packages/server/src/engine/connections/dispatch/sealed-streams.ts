/**
 * Takes back the jobs that were sent to a blocked worker, and that it has not begun. See ADR 35.
 *
 * The server cannot know by itself which jobs have begun, so it acts only on the worker's promise. That promise can arrive at any server,
 * late, and more than once.
 */
import { undoLeases } from "../../outcomes/transactions/undo-leases.ts";
import type { EndWriterOptions } from "../../outcomes/dispatch/end-writer.ts";
import type { SealedStream } from "../../workers/domain/worker-hello.ts";
import type { LeasedAttempt, WorkerSession } from "../../workers/dispatch/worker-session.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";

export interface SealedStreamsOptions extends Pick<
  EndWriterOptions,
  "db" | "owners" | "announce" | "onError"
> {
  readonly workers: Workers;
  readonly now: () => number;
}

export class SealedStreams {
  readonly #options: SealedStreamsOptions;

  constructor(options: SealedStreamsOptions) {
    this.#options = options;
  }

  /** @returns false if that stream does not end at this server */
  takeBack(workerId: number, { connection, begunSerial }: SealedStream): boolean {
    const { workers, now, onError } = this.#options;
    const session = workers.byId(workerId);
    if (session?.key.connection !== connection) return false;
    session.isDraining = true;
    session.recall();
    session.group?.recount();
    const unbegun = [...session.held.values()].filter(
      ({ serial }) => serial > Math.max(0, begunSerial),
    );
    for (const leased of unbegun) workers.letGo(session, leased, now());
    if (unbegun.length > 0) this.#undo(session, unbegun).catch(onError);
    return true;
  }

  /**
   * These attempts must never end by an outcome. The worker may have reconnected, and have begun them under the same fence. An outcome would
   * then start them a second time, whereas an undo does nothing once the worker has a newer connection.
   */
  async #undo(session: WorkerSession, unbegun: readonly LeasedAttempt[]): Promise<void> {
    const { db, owners, workers, announce } = this.#options;
    const jobs = unbegun.map(({ jobId, attempt, owner }) => ({ id: jobId, attempt, owner }));
    try {
      announce(await undoLeases(db, owners, session.key, jobs));
    } catch (error) {
      // The undo may still commit, so it cannot be repeated. The worker's next connection reads from the table which jobs it has.
      workers.close(session, "connection_replaced");
      throw error;
    } finally {
      session.ending.deleteAll(unbegun);
    }
  }
}
