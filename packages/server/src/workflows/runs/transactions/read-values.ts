/**
 * Reads the values that the decider of graphs asks for from the rows of a run. The reads are bounded: a step that refers to the outputs of
 * very many branches fails, instead of exhausting the server's memory.
 */
import { readJson } from "../../../base/json/exact-json.ts";
import { RUN_GATHERED_BYTES_MAX } from "../../../base/limits.ts";
import type { Db } from "../../../db/db.ts";
import { valueKey, type KnownValue, type ValueRef } from "../domain/decision.ts";
import { runValueRead, runValueSizes } from "../store/run-value.ts";
import { runInput, type RunRow } from "../store/run.ts";

/**
 * Bounds all values that one decision reads. Its budget normally ends it long before; only a single step that reads very many gets here.
 */
const DECISION_BYTES_MAX = 4 * RUN_GATHERED_BYTES_MAX;
/** Maximum number of values that are read without a size query: each is bounded as a payload. */
const UNSIZED_MAX = 8;
const CACHED_CHARACTERS_MAX = 16 * 1024 * 1024;

/**
 * Parsed lists and inputs. Without it, a run would read its whole list again for each item. lru-cache 11.5 would do the same, but would
 * add 3.2 MiB to every install.
 */
export class ValueCache {
  /** The least recently used first. */
  readonly #values = new Map<string, KnownValue>();
  #characters = 0;

  get(key: string): KnownValue | undefined {
    const known = this.#values.get(key);
    if (known !== undefined && this.#values.delete(key)) this.#values.set(key, known);
    return known;
  }

  add(key: string, known: KnownValue): void {
    if (this.#values.has(key)) return;
    this.#values.set(key, known);
    this.#characters += known.characters;
    for (const [oldest, { characters }] of this.#values) {
      if (this.#characters <= CACHED_CHARACTERS_MAX) break;
      this.#values.delete(oldest);
      this.#characters -= characters;
    }
  }
}

/** Reads the values of one locked run for one decision, and remembers them. */
export class ValueReader {
  readonly #row: RunRow;
  readonly #cache: ValueCache;
  readonly #known = new Map<string, KnownValue>();
  #bytes = 0;

  constructor(row: RunRow, cache: ValueCache) {
    this.#row = row;
    this.#cache = cache;
  }

  /** A value that is already in memory. One from the cache has 0 characters, so it costs nothing of the decision's budget. */
  readonly known = (ref: ValueRef): KnownValue | undefined => {
    const cached = ref.version === undefined ? undefined : this.#cache.get(this.#cacheKey(ref));
    return cached === undefined ? this.#known.get(valueKey(ref)) : { ...cached, characters: 0 };
  };

  /** Reads the first value unless it is too large, and as many of the others as fit beside it. */
  async read(tx: Db, refs: readonly ValueRef[]): Promise<void> {
    const [first] = refs;
    if (first?.what === "input") {
      const text = await runInput(tx, this.#row);
      return this.#add(first, { value: readJson(text), characters: text.length });
    }
    // An optimisation: a few single values are read without asking for their sizes first.
    const isSmall =
      refs.length <= UNSIZED_MAX &&
      first?.what !== "branches" &&
      this.#bytes < RUN_GATHERED_BYTES_MAX;
    const fitting = isSmall ? refs : await this.#fitting(tx, refs);
    const rows = Map.groupBy(
      fitting.length === 0 ? [] : await runValueRead(tx, this.#row.id, fitting),
      ({ n }) => n,
    );
    for (const [index, ref] of fitting.entries()) {
      const values: unknown[] = [];
      let characters = 0;
      for (const { branch, value } of rows.get(index + 1) ?? []) {
        values[ref.what === "branches" ? branch : 0] = readJson(value);
        characters += value.length;
      }
      this.#add(ref, { value: ref.what === "branches" ? values : (values[0] ?? null), characters });
    }
  }

  /** The longest prefix of `refs` that fits the bounds. */
  async #fitting(tx: Db, refs: readonly ValueRef[]): Promise<readonly ValueRef[]> {
    const sizes = new Map(
      (await runValueSizes(tx, this.#row.id, refs)).map(({ n, bytes }) => [n - 1, bytes]),
    );
    let room = Math.min(RUN_GATHERED_BYTES_MAX, DECISION_BYTES_MAX - this.#bytes);
    // `room` only shrinks, so once it is negative all later references are left out. The decider asks for them again if it needs them.
    const fitting = refs.filter((_ref, index) => (room -= sizes.get(index) ?? 0) >= 0);
    const [first] = refs;
    // The first value alone is too large. It is recorded without content, so that the decider fails the step instead of asking for it for
    // ever.
    if (first !== undefined && fitting.length === 0) {
      this.#known.set(valueKey(first), { characters: this.#bytes + (sizes.get(0) ?? 0) });
    }
    return fitting;
  }

  #add(ref: ValueRef, known: KnownValue): void {
    this.#bytes += known.characters;
    this.#known.set(valueKey(ref), known);
    if (ref.version !== undefined) this.#cache.add(this.#cacheKey(ref), known);
  }

  /**
   * The cache outlives decisions, and nothing is ever invalidated. Without the generation and the version in the key, a restarted run or
   * the next iteration of a loop could go through the list of an earlier one.
   */
  #cacheKey(ref: ValueRef): string {
    return `${this.#row.id} ${this.#row.generation} ${valueKey(ref)} ${ref.version}`;
  }
}
