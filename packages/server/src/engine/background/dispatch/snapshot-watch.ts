/** Watches for an old snapshot. While there is one, this server's statements about limit keys and batches skip dead rows. */
import type { Db } from "../../../db/db.ts";
import { noteSnapshot } from "../../../db/dead-entries.ts";
import { horizonRead } from "../store/horizon.ts";

/** In transactions. A younger snapshot keeps too few dead rows to matter. */
const SNAPSHOT_AGE_MIN = 20;

export class SnapshotWatch {
  readonly #stopping: AbortSignal;
  /** The horizon at the last pass. A snapshot counts as old if two passes have seen it. */
  #oldest: string | null = null;

  constructor(stopping: AbortSignal) {
    this.#stopping = stopping;
    stopping.addEventListener("abort", () => noteSnapshot(this, false), { once: true });
  }

  /** @returns whether there is an old snapshot */
  async passOnce(db: Db): Promise<boolean> {
    const [horizon] = await horizonRead(db);
    // A pass that ends after the stop must not record a snapshot, because no later pass would withdraw it.
    if (horizon === undefined || this.#stopping.aborted) return false;
    const isOld = horizon.age >= SNAPSHOT_AGE_MIN && horizon.oldest === this.#oldest;
    this.#oldest = horizon.oldest;
    noteSnapshot(this, isOld);
    return isOld;
  }
}
