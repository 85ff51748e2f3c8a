/**
 * Finds and counts the local times that a cron line names. Time zones do not exist here: `cron-ticks.ts` turns local times
 * into instants.
 *
 * Days come from a bit set of each month, so that a line which runs once in 28 years is found in a few microseconds.
 */
import {
  DAY_SECONDS,
  firstDayOf,
  monthOf,
  MONTHS_END,
  weekdayOf,
  weekdaysOf,
  yearOf,
} from "../../base/time/days.ts";
import { countBits, countOfSixty, nextBit, nextOfSixty } from "./bits.ts";
import type { OpenHours } from "./calendars.ts";
import type { CronLine, SpecialDay } from "./parse-cron.ts";

/** A cron line and the calendars that limit it. */
export interface LocalPattern {
  readonly line: CronLine;
  /** All hours of all days when absent. */
  readonly openHours: OpenHours | undefined;
  /** Times in closed hours move to the next day on which their hour is open. */
  readonly isMovedToNextDay: boolean;
}

const ALL_DAYS = 2 ** 31 - 1;
/** How far a time can move. */
const MOVE_DAYS_MAX = 31;

/**
 * Days in a row, named by a line and open at other hours than the line's, after which it counts as ended: no calendar closes an
 * hour for so long, unless for ever.
 */
const CLOSED_DAYS_MAX = 1_000;

/** The first local second from `from` on and before `until`. */
export function nextLocal(pattern: LocalPattern, from: number, until: number): number | undefined {
  const { line } = pattern;
  const firstDay = Math.floor(from / DAY_SECONDS);
  let closedCount = 0;
  let month = monthOf(firstDay);
  let start = firstDayOf(month);
  let days = (candidateDays(pattern, month) >>> (firstDay - start)) << (firstDay - start);
  for (;;) {
    while (days !== 0) {
      const day = start + nextBit(days, 0);
      if (day * DAY_SECONDS >= until) return undefined;
      const hours = hoursOn(pattern, day);
      const second =
        hours === 0 ? -1 : nextTime(line, hours, day === firstDay ? from - day * DAY_SECONDS : 0);
      if (second >= 0) {
        const found = day * DAY_SECONDS + second;
        return found < until ? found : undefined;
      }
      if (hours === 0 && isDayOfLine(line, day)) closedCount += 1;
      if (closedCount > CLOSED_DAYS_MAX) return undefined;
      days &= days - 1;
    }
    month += 1;
    start = firstDayOf(month);
    if (month >= MONTHS_END || start * DAY_SECONDS >= until) return undefined;
    days = candidateDays(pattern, month);
  }
}

/** How many local seconds from `from` on and before `until` match. It takes time by months or days, not by matches. */
export function countLocal(pattern: LocalPattern, from: number, until: number): number {
  const { line } = pattern;
  if (until <= from) return 0;
  const firstDay = Math.floor(from / DAY_SECONDS);
  const lastDay = Math.floor(until / DAY_SECONDS);
  const below = (day: number, second: number): number =>
    countTimes(line, isCandidate(pattern, day) ? hoursOn(pattern, day) : 0, second);
  let count = below(lastDay, until - lastDay * DAY_SECONDS);
  count -= below(firstDay, from - firstDay * DAY_SECONDS);
  for (let month = monthOf(firstDay); firstDayOf(month) < lastDay; month += 1) {
    const start = firstDayOf(month);
    let days = candidateDays(pattern, month);
    if (start < firstDay) days = (days >>> (firstDay - start)) << (firstDay - start);
    if (start + 31 > lastDay) days &= (1 << (lastDay - start)) - 1;
    if (pattern.openHours === undefined) {
      count += countBits(days) * countTimes(line, line.hours, DAY_SECONDS);
    } else {
      for (; days !== 0; days &= days - 1) {
        count += countTimes(line, hoursOn(pattern, start + nextBit(days, 0)), DAY_SECONDS);
      }
    }
  }
  return count;
}

/** The days of a month that may have times: bit 0 is the first. */
function candidateDays(pattern: LocalPattern, month: number): number {
  const { line, openHours, isMovedToNextDay } = pattern;
  if (openHours === undefined) return daysOfLine(line, month);
  // Any open day can have times that moved to it.
  const days = isMovedToNextDay ? ALL_DAYS : daysOfLine(line, month);
  return days === 0 ? 0 : days & openHours.daysOf(month);
}

function isCandidate(pattern: LocalPattern, day: number): boolean {
  return pattern.isMovedToNextDay || isDayOfLine(pattern.line, day);
}

function isDayOfLine(line: CronLine, day: number): boolean {
  const month = monthOf(day);
  return ((daysOfLine(line, month) >>> (day - firstDayOf(month))) & 1) === 1;
}

/** The hours in which a candidate day has times, those moved to it included. */
function hoursOn({ line, openHours, isMovedToNextDay }: LocalPattern, day: number): number {
  if (openHours === undefined) return line.hours;
  const open = line.hours & openHours.hoursOn(day);
  if (!isMovedToNextDay || open === 0) return open;
  let hours = isDayOfLine(line, day) ? open : 0;
  // Hours that were closed on all days since the one that the line names.
  let waiting = open & ~hours;
  // Days begin with 0: no rule ticks before 1970.
  const firstDay = Math.max(0, day - MOVE_DAYS_MAX);
  for (let earlier = day - 1; earlier >= firstDay && waiting !== 0; earlier -= 1) {
    waiting &= ~openHours.hoursOn(earlier);
    if (waiting !== 0 && isDayOfLine(line, earlier)) {
      hours |= waiting;
      break;
    }
  }
  return hours;
}

/** The first second of the day from `from` on, or -1. */
function nextTime({ minutes, seconds }: CronLine, hours: number, from: number): number {
  const hour = Math.floor(from / 3_600);
  if (((hours >>> hour) & 1) === 1) {
    const minute = Math.floor(from / 60) % 60;
    const found = nextOfSixty(minutes, minute);
    if (found === minute) {
      const second = nextOfSixty(seconds, from % 60);
      if (second >= 0) return hour * 3_600 + minute * 60 + second;
    }
    const later = found === minute ? nextOfSixty(minutes, minute + 1) : found;
    if (later >= 0) return hour * 3_600 + later * 60 + nextOfSixty(seconds, 0);
  }
  const later = nextBit(hours, hour + 1);
  return later < 0 ? -1 : later * 3_600 + nextOfSixty(minutes, 0) * 60 + nextOfSixty(seconds, 0);
}

/** How many times of a day lie before the second `end` of it. */
function countTimes({ minutes, seconds }: CronLine, hours: number, end: number): number {
  const hour = Math.floor(end / 3_600);
  const minute = Math.floor(end / 60) % 60;
  const inMinute = countOfSixty(seconds, 60);
  let count = countBits(hours & ((1 << hour) - 1)) * countOfSixty(minutes, 60) * inMinute;
  if (((hours >>> hour) & 1) === 1) {
    count += countOfSixty(minutes, minute) * inMinute;
    if (nextOfSixty(minutes, minute) === minute) count += countOfSixty(seconds, end % 60);
  }
  return count;
}

/** The days of a month that a line names: bit 0 is the first. */
export function daysOfLine(line: CronLine, month: number): number {
  if (((line.months >>> (month % 12)) & 1) === 0) return 0;
  if (line.years?.has(yearOf(month)) === false) return 0;
  const start = firstDayOf(month);
  const length = firstDayOf(month + 1) - start;
  const weekday = weekdayOf(start);
  let byWeekday = weekdaysOf(month, line.weekdays);
  let byDate = line.monthDays;
  for (const special of line.specialWeekdays) byWeekday |= specialDay(special, length, weekday);
  for (const special of line.specialMonthDays) byDate |= specialDay(special, length, weekday);
  return (line.isEitherDay ? byDate | byWeekday : byDate & byWeekday) & (2 ** length - 1);
}

/** The bit of a special day in a month of `length` days that begins on `weekday`; 0 when the month does not have it. */
function specialDay(special: SpecialDay, length: number, weekday: number): number {
  switch (special.kind) {
    case "last": {
      const day = length - special.daysBefore;
      if (day < 1) return 0;
      return 1 << ((special.isNearestWorkday ? nearestWorkday(day, length, weekday) : day) - 1);
    }
    case "nearest_workday":
      if (special.day > length) return 0;
      return 1 << (nearestWorkday(special.day, length, weekday) - 1);
    case "last_weekday": {
      const lastWeekday = (weekday + length - 1) % 7;
      return 1 << (length - 1 - ((lastWeekday - special.weekday + 7) % 7));
    }
    case "nth_weekday": {
      const index = ((special.weekday - weekday + 7) % 7) + (special.nth - 1) * 7;
      return index < length ? 1 << index : 0;
    }
  }
}

/** The workday nearest to a day, in the same month. */
function nearestWorkday(day: number, length: number, firstWeekday: number): number {
  const weekday = (firstWeekday + day - 1) % 7;
  if (weekday === 6) return day === 1 ? 3 : day - 1;
  if (weekday === 0) return day === length ? day - 2 : day + 1;
  return day;
}
