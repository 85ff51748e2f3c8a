/**
 * Remembers the time from which the promotion reads the index of scheduled jobs. Behind a snapshot, that index begins with a dead entry for
 * every job that has become due since, and each pass would read them all.
 *
 * No statement schedules a job for a time in the past, so the start can follow the clock. A job can still be before it, if its commit was
 * very slow or the clock was set back. So a read from the start of the index follows after a rest.
 */
import type { Db } from "../../../db/db.ts";
import { DEAD_ENTRIES_MAX, restMsAfter } from "../../../db/dead-entries.ts";
import { dueSurvey } from "../../jobs/store/due-survey.ts";

/** While reads begin at the start of the index, the dead entries are counted after this many batches. An idle server counts nothing. */
const BATCHES_PER_SURVEY = 20;
/** How often the start moves on. */
const MOVE_MS = 1_000;

export class DueStart {
  readonly #db: Db;
  readonly #now: () => number;
  #start: Date | undefined;
  #batchCount = 0;
  #movesAtMs = 0;
  #fullSurveyAtMs = 0;

  constructor(db: Db, now: () => number) {
    this.#db = db;
    this.#now = now;
  }

  noteBatch(): void {
    this.#batchCount += 1;
  }

  /** @returns undefined while the index has few dead entries */
  async current(): Promise<Date | undefined> {
    const nowMs = this.#now();
    const isSurveyDue =
      this.#start === undefined ? this.#batchCount >= BATCHES_PER_SURVEY : nowMs >= this.#movesAtMs;
    if (!isSurveyDue) return this.#start;
    const isFull = this.#start === undefined || nowMs >= this.#fullSurveyAtMs;
    const { start, entryCount } = await dueSurvey(this.#db, isFull ? undefined : this.#start);
    this.#start = isFull && entryCount <= DEAD_ENTRIES_MAX ? undefined : start;
    [this.#batchCount, this.#movesAtMs] = [0, this.#now() + MOVE_MS];
    if (isFull) this.#fullSurveyAtMs = this.#now() + restMsAfter(entryCount);
    return this.#start;
  }
}
