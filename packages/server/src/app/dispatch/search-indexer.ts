/** Builds the segments of the search index in the background, within a small share of the time. The leader does it for all. */
import { HIGHEST_ID, LOWEST_ID } from "../../base/job-id.ts";
import type { Database, Db } from "../../db/db.ts";
import { buildFilter, FULL_FILTER } from "../domain/search-filter.ts";
import * as store from "../store/search-index.ts";

export const INDEX_INTERVAL_MS = 5_000;
/** 3 % of the interval. */
const BUSY_MS_MAX = 150;
/** A quiet cluster catches up with passes of this length. */
const QUIET_MS_MAX = 10_000;
/**
 * A cluster is quiet if, since the last pass, the finished jobs and runs, the deleted segments and this server's load are all below these.
 */
const QUIET = { ends: 1_000, deleted: 5, utilization: 0.1 };
const EVENTS_MAX = 2_000;

/** A search reads a segment in a few milliseconds, and hashing its text blocks the event loop about as long. */
const SEGMENT = { rows: 1_000, bytes: 1_000_000 };

export class SearchIndexer {
  readonly #db: Database;
  readonly #size: typeof SEGMENT;
  #restStart = performance.eventLoopUtilization();

  constructor(db: Database, size = SEGMENT) {
    this.#db = db;
    this.#size = size;
  }

  /** @returns whether work is left */
  async passOnce(signal: AbortSignal): Promise<boolean> {
    const startMs = performance.now();
    const { utilization } = performance.eventLoopUtilization(this.#restStart);
    const seen = { ends: 0, deleted: 0 };
    for (;;) {
      const { events, ends, deleted } = await this.#locked((tx) =>
        store.searchCursorAdvance(tx, EVENTS_MAX),
      );
      seen.ends += ends;
      seen.deleted += deleted;
      if (events === EVENTS_MAX && !signal.aborted) continue;
      const isQuiet =
        seen.ends < QUIET.ends && seen.deleted < QUIET.deleted && utilization < QUIET.utilization;
      const endMs = startMs + (isQuiet ? QUIET_MS_MAX : BUSY_MS_MAX);
      const untilMs = Math.min(endMs, performance.now() + BUSY_MS_MAX);
      const hasMore = await this.#locked((tx) => this.#fillGaps(tx, untilMs));
      this.#restStart = performance.eventLoopUtilization();
      if (!hasMore || performance.now() >= endMs || signal.aborted) return hasMore;
    }
  }

  #locked<Result>(work: (tx: Db) => Promise<Result>): Promise<Result> {
    return this.#db.transaction(async (tx) => {
      await store.searchIndexLock(tx);
      return work(tx);
    });
  }

  /**
   * Inserts the segments only at the end, because readers of events wait for every open transaction that has written.
   * @returns whether gaps are left
   */
  async #fillGaps(tx: Db, untilMs: number): Promise<boolean> {
    const built: store.Segment[] = [];
    const gaps = [...(await store.searchGaps(tx))];
    for (let gap = gaps.shift(); gap !== undefined; gap = gaps.shift()) {
      const segment = await this.#buildFirst(tx, gap);
      if (segment === undefined) continue;
      built.push(segment);
      // Round-robin, so that neither jobs nor runs starve.
      if (segment.high !== gap.high) gaps.push({ ...gap, low: segment.high });
      if (performance.now() >= untilMs) break;
    }
    await Promise.all(built.map((segment) => store.searchSegmentInsert(tx, segment)));
    return gaps.length > 0;
  }

  /** @returns undefined when the newest or the oldest gap has too little for a segment */
  async #buildFirst(tx: Db, gap: store.Span): Promise<store.Segment | undefined> {
    const isNewest = gap.high === HIGHEST_ID;
    const { rows, bytes } = this.#size;
    // A segment that is built again with a few more rows must not split off a tiny one.
    const items = await store.searchSpanSizes(tx, gap, isNewest ? rows + 1 : 2 * rows);
    let sum = 0;
    const next =
      items.find((item, index) => (sum += item.bytes) > bytes && index > 0) ??
      (isNewest || items.length === 2 * rows ? items[rows] : undefined);
    const low = gap.low === LOWEST_ID ? items[0]?.id : gap.low;
    if (low === undefined || (next === undefined && isNewest)) return undefined;
    const span = { kind: gap.kind, low, high: next?.id ?? gap.high };
    if ((items[0]?.bytes ?? 0) > bytes)
      return { ...span, horizon: Number.MAX_SAFE_INTEGER, filter: FULL_FILTER };
    const { text, ids, horizon } = await store.searchSpanText(tx, span);
    return { ...span, horizon, filter: buildFilter(text, ids) };
  }
}
