/**
 * The readers of streams on this server. They get what this server commits at once. One statement polls for many of them, for
 * all else: older entries, those of other servers, and the ends of owners.
 *
 * A reader takes an entry only if it continues its position, so both ways can overlap. It buffers about one page, and is not polled
 * for until that is consumed.
 */
import { AppError } from "../../base/errors.ts";
import type { Database } from "../../db/db.ts";
import { withPatientRetry } from "../../db/retry.ts";
import { weightOf, type StreamEntry, type StreamPage } from "../domain/stream.ts";
import {
  PAGE_BYTES,
  PAGE_ENTRIES_MAX,
  streamPages,
  type StoredPage,
  type StreamCursor,
} from "../store/stream-read.ts";

/** Intervals of polls. Each is a multiple of those before, so that readers share statements. */
const REMOTE_POLL_MS = 10;
const POLL_MS = 80;
const IDLE_POLL_MS = 240;
/** A stream counts as idle after this time without an entry. */
const IDLE_MS = 3_000;
/** How many readers one statement polls for. Those that are behind have a lower limit, because each gets a full page. */
const POLLED_MAX = 250;
const BEHIND_MAX = 25;

interface Reader extends StreamCursor {
  after: number;
  entries: StreamEntry[];
  bytes: number;
  /** Of its owner, by the latest poll that found no entries. */
  state?: StoredPage["state"];
  failure?: { readonly error: unknown };
  /** Of the next poll. 0: it is behind. */
  dueAt: number;
  activeAt: number;
  /** When this server last appended to its stream. */
  localAt: number;
  wake?: () => void;
}

export class Readers {
  readonly #db: Database;
  readonly #hasOthers: () => boolean;
  readonly #byStream = new Map<string, Set<Reader>>();
  readonly #waiting = new Set<Reader>();
  #timer: NodeJS.Timeout | undefined;
  /** 0 during a poll. */
  #pollAt = Infinity;

  /** @param hasOthers whether other servers may append */
  constructor(db: Database, hasOthers: () => boolean) {
    this.#db = db;
    this.#hasOthers = hasOthers;
  }

  /** Ends quietly when the signal aborts. @param until ends after this position, instead of waiting for more */
  async *read(
    cursor: StreamCursor,
    signal: AbortSignal,
    until = Infinity,
  ): AsyncGenerator<StreamPage> {
    const times = { dueAt: 0, activeAt: performance.now(), localAt: -Infinity };
    const reader: Reader = { ...cursor, ...times, entries: [], bytes: 0 };
    const key = cursor.ownerId + cursor.name;
    const peers = this.#byStream.get(key) ?? new Set();
    this.#byStream.set(key, peers.add(reader));
    let wasLarge = false;
    const wake = (): void => reader.wake?.();
    signal.addEventListener("abort", wake);
    try {
      while (!signal.aborted) {
        const { entries, state, failure, after } = reader;
        if (failure !== undefined) throw failure.error;
        // Its client reconnects, and learns that the owner is not found.
        if (state === null)
          throw new AppError("unavailable", "The stream was deleted with its owner.");
        const endState = state === "running" ? undefined : state;
        const isLast = endState !== undefined || after > until || (after === until && !!state);
        // Suspended generators keep their last page. An empty one takes the place of a large one before the reader waits.
        if (entries.length > 0 || isLast || wasLarge) {
          wasLarge = reader.bytes >= PAGE_BYTES;
          reader.entries = [];
          reader.bytes = 0;
          yield { entries, endState, isLast };
          if (isLast) return;
        } else await this.#wait(reader, until !== Infinity);
      }
    } finally {
      signal.removeEventListener("abort", wake);
      peers.delete(reader);
      if (peers.size === 0) this.#byStream.delete(key);
    }
  }

  /** This server has committed an entry. Without it, the readers poll at once. */
  publish(ownerId: string, name: string, entry?: StreamEntry): void {
    for (const reader of this.#byStream.get(ownerId + name) ?? []) {
      reader.localAt = performance.now();
      const isTaken = entry !== undefined && reader.bytes < PAGE_BYTES && take(reader, entry);
      reader.dueAt = isTaken ? nextTick(reader.localAt + POLL_MS, POLL_MS) : 0;
      reader.wake?.();
    }
  }

  async #wait(reader: Reader, isDue: boolean): Promise<void> {
    if (isDue) reader.dueAt = 0;
    this.#waiting.add(reader);
    this.#plan(reader.dueAt);
    await new Promise<void>((resolve) => (reader.wake = resolve));
    this.#waiting.delete(reader);
  }

  #plan(dueAt: number): void {
    if (dueAt >= this.#pollAt) return;
    clearTimeout(this.#timer);
    this.#pollAt = dueAt;
    const delayMs = Math.max(0, Math.ceil(dueAt - performance.now()));
    this.#timer = setTimeout(() => void this.#poll(), delayMs).unref();
  }

  async #poll(): Promise<void> {
    const now = Math.max(performance.now(), this.#pollAt);
    this.#pollAt = 0;
    const due = [...this.#waiting].filter(({ dueAt }) => dueAt <= now);
    const polled = [
      ...due.filter(({ dueAt }) => dueAt === 0).slice(0, BEHIND_MAX),
      ...due.filter(({ dueAt }) => dueAt > 0).slice(0, POLLED_MAX),
    ];
    for (const reader of polled) reader.dueAt = nextTick(now, this.#intervalMs(reader, now));
    try {
      const db = this.#db;
      // Readers at one position share a page.
      const groups = [
        ...Map.groupBy(
          polled,
          ({ ownerId, name, after }) => `${ownerId} ${after} ${name}`,
        ).values(),
      ];
      const cursors = groups.flatMap((group) => group.slice(0, 1).map((one) => ({ ...one })));
      const pages =
        due.length === 0 ? [] : await withPatientRetry(db, () => streamPages(db, cursors));
      groups.forEach((group, index) => {
        for (const reader of group) takePage(reader, pages[index] ?? { entries: [] }, now);
      });
    } catch (error) {
      for (const reader of polled) reader.failure = { error };
    }
    // A reader that wakes leaves `#waiting` and rejoins at its end, so the next poll takes first those that this one had no room for.
    for (const reader of polled) reader.wake?.();
    this.#pollAt = Infinity;
    for (const { dueAt } of this.#waiting) this.#plan(dueAt);
  }

  #intervalMs({ activeAt, localAt }: Reader, now: number): number {
    if (now - activeAt > IDLE_MS) return IDLE_POLL_MS;
    return this.#hasOthers() && now - localAt > IDLE_MS ? REMOTE_POLL_MS : POLL_MS;
  }
}

function nextTick(now: number, intervalMs: number): number {
  return (Math.floor(now / intervalMs) + 1) * intervalMs;
}

function takePage(reader: Reader, { entries, state }: StoredPage, now: number): void {
  // A gap means that the stream is being deleted.
  reader.state = entries.every((entry) => take(reader, entry)) ? state : null;
  if (entries.length === 0) return;
  const isBehind = entries.length === PAGE_ENTRIES_MAX || reader.bytes >= PAGE_BYTES;
  reader.dueAt = isBehind ? 0 : Math.min(reader.dueAt, nextTick(now, REMOTE_POLL_MS));
}

/** Buffers the part of an entry that is new to a reader. @returns false if entries before it are missing */
function take(reader: Reader, entry: StreamEntry): boolean {
  const position = reader.after + 1;
  const knownCount = position - entry.position;
  const count = entry.chunks.length || 1;
  if (knownCount < 0) return false;
  if (knownCount >= count) return true;
  reader.entries.push(
    knownCount === 0 ? entry : { ...entry, position, chunks: entry.chunks.slice(knownCount) },
  );
  reader.after += count - knownCount;
  reader.bytes += weightOf(entry.chunks);
  reader.activeAt = performance.now();
  // A repair may have reopened its owner.
  reader.state = undefined;
  return true;
}
