/**
 * Makes a rule ready for questions: its next tick, the one before, all in a range, and how many those are.
 *
 * Everything follows from one function, the first tick from an instant on. Answers depend on nothing but the rule, its calendars
 * and the schedule's seed, so every server gives the same ones.
 */
import assert from "node:assert/strict";
import { hash } from "node:crypto";

import { END_SECOND, FIRST_SECOND } from "../../base/time/days.ts";
import { openHoursOf, type OpenHours } from "./calendars.ts";
import {
  clockChangeAt,
  countInstants,
  cronTicks,
  nextInstant,
  skippedTimes,
  type CronTicks,
} from "./cron-ticks.ts";
import { customTicks, NO_KINDS, type CustomKinds } from "./custom-ticks.ts";
import { countOfInterval, nextOfInterval, type IntervalTicks } from "./interval-ticks.ts";
import { parseCron, splitZone } from "./parse-cron.ts";
import type { Calendar, ScheduleRule } from "./rule.ts";
import type { ClockChangeMark, SkippedTime, Tick } from "./tick.ts";
import { zoneOffsets, type ZoneOffsets } from "./zone-offsets.ts";

/** A number of ticks. When counting them all would take too long, `count` is a lower bound. */
export interface TickCount {
  readonly count: number;
  readonly isExact: boolean;
}

/** A rule that answers questions. All instants are nominal ones, in milliseconds since 1970. */
export interface CompiledRule {
  /** The first tick after an instant. */
  next(afterMs: number): Tick | undefined;
  /** The last tick before an instant. */
  previous(beforeMs: number): Tick | undefined;
  /** The first `limit` ticks from `fromMs` on and before `toMs`. */
  between(fromMs: number, toMs: number, limit: number): readonly Tick[];
  /** How many ticks lie from `fromMs` on and before `toMs`. */
  count(fromMs: number, toMs: number): TickCount;
  /** For previews: the first `limit` local times that a clock change from `fromMs` on and before `toMs` left out. */
  skippedTimes(fromMs: number, toMs: number, limit: number): readonly SkippedTime[];
  /** How much later than its nominal instant each tick is due. */
  readonly spreadOffsetMs: number;
}

/** The ticks of a rule without its bounds. */
interface Source {
  next(fromMs: number, untilMs: number): number | undefined;
  /** Undefined when only a walk over the ticks can tell. */
  count(fromMs: number, untilMs: number): number | undefined;
  clockChangeAt(ms: number): ClockChangeMark | undefined;
  skippedTimes(fromMs: number, untilMs: number, limit: number): readonly SkippedTime[];
}

/** Steps of a walk that counts ticks: a millisecond for two lines, ten for the most that a rule may have. */
const COUNT_STEPS_MAX = 1_000;

/**
 * @param rule      one that `checkRule` accepted
 * @param calendars at least those that the rule names
 * @param seed      the schedule's id: decides its place in the spread window
 * @param kinds     of custom rules. Compiling does not call them, so only questions can fail
 */
export function compileRule(
  rule: ScheduleRule,
  calendars: readonly Calendar[],
  seed: string,
  kinds: CustomKinds = NO_KINDS,
): CompiledRule {
  const source = sourceOf(rule, calendars, kinds);
  const startMs = Math.max(instantOf(rule.startAt) ?? 0, FIRST_SECOND * 1_000);
  let knownEndMs: number | undefined;
  const bounded = (ms: number): number =>
    Math.min(ms, (knownEndMs ??= endOf(rule, source, startMs)));
  const spreadOffsetMs = spreadOffset(rule.spreadMs ?? 0, seed);

  const find = (fromMs: number, untilMs: number): number | undefined =>
    source.next(Math.max(fromMs, startMs), bounded(untilMs));
  const tickAt = (nominalMs: number): Tick => {
    const clockChange = source.clockChangeAt(nominalMs);
    const tick = { nominalMs, dueMs: nominalMs + spreadOffsetMs };
    return clockChange === undefined ? tick : { ...tick, clockChange };
  };

  return {
    spreadOffsetMs,
    next(afterMs) {
      const foundMs = find(afterMs + 1, Infinity);
      return foundMs === undefined ? undefined : tickAt(foundMs);
    },
    previous(beforeMs) {
      const foundMs = findLast(find, startMs, bounded(beforeMs));
      return foundMs === undefined ? undefined : tickAt(foundMs);
    },
    between(fromMs, toMs, limit) {
      const ticks: Tick[] = [];
      let nominalMs = find(fromMs, toMs);
      while (nominalMs !== undefined && ticks.length < limit) {
        ticks.push(tickAt(nominalMs));
        nominalMs = find(nominalMs + 1, toMs);
      }
      return ticks;
    },
    count(fromMs, toMs) {
      const exact = source.count(Math.max(fromMs, startMs), bounded(toMs));
      if (exact !== undefined) return { count: exact, isExact: true };
      let count = 0;
      let nominalMs = find(fromMs, toMs);
      while (nominalMs !== undefined && count < COUNT_STEPS_MAX) {
        count += 1;
        nominalMs = find(nominalMs + 1, toMs);
      }
      return { count, isExact: nominalMs === undefined };
    },
    skippedTimes: (fromMs, toMs, limit) =>
      source.skippedTimes(Math.max(fromMs, startMs), bounded(toMs), limit),
  };
}

function sourceOf(rule: ScheduleRule, calendars: readonly Calendar[], kinds: CustomKinds): Source {
  const zone = zoneOffsets(rule.timeZone ?? "UTC");
  const openHours = openHoursOf(rule.calendars, calendars);
  if (rule.cron !== undefined) return cronSource(rule, rule.cron, zone, openHours);
  if (rule.every !== undefined) {
    const { intervalMs, anchorAt } = rule.every;
    return intervalSource({ intervalMs, anchorMs: instantOf(anchorAt) ?? 0, openHours, zone });
  }
  const isOpen = (ms: number): boolean => {
    const second = Math.floor(ms / 1_000);
    const local = second + zone.spanAt(second).offset;
    return openHours === undefined || openHours.nextOpen(local, local + 1) === local;
  };
  if (rule.custom === undefined)
    return instantSource((rule.at ?? []).map(Date.parse).filter(isOpen));
  const next = customTicks(rule.custom, kinds, rule.timeZone ?? "UTC", isOpen);
  return { ...instantSource([]), next, count: () => undefined };
}

function cronSource(
  { dialect = "standard", clockChange, calendars }: ScheduleRule,
  texts: readonly string[],
  zone: ZoneOffsets,
  openHours: OpenHours | undefined,
): Source {
  const lines = texts.map((text) => {
    const { line, timeZone } = splitZone(text);
    const parsed = parseCron(line, dialect);
    assert(parsed.kind === "line", `Cron line ${text} was not checked.`);
    const isMovedToNextDay = calendars?.isMovedToNextDay === true && openHours !== undefined;
    const ownZone = timeZone === undefined ? zone : zoneOffsets(timeZone);
    return cronTicks({ line: parsed.line, openHours, isMovedToNextDay }, ownZone, clockChange);
  });
  const [only] = lines;
  const searches = lines.map(searchOf);
  return {
    next: (fromMs, untilMs) => nextOfLines(searches, fromMs, untilMs),
    count: (fromMs, untilMs) =>
      only !== undefined && lines.length === 1
        ? countInstants(only, Math.ceil(fromMs / 1_000), Math.ceil(untilMs / 1_000))
        : undefined,
    clockChangeAt(ms) {
      for (const line of lines) {
        const mark = clockChangeAt(line, ms / 1_000);
        if (mark !== undefined) return mark;
      }
      return undefined;
    },
    skippedTimes: (fromMs, untilMs, limit) =>
      lines
        .flatMap((line) =>
          skippedTimes(line, Math.ceil(fromMs / 1_000), Math.ceil(untilMs / 1_000), limit),
        )
        .sort((a, b) => a.jumpMs - b.jumpMs)
        .slice(0, limit),
  };
}

/** The first second from `from` on and before `until`, if there is one. */
type Search = (from: number, until: number) => number | undefined;

/** Remembers the latest gap between ticks: a line that ticks rarely is not searched again for each tick of the others. */
function searchOf(line: CronTicks): Search {
  let start = 0;
  let end = 0;
  let hasTickAtEnd = false;
  return (from, until) => {
    const isKnown = from >= start && (hasTickAtEnd ? from <= end : until <= end);
    if (!isKnown) {
      const found = nextInstant(line, from, until);
      start = from;
      end = found ?? until;
      hasTickAtEnd = found !== undefined;
    }
    return hasTickAtEnd && end < until ? end : undefined;
  };
}

function nextOfLines(
  searches: readonly Search[],
  fromMs: number,
  untilMs: number,
): number | undefined {
  const from = Math.ceil(fromMs / 1_000);
  let until = Math.ceil(untilMs / 1_000);
  let first: number | undefined;
  for (const search of searches) {
    // A later line need only look before what an earlier one found.
    const found = search(from, until);
    if (found !== undefined) {
      first = found;
      until = found;
    }
  }
  return first === undefined ? undefined : first * 1_000;
}

function intervalSource(ticks: IntervalTicks): Source {
  return {
    next: (fromMs, untilMs) => nextOfInterval(ticks, fromMs, untilMs),
    count: (fromMs, untilMs) => countOfInterval(ticks, fromMs, untilMs),
    clockChangeAt: () => undefined,
    skippedTimes: () => [],
  };
}

function instantSource(instants: readonly number[]): Source {
  const sorted = [...new Set(instants)].sort((a, b) => a - b);
  return {
    next: (fromMs, untilMs) => sorted.find((ms) => ms >= fromMs && ms < untilMs),
    count: (fromMs, untilMs) => sorted.filter((ms) => ms >= fromMs && ms < untilMs).length,
    clockChangeAt: () => undefined,
    skippedTimes: () => [],
  };
}

/** Where a rule ends: at its end or behind its last tick, whichever comes first. */
function endOf({ endAt, tickCount }: ScheduleRule, source: Source, startMs: number): number {
  const endMs = instantOf(endAt) ?? END_SECOND * 1_000;
  if (tickCount === undefined) return endMs;
  let afterMs = startMs;
  for (let count = 0; count < tickCount; count += 1) {
    const nominalMs = source.next(afterMs, endMs);
    if (nominalMs === undefined) return endMs;
    afterMs = nominalMs + 1;
  }
  return afterMs;
}

/**
 * The last tick from `startMs` on and before `endMs`: looks into windows that grow backwards, then halves the one with a tick.
 * No part is looked through more than a few times, so it costs little more than looking ahead.
 */
function findLast(
  find: (fromMs: number, untilMs: number) => number | undefined,
  startMs: number,
  endMs: number,
): number | undefined {
  let untilMs = endMs;
  let foundMs: number | undefined;
  for (let windowMs = 60_000; foundMs === undefined && untilMs > startMs; windowMs *= 8) {
    const fromMs = Math.max(startMs, untilMs - windowMs);
    foundMs = find(fromMs, untilMs);
    if (foundMs === undefined) untilMs = fromMs;
  }
  if (foundMs === undefined) return undefined;
  // There is a tick at `foundMs`, and none from `untilMs` on.
  while (untilMs - foundMs > 1) {
    const middleMs = Math.floor((foundMs + 1 + untilMs) / 2);
    const laterMs = find(middleMs, untilMs);
    if (laterMs === undefined) untilMs = middleMs;
    else foundMs = laterMs;
  }
  return foundMs;
}

function instantOf(text: string | undefined): number | undefined {
  return text === undefined ? undefined : Date.parse(text);
}

/** The same on every server and in every version: a change would move the ticks of all schedules. */
function spreadOffset(spreadMs: number, seed: string): number {
  if (spreadMs === 0) return 0;
  return Math.floor((hash("sha256", seed, "buffer").readUInt32BE(0) / 2 ** 32) * spreadMs);
}
