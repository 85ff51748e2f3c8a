/** Raises the settled mark behind an old snapshot, so that the floors of keys can rise. store/ticket-floor.ts explains marks and floors. */
import type { Db } from "../../../db/db.ts";
import { horizonRead } from "../../background/store/horizon.ts";
import * as store from "../store/ticket-floor.ts";

/** In transactions. A younger snapshot keeps too few dead rows to matter. */
const SNAPSHOT_AGE_MIN = 20;

export class TicketMarks {
  /** The horizon at the last pass. A snapshot counts as old if two passes have seen it. */
  #oldest: string | null = null;
  #raised: { readonly mark: string; readonly writers: ReadonlySet<string> } | undefined;

  /** Only the leader raises marks, because several servers would keep each other's marks from settling. */
  async passOnce(db: Db, isLeader: boolean): Promise<void> {
    const [{ oldest, age } = { oldest: null, age: 0 }] = isLeader ? await horizonRead(db) : [];
    const isOld = age >= SNAPSHOT_AGE_MIN && oldest === this.#oldest;
    this.#oldest = oldest;
    if (isOld) return this.advance(db);
    // The mark that is not settled yet is given up. Another server may raise marks before this server does so again.
    this.#raised = undefined;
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
