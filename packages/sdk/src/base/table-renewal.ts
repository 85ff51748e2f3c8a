/**
 * Says when to replace a long-lived `Map` or `Set`, whose entries come and go quickly, with a copy.
 *
 * This is only an optimisation. Once such a collection has reached V8's old generation, all its later hash tables are created there, and
 * the outdated tables keep their entries. Every job or call would then stay in memory until a full collection. A copy is young again.
 *
 * Replace a collection only while it is not iterated, or the loop would go on with entries that are gone.
 */
const ADDED_MIN = 200;
/** A large collection is copied less often, so that the cost for each entry stays small. */
const ADDED_PER_ENTRY = 8;

export class TableRenewal {
  #addedCount = 0;

  /** Counts new entries. @param size of the collection @returns whether the caller should replace the collection now */
  isDueAfter(addedCount: number, size: number): boolean {
    this.#addedCount += addedCount;
    if (this.#addedCount < Math.max(ADDED_MIN, ADDED_PER_ENTRY * size)) return false;
    this.#addedCount = 0;
    return true;
  }
}
