/**
 * Vacuums the table of live jobs, whose rows live for seconds. Its dead rows slow every lease, and autovacuum looks only once a minute by
 * default.
 *
 * While a long snapshot is open, a vacuum can remove little, but still reads all indexes. So after a pass that removed little, no other
 * follows until that snapshot has ended, except a try to truncate the file. ADR 10 has the measurements.
 */
import type { Database } from "../../../db/db.ts";
import { isLockTimeout } from "../../../db/errors.ts";
import { horizonRead } from "../store/horizon.ts";
import { jobVacuum, jobWaste, type JobWaste } from "../store/vacuum.ts";

/** A pass that takes longer than this is assumed to hang, and is aborted. */
const PASS_MS_MAX = 30 * 60_000;

/** With fewer dead rows a pass is not worth while. */
const DEAD_ROWS_MIN = 20_000;
/**
 * After a pass, the vacuumer rests for this many times its duration, because each pass reads the whole indexes. With a longer rest, so many
 * rows would be dead that the next pass takes longer.
 */
const REST_TIMES = 5;
/** The same factor after a pass that removed less than half of the dead rows. */
const REST_TIMES_USELESS = 20;
/** The longest rest. */
const REST_MS_MAX = 60_000;
/** The table's file is truncated only if it has at least this size. */
const SHRINK_BYTES_MIN = 64 * 2 ** 20;
/** The least time between two tries to truncate the file. */
const SHRINK_REST_MS = 10 * 60_000;
/** In transactions. A younger snapshot belongs to a running statement and ends soon, so it is not remembered as an obstacle. */
const SNAPSHOT_AGE_MIN = 100;

export interface VacuumerOptions {
  readonly db: Database;
  /** Ends a pass under way. */
  readonly signal: AbortSignal;
  readonly now: () => number;
  /** Called with what PostgreSQL has to say of a pass, for instance that the role may not vacuum. */
  readonly onNotice: (message: string) => void;
}

export class Vacuumer {
  readonly #options: VacuumerOptions;
  #restMs = 0;
  #restsUntilMs = Number.NEGATIVE_INFINITY;
  /** The snapshot that was in the way of the last pass. */
  #obstacle: string | null = null;
  #mayShrinkAtMs = Number.NEGATIVE_INFINITY;
  #notice = "";

  constructor(options: VacuumerOptions) {
    this.#options = options;
  }

  /** Checks the table, and vacuums it if that is worthwhile. @returns whether it did */
  async passOnce(): Promise<boolean> {
    const { db, signal, now } = this.#options;
    const [waste] = await jobWaste(db);
    if (waste === undefined) return false;
    const shrinks = this.#isTooLarge(waste);
    if (!shrinks && !this.#isWorthWhile(waste)) return false;
    const [{ oldest, age } = { oldest: null, age: 0 }] = await horizonRead(db);
    // The snapshot that hindered the last pass is still open, so another pass could remove nothing more.
    if (!shrinks && this.#obstacle !== null && oldest === this.#obstacle) return false;
    const startMs = now();
    if (shrinks) this.#mayShrinkAtMs = startMs + SHRINK_REST_MS;
    try {
      await this.#vacuum(shrinks);
    } catch (error) {
      // This server is stopping, or another vacuum is running. Neither is a failure.
      if (signal.aborted || isLockTimeout(error)) return false;
      this.#rest(REST_MS_MAX);
      throw error;
    }
    const tookMs = now() - startMs;
    const [left] = await jobWaste(db);
    const isUseless = left !== undefined && left.dead_count > waste.dead_count / 2;
    const restTimes = isUseless ? REST_TIMES_USELESS : REST_TIMES;
    this.#rest(Math.min(REST_MS_MAX, tookMs * restTimes));
    // The snapshot is blamed only if the pass removed little and the snapshot is old. This is only an optimisation. Without it, during a
    // long backup or report the vacuumer would read all indexes for nothing after each rest, and take I/O from the leases.
    this.#obstacle = isUseless && age >= SNAPSHOT_AGE_MIN ? oldest : null;
    return true;
  }

  async #vacuum(shrinks: boolean): Promise<void> {
    const signal = AbortSignal.any([this.#options.signal, AbortSignal.timeout(PASS_MS_MAX)]);
    const client = await this.#options.db.connect("baton-vacuum");
    client.on("notice", ({ message = "" }) => this.#report(message));
    const end = (): void => void client.end().catch(() => undefined);
    signal.addEventListener("abort", end, { once: true });
    try {
      signal.throwIfAborted();
      await jobVacuum(client, shrinks);
    } finally {
      signal.removeEventListener("abort", end);
      await client.end().catch(() => undefined);
    }
  }

  /** Reports a notice of PostgreSQL, unless it repeats the last one. */
  #report(message: string): void {
    if (message === this.#notice) return;
    this.#notice = message;
    this.#options.onNotice(message);
  }

  #rest(restMs: number): void {
    this.#restMs = restMs;
    this.#restsUntilMs = this.#options.now() + restMs;
  }

  /** Whether to truncate the file. That locks the table repeatedly, so it is tried only while few jobs change. */
  #isTooLarge({ dead_count, table_bytes }: JobWaste): boolean {
    const isQuiet = dead_count < DEAD_ROWS_MIN;
    return isQuiet && table_bytes >= SHRINK_BYTES_MIN && this.#options.now() >= this.#mayShrinkAtMs;
  }

  #isWorthWhile({ dead_count, vacuumed_ago_ms }: JobWaste): boolean {
    if (dead_count < DEAD_ROWS_MIN) return false;
    // Another server, or autovacuum, may have made a pass that removed little meanwhile.
    const isRested = vacuumed_ago_ms === null || vacuumed_ago_ms >= this.#restMs;
    return isRested && this.#options.now() >= this.#restsUntilMs;
  }
}
