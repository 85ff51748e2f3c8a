/** Raises the settled mark, so that the floors of tickets can rise. store/ticket-floor.ts explains marks and floors. */
import type { Db } from "../../../db/db.ts";
import * as store from "../store/ticket-floor.ts";

export class TicketMarks {
  #raised: { readonly mark: string; readonly writers: ReadonlySet<string> } | undefined;

  /** Gives up the mark that is not settled yet. Another server may raise marks before this server is the leader again. */
  forget(): void {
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
