/**
 * The pending entries of one namespace, in the order in which they were written.
 *
 * An entry is sent only when no earlier one that it could affect is left in the table. That needs no lock between relays: a relay that sees
 * an entry also sees those of its transaction, and those committed before it. An entry that has to wait is parked, so that claims
 * pass over it, and the relay that parked it makes it due again. If that relay dies, the parking ends by itself.
 */
import { HEAP_BYTES } from "../base/memory/heap.ts";
import {
  ACROSS_TASKS,
  CHANGED_ORDER,
  HeldKeys,
  NO_KEYS,
  type Holder,
  type OrderKeys,
  type Waiter,
} from "./held-keys.ts";
import {
  headList,
  HEADS_MAX,
  outlineList,
  outlineOf,
  parkedLast,
  parkedWake,
  type EntryOutline,
  type Head,
  type HeadFilter,
} from "./line-store.ts";
import { CLAIM_ENTRIES_MAX, type ClaimedEntry, type OutboxPool } from "./store.ts";

/** See the message `GetOrderKeysResponse`. */
export interface VersionedKeys {
  readonly entries: readonly OrderKeys[];
  readonly version: string;
}

export interface LineOptions {
  readonly pool: OutboxPool;
  readonly namespace: string;
  readonly keysOf: (entries: readonly EntryOutline[]) => Promise<VersionedKeys>;
  /** Whether an entry is known to await no key. A claim of only such entries skips `keysOf`. */
  readonly isIndependent?: (entry: EntryOutline) => boolean;
}

export type KeyedEntry<Entry> = Entry & Holder;

/** Interval between scans for parked entries that another relay has unblocked. */
const WAKE_MS = { min: 10, max: 1_000 };
/** After a scan, the pause is this many times its duration, so that scans of a long backlog take at most a fifth of the time. */
const REST_TIMES = 4;
const CACHE_BYTES_MAX = HEAP_BYTES / 16;
const CACHED_ENTRY_BYTES = 200;

/** Keys as JSON, by version and entry, for all lines of the process. Without it, each claim would read the inputs of all that wait. */
const cache = { texts: new Map<string, string>(), bytes: 0 };

export class Line {
  readonly #options: LineOptions;
  #wakeAtMs = Infinity;
  #restUntilMs = 0;
  #wakeMs = WAKE_MS.min;

  constructor(options: LineOptions) {
    this.#options = options;
  }

  /** When {@link wake} has something to do, by `performance.now()`. */
  get wakeAtMs(): number {
    return this.#wakeAtMs;
  }

  /** Says that an entry was parked, or that one is gone which others may wait for. */
  note(change: "parked" | "gone"): void {
    this.#wakeAtMs = Math.min(this.#wakeAtMs, change === "gone" ? 0 : this.#restUntilMs);
    this.#wakeMs = WAKE_MS.min;
  }

  /** @returns the entries in their order, and what the others before them hold */
  async order<Entry extends ClaimedEntry>(
    claimed: readonly Entry[],
  ): Promise<{ readonly entries: readonly KeyedEntry<Entry>[]; readonly held: HeldKeys }> {
    const outlines = claimed.map(outlineOf);
    const { keysOf, isIndependent } = this.#options;
    const isPlain =
      isIndependent &&
      claimed.every(({ isReordered }) => !isReordered) &&
      outlines.every(isIndependent);
    const { entries: keys, version } = isPlain
      ? { entries: outlines.map(() => NO_KEYS), version: "" }
      : await keysOf(outlines);
    const entries = claimed
      .flatMap((entry, index) => (keys[index] ? keyed(entry, keys[index]) : []))
      .sort((one, other) => one.position - other.position);
    // The keys of entries other than jobs depend on which runs exist. With stale keys, `wake` would leave an entry parked, or wake it in a
    // loop.
    for (const { id, kind } of claimed) if (kind !== "job") cache.texts.delete(version + id);
    const ids = claimed.map(({ id }) => id);
    return { entries, held: await this.heldBefore(entries, version, ids) };
  }

  /** The keys that earlier entries hold, as far as these waiters need them. Runs no query if they await nothing. */
  async heldBefore(
    all: readonly Waiter[],
    version: string,
    exceptIds: readonly string[] = [],
  ): Promise<HeldKeys> {
    const waiters = all.filter(({ awaits }) => awaits.length > 0);
    if (waiters.length === 0) return new HeldKeys();
    const before = waiters.reduce((last, { position }) => Math.max(last, position), 0);
    const read = async (jobs: HeadFilter["jobs"]) => {
      const held = new HeldKeys();
      let hasParked = false;
      for await (const entry of this.#walk({ before, exceptIds, jobs }, version, held)) {
        held.add(entry, entry.errorCode);
        hasParked ||= entry.isParked;
      }
      return { held, hasParked };
    };
    // Job entries are read only if a waiter can wait for them, so that a backlog of jobs does not slow down other entries.
    const isAwaited = (prefix: string): boolean =>
      waiters.some(({ awaits }) => awaits.some((key) => key.startsWith(prefix)));
    if (isAwaited("j")) return (await read("all")).held;
    const { held, hasParked } = await read(isAwaited("~j") ? "unrefused" : "none");
    // A parked entry holds fewer keys if it waits for a refused job. So before it blocks a waiter, the jobs are read too.
    const isInDoubt = hasParked && waiters.some((one) => held.blockerOf(one) !== undefined);
    return isInDoubt ? (await read("all")).held : held;
  }

  /** Makes parked entries due once nothing blocks them but each other, at most as many as one claim takes. */
  async wake(): Promise<void> {
    const { pool, namespace, keysOf } = this.#options;
    const startMs = performance.now();
    if (startMs < this.#wakeAtMs) return;
    // Set first, so that after a failed scan, claims continue until the next scan.
    this.#wakeAtMs = startMs + WAKE_MS.max;
    const last = await parkedLast(pool, namespace);
    if (last === undefined) {
      this.#wakeAtMs = Infinity;
      return;
    }
    const { version } = await keysOf([]);
    const held = new HeldKeys();
    const ids: string[] = [];
    const filter = { before: last + 1, exceptIds: [], jobs: "all" } as const;
    for await (const entry of this.#walk(filter, version, held)) {
      if (!entry.isParked || held.blockerOf(entry) !== undefined) held.add(entry, entry.errorCode);
      else if (ids.push(entry.id) === CLAIM_ENTRIES_MAX) break;
    }
    if (ids.length > 0) await parkedWake(pool, ids);
    const nowMs = performance.now();
    this.#restUntilMs = nowMs + REST_TIMES * (nowMs - startMs);
    this.#wakeAtMs = Math.max(nowMs + this.#wakeMs, this.#restUntilMs);
    this.#wakeMs = ids.length > 0 ? WAKE_MS.min : Math.min(WAKE_MS.max, 2 * this.#wakeMs);
  }

  /** Yields the matching entries in order, with their keys. Ends when `held` is closed, and closes it if the keys' version changes. */
  async *#walk(
    filter: HeadFilter,
    version: string,
    held: HeldKeys,
  ): AsyncGenerator<KeyedEntry<Head>> {
    const { pool, namespace } = this.#options;
    for (let after = 0; ;) {
      const heads = await headList(pool, namespace, after, filter);
      const keys = await this.#keysOf(heads, version);
      for (const head of heads) {
        if (keys === undefined) held.close(head);
        if (held.isClosed) return;
        const own = keys?.get(head.id);
        if (own !== undefined) yield keyed(head, own);
        after = head.position;
      }
      if (heads.length < HEADS_MAX) return;
    }
  }

  /** The keys of those entries that still exist. @returns undefined if the version has changed */
  async #keysOf(
    heads: readonly Head[],
    version: string,
  ): Promise<ReadonlyMap<string, OrderKeys> | undefined> {
    const { pool, keysOf } = this.#options;
    const keys = new Map<string, OrderKeys>();
    for (const { id } of heads) {
      const text = cache.texts.get(version + id);
      // oxlint-disable-next-line typescript/no-unsafe-argument -- only `remember` writes these texts
      if (text !== undefined) keys.set(id, JSON.parse(text));
    }
    for (;;) {
      const missing = heads.flatMap(({ id }) => (keys.has(id) ? [] : id));
      const outlines = missing.length === 0 ? [] : await outlineList(pool, missing);
      if (outlines.length === 0) return keys;
      const answer = await keysOf(outlines);
      for (const [index, { id }] of outlines.entries()) {
        const own = answer.entries[index];
        if (own === undefined || answer.version !== version) return undefined;
        keys.set(id, own);
        remember(version + id, JSON.stringify(own));
      }
    }
  }
}

function remember(name: string, text: string): void {
  cache.bytes += CACHED_ENTRY_BYTES + text.length;
  if (cache.bytes > CACHE_BYTES_MAX) {
    cache.texts.clear();
    cache.bytes = 0;
  }
  cache.texts.set(name, text);
}

/** A plugin can give a job other ordered keys than its entry has. Such a job follows all earlier jobs, and the events that start ordered jobs. */
function keyed<Entry extends Omit<Head, "isParked" | "isQuarantined">>(
  entry: Entry,
  keys: OrderKeys,
): KeyedEntry<Entry> {
  const { kind, name, isReordered = false } = entry;
  if (kind !== "job" && !keys.isOrdered) return { ...entry, ...keys };
  const own = [`j ${name}`, ACROSS_TASKS];
  // Without middleware, only a new limit reorders a job, and its keys are right once they say that it is ordered.
  const isUnforeseen = isReordered && (!keys.isOrdered || keys.awaits.includes(CHANGED_ORDER));
  return {
    ...entry,
    holds: [...keys.holds, ...own, ...(isUnforeseen ? [CHANGED_ORDER] : [])],
    awaits: isUnforeseen ? [...keys.awaits, ...own] : keys.awaits,
    isOrdered: keys.isOrdered || isUnforeseen,
  };
}
