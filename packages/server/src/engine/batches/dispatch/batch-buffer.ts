/**
 * The first ready jobs of a lane, grouped into batches as one group of workers has declared. It decides which batches are due.
 *
 * Batch keys are not stored with jobs, because workers can declare different keys at the same time. So the server must read the jobs to
 * group them. It reads a window from the head of the ready index, and the input of each job only once. The window grows while its first
 * batch is not full, because more jobs with that key may be further back.
 *
 * The buffer is only a cache, and locks nothing. The lease checks the version of each row, so an outdated buffer cannot start a job twice
 * or in the wrong batch.
 */
import { storedBytesOf } from "@baton/sdk/internal";

import { namesIn } from "../../../base/expression/template-input.ts";
import { BATCH_BYTES_MAX } from "../../../base/limits.ts";
import type { Db } from "../../../db/db.ts";
import { formBatches, keyOf, type FormedBatch, type Item } from "../domain/form-batches.ts";
import { templateContext } from "../../limits/domain/job-limit.ts";
import type { TaskBatch } from "../../queues/domain/task-view.ts";
import { itemsGet, itemsReady, type ItemRow } from "../store/item.ts";
import { LANE_HEAD, type JobChoice } from "../../lease/store/job-lease.ts";
import type { LeasedItems } from "../transactions/lease-items.ts";
import { withinBytes } from "../../limits/transactions/permits.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";

/**
 * One lease takes no further batch once it has this many items. If a single lease filled all slots, the database would idle while the
 * workers run, and the workers while the database leases.
 */
export const LEASE_ITEMS_MAX = 300;
/** Bounds of the window, in jobs. It begins with room for ten batches, between `WINDOW_MIN` and `FIRST_WINDOW_MAX`. */
const WINDOW_MIN = 200;
const FIRST_WINDOW_MAX = 2_000;
const WINDOW_MAX = 20_000;
/**
 * After a read of more than `WINDOW_MIN` jobs, the next read waits this long for each job. Otherwise each submit would cause a large read.
 */
const REST_MS_PER_JOB = 0.02;
/** How long a job is left out after it was found locked or changed. */
const MISSED_MS = 100;

export class BatchBuffer {
  readonly #db: Db;
  readonly #lane: Lane;
  readonly #declared: TaskBatch;
  readonly #now: () => number;
  readonly #readsInput: boolean;
  readonly #firstWindow: number;
  #window: number;
  /** In the order of the lane. */
  #items = new Map<string, Item>();
  #batches: readonly FormedBatch[] = [];
  /** Jobs that were found locked or changed. They are left out until `#missedUntilMs`, so that the other jobs form batches without them. */
  readonly #missedIds = new Set<string>();
  #missedUntilMs = Infinity;
  /**
   * How much of the lane the last read has seen. `part`: a larger window would show more. `most`: the lane has more jobs, or more bytes of
   * new input, than one read may take.
   */
  #seen: "all" | "part" | "most" = "all";
  /** How many items the buffer had after the last read. */
  #seenCount = 0;
  /** The lane's `wakeUps` at the last read. If the lane has another number, jobs may have been queued since. */
  #seenWakeUps = -1;
  #restsUntilMs = -Infinity;
  /** When a limit last parked a job of a due batch. Jobs from before that time do not wait for a full batch again when they are woken. */
  #blockedAtMs = -Infinity;

  constructor(db: Db, lane: Lane, declared: TaskBatch, now: () => number) {
    this.#db = db;
    this.#lane = lane;
    this.#declared = declared;
    this.#now = now;
    this.#readsInput = namesIn([declared.key ?? ""]).has("input");
    this.#firstWindow = Math.min(FIRST_WINDOW_MAX, Math.max(WINDOW_MIN, 10 * declared.size));
    this.#window = this.#firstWindow;
  }

  /** Whether the last read has found more jobs than the window holds. */
  get isLong(): boolean {
    return this.#seen !== "all";
  }

  /** When {@link due} can find more, if no job is queued before. */
  get nextAtMs(): number {
    const { outage } = this.#lane;
    return this.#batches.reduce(
      (atMs, { dueAtMs, patientUntilMs }) =>
        Math.min(atMs, Math.max(dueAtMs, outage.nextAtMs(patientUntilMs))),
      this.#readAtMs,
    );
  }

  /** When the lane should be read again. Infinity: not until a job is queued. */
  get #readAtMs(): number {
    const isStale = this.#seenWakeUps !== this.#lane.wakeUps;
    return Math.max(this.#restsUntilMs, isStale ? -Infinity : this.#missedUntilMs);
  }

  /** Returns the batches that should start now, at most `most`, and no more than one lease takes. */
  async due(most: number, choice: JobChoice): Promise<readonly FormedBatch[]> {
    // The worker has a deadline. A job that fitted into its remaining time at the last read may no longer fit. The lease does not check
    // that again.
    if (choice.fit) this.invalidate();
    await this.#refresh(choice);
    const nowMs = this.#now();
    const due: FormedBatch[] = [];
    let [count, bytes] = [0, 0];
    for (const batch of this.#batches) {
      if (due.length === most || count >= LEASE_ITEMS_MAX || bytes >= BATCH_BYTES_MAX) break;
      if (this.#waitsForOutage(batch)) continue;
      // Jobs beyond the window may fill this batch. It is decided once it is the first batch, because the window then grows.
      if (!batch.isFull && this.#seen === "part") break;
      // A batch waits to fill only if the buffer has seen the whole lane. With `most`, the buffer has no room for more jobs, so it starts.
      if (!batch.isFull && this.#seen === "all" && batch.dueAtMs > nowMs) continue;
      // This batch is a half of a failed one. During an outage, recording its start makes the other halves wait.
      if (batch.patientUntilMs > -Infinity) this.#lane.outage.tried(nowMs);
      due.push(batch);
      count += batch.items.length;
      bytes += batch.bytes;
    }
    return due;
  }

  /** Removes the jobs that a lease has started, parked or missed. */
  leased(due: readonly FormedBatch[], { batches, goneIds, missedIds }: LeasedItems): void {
    // Fewer jobs have started than have left the ready index, so a limit has parked some.
    if (batches.flat().length < goneIds.length) this.#blockedAtMs = this.#now();
    for (const id of [...goneIds, ...missedIds]) this.#items.delete(id);
    if (missedIds.length === 0) {
      const gone = new Set(due);
      this.#batches = this.#batches.filter((batch) => !gone.has(batch));
      return;
    }
    this.#miss(missedIds);
    this.#batches = formBatches(this.#items.values());
    // Another server has probably leased the next jobs too. Read the lane again at once, if the window is small enough to make that cheap.
    if (this.#window === this.#firstWindow) this.invalidate();
  }

  /** Makes the next call of {@link due} read the lane. */
  invalidate(): void {
    this.#seenWakeUps = -1;
    this.#restsUntilMs = -Infinity;
  }

  /** Whether a half of a failed batch must wait, because the lane seems to have an outage. See `Outage`. */
  #waitsForOutage({ patientUntilMs }: FormedBatch): boolean {
    return this.#lane.outage.nextAtMs(patientUntilMs) > this.#now();
  }

  #miss(ids: readonly string[]): void {
    for (const id of ids) this.#missedIds.add(id);
    this.#missedUntilMs = Math.min(this.#missedUntilMs, this.#now() + MISSED_MS);
  }

  async #refresh(choice: JobChoice): Promise<void> {
    const isShort = (): boolean =>
      this.#batches.find((batch) => !this.#waitsForOutage(batch))?.isFull !== true;
    const mayHaveMore = this.#seen !== "all" || this.#readAtMs < Infinity;
    // More than half of the buffered jobs are gone, and the rest do not fill the first batch. Read even during the rest after a large read,
    // or a backlog would start in batches that are not full.
    const isUsedUp = mayHaveMore && isShort() && 2 * this.#items.size < this.#seenCount;
    if (isUsedUp || this.#now() >= this.#readAtMs) await this.#read(choice);
    while (this.#seen === "part" && isShort()) {
      this.#window = Math.min(WINDOW_MAX, 4 * this.#window);
      await this.#read(choice);
    }
  }

  async #read(choice: JobChoice): Promise<void> {
    // `wakeUps` is taken before the read, so a job that is queued during the read causes another one.
    const [startMs, { id: laneId, wakeUps }] = [this.#now(), this.#lane];
    if (startMs >= this.#missedUntilMs) {
      this.#missedIds.clear();
      this.#missedUntilMs = Infinity;
    }
    const all = await itemsReady(this.#db, {
      laneId,
      from: LANE_HEAD,
      ranges: await this.#lane.readyRanges.next(this.#db, this.#now),
      most: this.#window,
      ...choice,
    });
    const headers = all.filter(({ id }) => !this.#missedIds.has(id));
    const known = this.#items;
    const unknown = headers.filter(({ id, version }) => known.get(id)?.version !== version);
    const ids = withinBytes(unknown).map(({ id }) => id);
    const rows = ids.length === 0 ? [] : await itemsGet(this.#db, ids, this.#readsInput);
    const nowMs = this.#now();
    for (const row of rows) known.set(row.id, this.#toItem(row, startMs, nowMs));
    const firstUnread = unknown[ids.length];
    this.#items = new Map();
    for (const header of headers) {
      // The read of inputs has reached its size bound here. Stop, so that known jobs further back do not overtake the unread ones.
      if (header === firstUnread) break;
      const item = known.get(header.id);
      if (item?.version === header.version) this.#items.set(header.id, item);
      // The job has changed or ended between the two reads.
      else this.#miss([header.id]);
    }
    this.#batches = formBatches(this.#items.values());
    this.#seenCount = this.#items.size;
    this.#seenWakeUps = wakeUps;
    this.#restsUntilMs = all.length > WINDOW_MIN ? nowMs + all.length * REST_MS_PER_JOB : -Infinity;
    if (firstUnread !== undefined || all.length === WINDOW_MAX) this.#seen = "most";
    else this.#seen = all.length === this.#window ? "part" : "all";
    if (this.#seen !== "all") return;
    // The whole lane fits into the window, so a window that has grown can shrink again.
    this.#window = Math.min(this.#window, Math.max(this.#firstWindow, 2 * all.length));
  }

  /** The row was read between `startMs` and `nowMs`. */
  #toItem(row: ItemRow, startMs: number, nowMs: number): Item {
    const { size, waitMs, key } = this.#declared;
    const { queue, task } = this.#lane;
    const input = row.input ?? "null";
    const sinceMs = nowMs - Math.max(0, row.age_ms);
    // The age is subtracted from the start of the read. Measured from its end, after a slow answer, a job that a limit had parked would
    // seem new, and would wait for a full batch again.
    const isNew = startMs - Math.max(0, row.age_ms) > this.#blockedAtMs;
    const expiresAtMs = nowMs + (row.expires_in_ms ?? Infinity);
    const spec = { task, input, tags: row.tags ?? undefined };
    return {
      id: row.id,
      version: row.version,
      key: key === undefined ? "" : keyOf(key, templateContext(spec, queue, this.#readsInput)),
      sizeMax: Math.min(size, row.size_max ?? size),
      bytes: row.input_bytes + storedBytesOf(input),
      turn: row.turn ?? undefined,
      // Only an item of a failed batch has a `size_max`. It may wait for an outage for half of the time until it expires.
      patientUntilMs: row.size_max === null ? undefined : (sinceMs + expiresAtMs) / 2,
      // A new job waits `waitMs` for its batch to fill. An item of a failed batch, which has a `size_max`, does not wait. No job waits more
      // than half of the time until it expires, or it could expire beside free slots while its batch fills. An update of the row never
      // extends the wait of a job that is in the buffer.
      dueAtMs: Math.min(
        sinceMs + (row.size_max === null && isNew ? waitMs : 0),
        (sinceMs + expiresAtMs) / 2,
        this.#items.get(row.id)?.dueAtMs ?? Infinity,
      ),
    };
  }
}
