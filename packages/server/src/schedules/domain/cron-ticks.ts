/**
 * Turns the local times of a cron line into instants, across clock changes.
 *
 * Within a span of constant offset a local time is one instant. At the border of two spans the policy decides:
 *
 * - Clocks jump ahead: the skipped local times belong to the start of the later span, as the policy says.
 * - Clocks are set back: the repeated local times belong to the earlier span, the later one, or both. Each span therefore has
 *   one unbroken range of local times that count.
 *
 * A line that runs in every hour follows elapsed time: skipped times do not run, and repeated ones run twice. All
 * figures are in seconds.
 */
import { DAY_SECONDS, END_SECOND, FIRST_SECOND, showLocalTime } from "../../base/time/days.ts";
import { countLocal, nextLocal, type LocalPattern } from "./cron-search.ts";
import type { ClockChangePolicy } from "./rule.ts";
import type { ClockChangeMark, SkippedTime } from "./tick.ts";
import type { OffsetSpan, ZoneOffsets } from "./zone-offsets.ts";

/** One cron line of a rule, with what decides its instants. */
export interface CronTicks {
  readonly pattern: LocalPattern;
  readonly zone: ZoneOffsets;
  readonly skipped: NonNullable<ClockChangePolicy["skipped"]>;
  readonly doubled: NonNullable<ClockChangePolicy["doubled"]>;
}

const ALL_HOURS = 0xff_ffff;

export function cronTicks(
  pattern: LocalPattern,
  zone: ZoneOffsets,
  { skipped = "run_at_jump", doubled = "first" }: ClockChangePolicy = {},
): CronTicks {
  const isEveryHour = pattern.line.hours === ALL_HOURS;
  return {
    pattern,
    zone,
    skipped: isEveryHour ? "skip" : skipped,
    doubled: isEveryHour ? "both" : doubled,
  };
}

/** The first instant from `from` on and before `until`. */
export function nextInstant(ticks: CronTicks, from: number, until: number): number | undefined {
  const end = Math.min(until, END_SECOND);
  let at = Math.max(from, FIRST_SECOND);
  while (at < end) {
    const span = ticks.zone.spanAt(at);
    const moved = nextMoved(ticks, span, at);
    const first = Math.max(at + span.offset, firstCounted(ticks, span));
    const local = nextLocal(ticks.pattern, first, end + DAY_SECONDS);
    const isInSpan = local !== undefined && local < endCounted(ticks, span);
    const found = Math.min(moved ?? Infinity, isInSpan ? local - span.offset : Infinity);
    if (found < Infinity) return found < end ? found : undefined;
    at = span.end;
    // The next match may be years away: go there, unless the next span repeats local times from before `first`.
    if (span.end + span.after >= first) at = Math.max(at, (local ?? Infinity) - 2 * DAY_SECONDS);
  }
  return undefined;
}

/** How many instants lie from `from` on and before `until`. It takes time by clock changes and months, not by instants. */
export function countInstants(ticks: CronTicks, from: number, until: number): number {
  const end = Math.min(until, END_SECOND);
  let count = 0;
  for (let at = Math.max(from, FIRST_SECOND); at < end;) {
    const span = ticks.zone.spanAt(at);
    const first = Math.max(at + span.offset, firstCounted(ticks, span));
    const last = Math.min(end + span.offset, endCounted(ticks, span));
    count += countLocal(ticks.pattern, first, last);
    for (
      let moved = nextMoved(ticks, span, at);
      moved !== undefined && moved < end;
      moved = nextMoved(ticks, span, moved + 1)
    ) {
      // A moved time may meet one that runs there anyway.
      if (!isLocal(ticks.pattern, moved + span.offset)) count += 1;
    }
    at = span.end;
  }
  return count;
}

/** What a clock change did to an instant of the line; undefined when nothing, or when it is none of the line's. */
export function clockChangeAt(ticks: CronTicks, second: number): ClockChangeMark | undefined {
  const span = ticks.zone.spanAt(second);
  const local = second + span.offset;
  const isNearChange =
    local >= span.end + span.after || second < span.start + Math.abs(span.offset - span.before);
  if (!isNearChange) return undefined;
  if (isLocal(ticks.pattern, local) && local >= firstCounted(ticks, span)) {
    const localTime = showLocalTime(local);
    if (local >= span.end + span.after) return { kind: "first_of_two", localTime };
    if (local < span.start + span.before) return { kind: "second_of_two", localTime };
    return undefined;
  }
  if (nextMoved(ticks, span, second) !== second) return undefined;
  const from = ticks.skipped === "shift" ? second + span.before : span.start + span.before;
  const skipped = nextLocal(ticks.pattern, from, span.start + span.offset);
  return skipped === undefined ? undefined : { kind: "moved", localTime: showLocalTime(skipped) };
}

/**
 * The first `limit` local times that clocks jumped over from `from` on and before `until`, and that the policy leaves out. A line
 * that runs in every hour misses none: it follows elapsed time.
 */
export function skippedTimes(
  { pattern, zone, skipped }: CronTicks,
  from: number,
  until: number,
  limit: number,
): readonly SkippedTime[] {
  const times: SkippedTime[] = [];
  if (skipped !== "skip" || pattern.line.hours === ALL_HOURS) return times;
  const end = Math.min(until, END_SECOND);
  for (let at = Math.max(from, FIRST_SECOND); at < end && times.length < limit;) {
    const { start, end: spanEnd, offset, before } = zone.spanAt(at);
    let local = start === at ? nextLocal(pattern, start + before, start + offset) : undefined;
    while (local !== undefined && times.length < limit) {
      times.push({ jumpMs: start * 1_000, localTime: showLocalTime(local) });
      local = nextLocal(pattern, local + 1, start + offset);
    }
    at = spanEnd;
  }
  return times;
}

/** The first local time that a span counts. */
function firstCounted({ doubled }: CronTicks, span: OffsetSpan): number {
  return span.start + (doubled === "first" ? Math.max(span.offset, span.before) : span.offset);
}

/** The end of the local times that a span counts. */
function endCounted({ doubled }: CronTicks, span: OffsetSpan): number {
  return span.end + (doubled === "last" ? Math.min(span.offset, span.after) : span.offset);
}

/** The first instant from `from` on at which a time runs that the jump at the start of a span skipped. */
function nextMoved(ticks: CronTicks, span: OffsetSpan, from: number): number | undefined {
  const { start, offset, before } = span;
  const jump = offset - before;
  if (jump <= 0 || from >= start + jump) return undefined;
  switch (ticks.skipped) {
    case "skip":
      return undefined;
    case "run_at_jump": {
      if (from > start) return undefined;
      return nextLocal(ticks.pattern, start + before, start + offset) === undefined
        ? undefined
        : start;
    }
    case "shift": {
      const local = nextLocal(ticks.pattern, Math.max(from, start) + before, start + offset);
      return local === undefined ? undefined : local - before;
    }
  }
}

function isLocal(pattern: LocalPattern, local: number): boolean {
  return nextLocal(pattern, local, local + 1) !== undefined;
}
