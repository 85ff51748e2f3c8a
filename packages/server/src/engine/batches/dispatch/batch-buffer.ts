/**
 * The first ready jobs of a lane, grouped as one group of workers has declared. It is only a cache: the lease checks the version of each
 * row. Keys are not stored with jobs, because workers can declare different ones at the same time.
 *
 * It reads a window of the lane's index, and the input of each job once. The window grows while its first batch is not full.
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

/** A lease ends with the batch that reaches it. If one filled all slots, the database and the workers would only work in turns. */
export const LEASE_ITEMS_MAX = 300;
/** Jobs in the window. It begins with room for ten batches, within the first two bounds. */
const WINDOW_MIN = 200;
const FIRST_WINDOW_MAX = 2_000;
const WINDOW_MAX = 20_000;
/** After a read of more than WINDOW_MIN jobs, so that steady submits do not cause one each. */
const REST_MS_PER_JOB = 0.02;
/** Before a job that another transaction had locked is tried again. */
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
  /** Left out until #missedUntilMs. */
  readonly #missedIds = new Set<string>();
  #missedUntilMs = Infinity;
  /** Of the last read. `part`: a larger window would show more. `most`: the lane has more than can be read. */
  #seen: "all" | "part" | "most" = "all";
  #seenCount = 0;
  #seenWakeUps = -1;
  #restsUntilMs = -Infinity;
  /** When a limit last held back a job that was due. Such jobs do not wait again when they return. */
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

  get #readAtMs(): number {
    const isStale = this.#seenWakeUps !== this.#lane.wakeUps;
    return Math.max(this.#restsUntilMs, isStale ? -Infinity : this.#missedUntilMs);
  }

  /** Batches that should start now, as many as one statement leases. */
  async due(most: number, choice: JobChoice): Promise<readonly FormedBatch[]> {
    // What has fitted at the last read may not fit now.
    if (choice.fit) this.invalidate();
    await this.#refresh(choice);
    const nowMs = this.#now();
    const due: FormedBatch[] = [];
    let [count, bytes] = [0, 0];
    for (const batch of this.#batches) {
      if (due.length === most || count >= LEASE_ITEMS_MAX || bytes >= BATCH_BYTES_MAX) break;
      if (this.#isHeld(batch)) continue;
      if (!batch.isFull && this.#seen === "part") break;
      if (!batch.isFull && this.#seen === "all" && batch.dueAtMs > nowMs) continue;
      if (batch.patientUntilMs > -Infinity) this.#lane.outage.tried(nowMs);
      due.push(batch);
      count += batch.items.length;
      bytes += batch.bytes;
    }
    return due;
  }

  /** Notes what has become of due batches. */
  leased(due: readonly FormedBatch[], { batches, goneIds, missedIds }: LeasedItems): void {
    if (batches.flat().length < goneIds.length) this.#blockedAtMs = this.#now();
    for (const id of [...goneIds, ...missedIds]) this.#items.delete(id);
    if (missedIds.length === 0) {
      const gone = new Set(due);
      this.#batches = this.#batches.filter((batch) => !gone.has(batch));
      return;
    }
    this.#miss(missedIds);
    this.#batches = formBatches(this.#items.values());
    // Another server has probably taken the next ones too.
    if (this.#window === this.#firstWindow) this.invalidate();
  }

  /** The next look reads the lane. */
  invalidate(): void {
    this.#seenWakeUps = -1;
    this.#restsUntilMs = -Infinity;
  }

  #isHeld({ patientUntilMs }: FormedBatch): boolean {
    return this.#lane.outage.nextAtMs(patientUntilMs) > this.#now();
  }

  #miss(ids: readonly string[]): void {
    for (const id of ids) this.#missedIds.add(id);
    this.#missedUntilMs = Math.min(this.#missedUntilMs, this.#now() + MISSED_MS);
  }

  async #refresh(choice: JobChoice): Promise<void> {
    const isShort = (): boolean =>
      this.#batches.find((batch) => !this.#isHeld(batch))?.isFull !== true;
    const mayHaveMore = this.#seen !== "all" || this.#readAtMs < Infinity;
    const isUsedUp = mayHaveMore && isShort() && 2 * this.#items.size < this.#seenCount;
    if (isUsedUp || this.#now() >= this.#readAtMs) await this.#read(choice);
    while (this.#seen === "part" && isShort()) {
      this.#window = Math.min(WINDOW_MAX, 4 * this.#window);
      await this.#read(choice);
    }
  }

  async #read(choice: JobChoice): Promise<void> {
    const [startMs, { id: laneId, wakeUps }] = [this.#now(), this.#lane];
    if (startMs >= this.#missedUntilMs) {
      this.#missedIds.clear();
      this.#missedUntilMs = Infinity;
    }
    const all = await itemsReady(this.#db, {
      laneId,
      from: LANE_HEAD,
      most: this.#window,
      ...choice,
    });
    const heads = all.filter(({ id }) => !this.#missedIds.has(id));
    const known = this.#items;
    const unknown = heads.filter(({ id, version }) => known.get(id)?.version !== version);
    const ids = withinBytes(unknown).map(({ id }) => id);
    const rows = ids.length === 0 ? [] : await itemsGet(this.#db, ids, this.#readsInput);
    const nowMs = this.#now();
    for (const row of rows) known.set(row.id, this.#toItem(row, startMs, nowMs));
    const firstUnread = unknown[ids.length];
    this.#items = new Map();
    for (const head of heads) {
      if (head === firstUnread) break;
      const item = known.get(head.id);
      if (item?.version === head.version) this.#items.set(head.id, item);
      else this.#miss([head.id]);
    }
    this.#batches = formBatches(this.#items.values());
    this.#seenCount = this.#items.size;
    this.#seenWakeUps = wakeUps;
    this.#restsUntilMs = all.length > WINDOW_MIN ? nowMs + all.length * REST_MS_PER_JOB : -Infinity;
    if (firstUnread !== undefined || all.length === WINDOW_MAX) this.#seen = "most";
    else this.#seen = all.length === this.#window ? "part" : "all";
    if (this.#seen !== "all") return;
    this.#window = Math.min(this.#window, Math.max(this.#firstWindow, 2 * all.length));
  }

  /** The row was read between `startMs` and `nowMs`. */
  #toItem(row: ItemRow, startMs: number, nowMs: number): Item {
    const { size, waitMs, key } = this.#declared;
    const { queue, task } = this.#lane;
    const input = row.input ?? "null";
    const sinceMs = nowMs - Math.max(0, row.age_ms);
    // Measured from the start: after a slow answer, a job that has waited for its limit would seem new, and wait for a full batch again.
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
      patientUntilMs: row.size_max === null ? undefined : (sinceMs + expiresAtMs) / 2,
      dueAtMs: Math.min(
        sinceMs + (row.size_max === null && isNew ? waitMs : 0),
        (sinceMs + expiresAtMs) / 2,
        this.#items.get(row.id)?.dueAtMs ?? Infinity,
      ),
    };
  }
}
