/**
 * Keeps a settled mark while an old snapshot is open. The mark turns on the floors of all limit keys, and lets the floors of their tickets
 * rise. store/ticket-floor.ts explains marks and floors.
 */
import type { Db } from "../../../db/db.ts";
import * as store from "../store/ticket-floor.ts";

/** In transactions. A younger snapshot keeps too few dead rows to matter. */
const SNAPSHOT_AGE_MIN = 20;

export class TicketMarks {
  /** The horizon at the last pass. A snapshot counts as old if two passes have seen it. */
  #oldest: string | null = null;
  #raised: { readonly mark: string; readonly writers: ReadonlySet<string> } | undefined;

  /** One server is enough to call this. Several only delay each other. */
  async passOnce(db: Db): Promise<void> {
    const [horizon] = await store.horizonRead(db);
    if (horizon === undefined) return;
    const isOld = horizon.age >= SNAPSHOT_AGE_MIN && horizon.oldest === this.#oldest;
    this.#oldest = horizon.oldest;
    if (isOld) return this.advance(db);
    this.#raised = undefined;
    if (horizon.is_settled) await store.ticketMarkDrop(db);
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
