/**
 * Watches for an old snapshot. While there is one, this server's statements about limit keys skip dead rows, and the leader keeps raising the
 * settled mark, so that the floors of tickets can rise. store/ticket-floor.ts explains marks and floors.
 */
import { noteSnapshot } from "../../../db/dead-entries.ts";
import type { Db } from "../../../db/db.ts";
import * as store from "../store/ticket-floor.ts";

/** In transactions. A younger snapshot keeps too few dead rows to matter. */
const SNAPSHOT_AGE_MIN = 20;

export class TicketMarks {
  /** The horizon at the last pass. A snapshot counts as old if two passes have seen it. */
  #oldest: string | null = null;
  #raised: { readonly mark: string; readonly writers: ReadonlySet<string> } | undefined;

  /** @param isLeader only the leader raises marks, because several servers would keep each other's marks from settling */
  async passOnce(db: Db, isLeader: boolean): Promise<void> {
    const [horizon] = await store.horizonRead(db);
    if (horizon === undefined) return;
    const isOld = horizon.age >= SNAPSHOT_AGE_MIN && horizon.oldest === this.#oldest;
    this.#oldest = horizon.oldest;
    noteSnapshot(this, isOld);
    if (isOld && isLeader) return this.advance(db);
    this.#raised = undefined;
  }

  stop(): void {
    noteSnapshot(this, false);
  }

  /** Settles the last mark and raises the next one, unless a transaction that may have recorded a lower mark is still open. */
  async advance(db: Db): Promise<void> {
    if (this.#raised !== undefined) {
      const { mark, writers } = this.#raised;
      if (!writers.isDisjointFrom(await store.ticketWriters(db))) return;
      await store.ticketMarkSettle(db, mark);
    }
    const mark = await store.ticketMarkRaise(db);
    // The writers are read after the raise. A transaction that began between an earlier read and the raise would be missing.
    this.#raised =
      mark === undefined ? undefined : { mark, writers: await store.ticketWriters(db) };
  }
}
