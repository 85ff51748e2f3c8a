/**
 * Remembers the time from which a loop reads the index of its due items. Behind a snapshot, that index begins with a dead entry for every
 * item that has become due since, and each pass would read them all.
 *
 * No statement adds an item for a time in the past, so the start can follow the clock. An item can still be before it, if its commit was
 * very slow or the clock was set back. So a read from the start of the index follows after a rest.
 */
import type { Db } from "../../../db/db.ts";
import { restMsAfter } from "../../../db/dead-entries.ts";
import { dueSurvey, type DueIndex } from "../../../db/due-index.ts";
import { HeadReads } from "../../../db/head-reads.ts";

/** While reads begin at the start of the index, the dead entries are counted after this many reads. */
const READS_PER_SURVEY = 20;
/** How often the start moves on. */
const MOVE_MS = 1_000;

export class DueStart {
  readonly #db: Db;
  readonly #index: DueIndex;
  readonly #now: () => number;
  readonly #head = new HeadReads();
  #start: Date | undefined;
  #readCount = 0;
  #movesAtMs = 0;

  constructor(db: Db, index: DueIndex, now = (): number => performance.now()) {
    this.#db = db;
    this.#index = index;
    this.#now = now;
  }

  /** The time at which the next read begins. @returns undefined while the index has few dead entries */
  async next(): Promise<Date | undefined> {
    this.#readCount += 1;
    const nowMs = this.#now();
    const isSurveyDue =
      this.#start === undefined ? this.#readCount >= READS_PER_SURVEY : nowMs >= this.#movesAtMs;
    if (!isSurveyDue) return this.#start;
    const isFull = this.#head.beginIfDue(nowMs);
    const { start, entryCount } = await dueSurvey(
      this.#db,
      this.#index,
      isFull ? undefined : this.#start,
    );
    if (isFull) this.#head.ended(restMsAfter(entryCount), this.#now());
    this.#start = this.#head.areCostly ? start : undefined;
    [this.#readCount, this.#movesAtMs] = [0, this.#now() + MOVE_MS];
    return this.#start;
  }
}
