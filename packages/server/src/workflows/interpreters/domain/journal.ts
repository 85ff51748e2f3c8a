/**
 * The journal of an interpreted run in memory. It tracks the entries that a decision changes, so that only those are written.
 *
 * A journal is cached between decisions. Headers and small payloads stay in memory. Large payloads are read on demand and dropped after the
 * decision, so that a few runs with large outputs do not evict the other journals. journals.ts bounds the cache as a whole.
 */
import { readJson } from "../../../base/json/exact-json.ts";

/** What an interpreter keeps about one piece of work, without payloads. */
export interface EntryHeader {
  readonly number: number;
  /** Its latest job. */
  readonly jobId?: string | undefined;
}

export type Side = "input" | "output";

/** Payloads are JSON texts. In an entry that was read, null means too large to come with the header. In one to write, it means unchanged. */
export interface Entry extends Readonly<Record<Side, string | null>> {
  readonly head: EntryHeader;
}

/** Reads large payloads, by the numbers of their entries. */
export type ReadPayloads = (
  numbers: readonly number[],
  side: Side,
) => Promise<ReadonlyMap<number, string>>;

/**
 * Larger payloads are read when a decision needs them, and forgotten after it. `entryList` compares this number with a payload's bytes, but
 * the journal compares it with characters.
 */
export const SMALL_PAYLOAD_BYTES_MAX = 2_048;
/** About the memory that an entry takes besides its payloads. */
const HEAD_CHARACTERS = 400;

export class Journal {
  readonly #heads = new Map<number, EntryHeader>();
  readonly #texts = { input: new Map<number, string>(), output: new Map<number, string>() };
  readonly #changed = new Map<number, Partial<Record<Side, string>>>();
  readonly #removed = new Set<number>();
  #large: (readonly [Side, number])[] = [];
  #characters = 0;

  /** @param entries in the order of their numbers */
  constructor(entries: readonly Entry[]) {
    for (const { head, input, output } of entries) {
      this.#heads.set(head.number, head);
      if (input !== null) this.#know("input", head.number, input);
      if (output !== null) this.#know("output", head.number, output);
    }
  }

  /** An estimate of the memory that the journal needs between decisions. */
  get characters(): number {
    return this.#characters + this.#heads.size * HEAD_CHARACTERS;
  }

  heads(): IterableIterator<EntryHeader> {
    return this.#heads.values();
  }

  head(number: number): EntryHeader | undefined {
    return this.#heads.get(number);
  }

  /** Adds an entry, or notes that its header has changed. @param payloads JSON texts; absent ones stay */
  put(head: EntryHeader, payloads: Partial<Record<Side, string>> = {}): void {
    const { number } = head;
    this.#heads.set(number, head);
    // Removed entries are deleted after the others are written, so an entry that this decision has removed earlier would be lost.
    this.#removed.delete(number);
    this.#changed.set(number, { ...this.#changed.get(number), ...payloads });
    if (payloads.input !== undefined) this.#know("input", number, payloads.input);
    if (payloads.output !== undefined) this.#know("output", number, payloads.output);
  }

  remove(number: number): void {
    for (const map of [this.#heads, this.#changed]) map.delete(number);
    this.#forget("input", number);
    this.#forget("output", number);
    this.#removed.add(number);
  }

  /** The inputs or outputs of entries as JSON texts, in the order of `numbers`. Those that are not in memory are read in one call. */
  async texts(numbers: readonly number[], side: Side, read: ReadPayloads): Promise<string[]> {
    const texts = this.#texts[side];
    const missing = numbers.filter((number) => !texts.has(number));
    if (missing.length > 0) {
      for (const [number, text] of await read(missing, side)) this.#know(side, number, text);
    }
    return numbers.map((number) => texts.get(number) ?? "{}");
  }

  /** Ends a decision: returns what must be written, and drops the large payloads from memory. */
  takeChanges(): { readonly entries: readonly Entry[]; readonly removed: readonly number[] } {
    const entries = [...this.#changed].flatMap(([number, { input = null, output = null }]) => {
      const head = this.#heads.get(number);
      return head === undefined ? [] : [{ head: { ...head }, input, output }];
    });
    const removed = [...this.#removed];
    for (const [side, number] of this.#large.splice(0)) this.#forget(side, number);
    this.#changed.clear();
    this.#removed.clear();
    return { entries, removed };
  }

  #know(side: Side, number: number, text: string): void {
    this.#forget(side, number);
    this.#texts[side].set(number, text);
    this.#characters += text.length;
    // `takeChanges` drops these payloads. That is an optimisation, and changes no result. If they stayed, they would count for the cache's
    // bound and evict other runs' journals, which the next decisions about those runs would have to read again.
    if (text.length > SMALL_PAYLOAD_BYTES_MAX) this.#large.push([side, number]);
  }

  #forget(side: Side, number: number): void {
    this.#characters -= this.#texts[side].get(number)?.length ?? 0;
    this.#texts[side].delete(number);
  }
}

export function readHeader(number: number, text: string): EntryHeader {
  return Object.assign({ number }, readJson(text));
}
