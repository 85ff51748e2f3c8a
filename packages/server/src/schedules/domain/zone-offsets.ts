/**
 * Offsets of time zones from UTC, read from `Intl` once and kept as spans of constant offset: a formatter takes 2 µs for each
 * question, a span a few nanoseconds.
 *
 * Spans are found in blocks of about a year, when a rule first looks at them. A zone that does not change its clocks has spans
 * too: they end far from any change, and their neighbours have the same offset.
 */
import assert from "node:assert/strict";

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
/** 6 days. From 2000 on, no zone went back to an earlier offset within less than 6.9. */
const STEP_SECONDS = BLOCK_SECONDS / 64;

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
  readonly #timeZone: string;
  readonly #changes = new Map<number, readonly ClockChange[]>();
  readonly #spans = new Map<number, readonly OffsetSpan[]>();
  #latest: OffsetSpan;

  constructor(timeZone: string) {
    this.#timeZone = timeZone;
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
      const offset = last?.after ?? readOffset(formatterOf(this.#timeZone), start);
      spans.push({ start, end, offset, before: last?.before ?? offset, after: offset });
    }
    return spans;
  }

  #findChanges(block: number): readonly ClockChange[] {
    let changes = this.#changes.get(block);
    if (changes === undefined) {
      changes = findChanges(formatterOf(this.#timeZone), block * BLOCK_SECONDS);
      this.#changes.set(block, changes);
    }
    return changes;
  }
}

/** The clock changes of a block, after its first second and up to the first of the next. */
function findChanges(formatter: Intl.DateTimeFormat, start: number): readonly ClockChange[] {
  const changes: ClockChange[] = [];
  let before = readOffset(formatter, start);
  for (let end = start + STEP_SECONDS; end <= start + BLOCK_SECONDS; end += STEP_SECONDS) {
    const after = readOffset(formatter, end);
    if (after !== before) {
      changes.push({ second: findChange(formatter, end - STEP_SECONDS, end), before, after });
    }
    before = after;
  }
  return changes;
}

/** The first second with the offset of `end`. */
function findChange(formatter: Intl.DateTimeFormat, start: number, end: number): number {
  const offset = readOffset(formatter, end);
  let low = start;
  let high = end;
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2);
    if (readOffset(formatter, middle) === offset) high = middle;
    else low = middle;
  }
  return high;
}

// A formatter takes 0.3 ms to make and much memory to keep; one search asks for the same zone again and again.
let latestFormatter: { timeZone: string; formatter: Intl.DateTimeFormat } | undefined;

function formatterOf(timeZone: string): Intl.DateTimeFormat {
  if (latestFormatter?.timeZone !== timeZone) {
    const formatter = new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
    latestFormatter = { timeZone, formatter };
  }
  return latestFormatter.formatter;
}

const OFFSET = /GMT(?:([+-])(\d\d):(\d\d)(?::(\d\d))?)?$/;

function readOffset(formatter: Intl.DateTimeFormat, second: number): number {
  const text = formatter.format(second * 1_000);
  const match = OFFSET.exec(text);
  assert(match !== null, text);
  const [, sign, hours = 0, minutes = 0, seconds = 0] = match;
  const offset = Number(hours) * 3_600 + Number(minutes) * 60 + Number(seconds);
  return sign === "-" ? -offset : offset;
}
