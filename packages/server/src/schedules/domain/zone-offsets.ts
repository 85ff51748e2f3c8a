/**
 * Offsets of time zones from UTC, read from `Temporal` once and kept as spans of constant offset. A rule asks for an offset many
 * times for each tick, and a span answers without allocating anything.
 *
 * Spans are found in blocks of about a year, when a rule first looks at them. A zone that does not change its clocks has spans
 * too: they end far from any change, and their neighbours have the same offset.
 */
import assert from "node:assert/strict";

import { ianaRules, systemVRules, type ZoneRules } from "./zone-rules.ts";

/** Seconds from `start` to before `end` with one offset from UTC. All in seconds. */
export interface OffsetSpan {
  readonly start: number;
  readonly end: number;
  readonly offset: number;
  /** Of the span before. */
  readonly before: number;
  /** Of the span after. */
  readonly after: number;
}

interface ClockChange {
  readonly second: number;
  readonly before: number;
  readonly after: number;
}

const BLOCK_SECONDS = 2 ** 25;

const zones = new Map<string, ZoneOffsets>();

/** The offsets of a zone that `Intl` knows. Names differ in case only by mistake, so they share a table. */
export function zoneOffsets(timeZone: string): ZoneOffsets {
  const key = timeZone.toLowerCase();
  let zone = zones.get(key);
  if (zone === undefined) {
    zone = new ZoneOffsets(timeZone);
    zones.set(key, zone);
  }
  return zone;
}

/**
 * Loads what all time zones share. The first formatter of a process takes 20 ms, and each later one 0.3 ms: a server makes the
 * first at its start, not while ticks wait.
 */
export function loadTimeZones(): void {
  zoneOffsets("Europe/London").spanAt(0);
}

export class ZoneOffsets {
  readonly #rules: ZoneRules;
  readonly #changes = new Map<number, readonly ClockChange[]>();
  readonly #spans = new Map<number, readonly OffsetSpan[]>();
  #latest: OffsetSpan;

  constructor(timeZone: string) {
    // `Intl` also knows names such as JST and US/Pacific-New, which stored schedules may have, and which `Temporal` refuses.
    const known = new Intl.DateTimeFormat("en-US", { timeZone }).resolvedOptions().timeZone;
    this.#rules = systemVRules(known) ?? ianaRules(known);
    this.#latest =
      timeZone === "UTC"
        ? { start: -Infinity, end: Infinity, offset: 0, before: 0, after: 0 }
        : { start: 0, end: 0, offset: 0, before: 0, after: 0 };
  }

  /** The span that a second since 1970 lies in. */
  spanAt(second: number): OffsetSpan {
    if (second >= this.#latest.start && second < this.#latest.end) return this.#latest;
    const block = Math.floor(second / BLOCK_SECONDS);
    let spans = this.#spans.get(block);
    if (spans === undefined) {
      spans = this.#findSpans(block);
      this.#spans.set(block, spans);
    }
    const span = spans.find(({ end }) => second < end);
    assert(span !== undefined && second >= span.start);
    this.#latest = span;
    return span;
  }

  /** The spans that cover a block. */
  #findSpans(block: number): readonly OffsetSpan[] {
    const earlier = this.#findChanges(block - 1);
    const changes = [...this.#findChanges(block), ...this.#findChanges(block + 1)];
    const spans: OffsetSpan[] = [];
    // Without a change in a neighbouring block, its middle is half a year from one.
    let last = earlier.at(-1);
    let start = last?.second ?? (block - 0.5) * BLOCK_SECONDS;
    for (const change of changes) {
      const { second: end, before: offset, after } = change;
      spans.push({ start, end, offset, before: last?.before ?? offset, after });
      last = change;
      start = end;
    }
    const end = (block + 1.5) * BLOCK_SECONDS;
    if (start < (block + 1) * BLOCK_SECONDS) {
      const offset = last?.after ?? this.#rules.offsetAt(start);
      spans.push({ start, end, offset, before: last?.before ?? offset, after: offset });
    }
    return spans;
  }

  #findChanges(block: number): readonly ClockChange[] {
    let changes = this.#changes.get(block);
    if (changes === undefined) {
      changes = findChanges(this.#rules, block * BLOCK_SECONDS);
      this.#changes.set(block, changes);
    }
    return changes;
  }
}

/** The clock changes of a block, after its first second and up to the first of the next. */
function findChanges(rules: ZoneRules, start: number): readonly ClockChange[] {
  const changes: ClockChange[] = [];
  let second = rules.changeAfter(start);
  for (; second <= start + BLOCK_SECONDS; second = rules.changeAfter(second))
    changes.push({ second, before: rules.offsetAt(second - 1), after: rules.offsetAt(second) });
  return changes;
}
