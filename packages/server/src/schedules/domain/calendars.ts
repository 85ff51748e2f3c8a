/**
 * Which hours of which days a rule's calendars leave open.
 *
 * Days come as a bit set of each month, like those of cron lines, so that decades of closed days cost microseconds.
 */
import assert from "node:assert/strict";

import { DAY_SECONDS, firstDayOf, monthOf, MONTHS_END, weekdaysOf } from "../../base/time/days.ts";
import { nextBit } from "./bits.ts";
import { WEEKDAYS, type Calendar, type RuleCalendars } from "./rule.ts";

const ALL_HOURS = 0xff_ffff;
const ALL_DAYS = 2 ** 31 - 1;

/** Days that have the same hours in some calendars. */
interface DaySet {
  /** Bit 0 is midnight to 00:59. */
  readonly hours: number;
  isEveryDay: boolean;
  /** Bit 0 is Sunday. */
  weekdays: number;
  /** For each month of the year; bit 0 is the first. */
  readonly yearlyDays: number[];
  /** By month since 1970. */
  readonly days: Map<number, number>;
}

/**
 * The hours that a rule's calendars leave open, or undefined when it names none.
 *
 * @throws AssertionError a calendar is missing: one that a rule names must not be deleted
 */
export function openHoursOf(
  { keep, leaveOut }: RuleCalendars = {},
  calendars: readonly Calendar[],
): OpenHours | undefined {
  if (keep === undefined && leaveOut === undefined) return undefined;
  const find = (name: string): Calendar => {
    const calendar = calendars.find((candidate) => candidate.name === name);
    assert(calendar !== undefined, `Calendar ${name} is missing.`);
    return calendar;
  };
  return new OpenHours(keep?.map(find), leaveOut?.map(find));
}

export class OpenHours {
  readonly #kept: readonly DaySet[] | undefined;
  readonly #leftOut: readonly DaySet[];
  // Questions come day by day, so that the days of the latest month answer most of them.
  #month = -1;
  #keptDays: readonly number[] = [];
  #leftOutDays: readonly number[] = [];

  constructor(keep: readonly Calendar[] | undefined, leaveOut: readonly Calendar[] = []) {
    this.#kept = keep && daySetsOf(keep);
    this.#leftOut = daySetsOf(leaveOut);
  }

  /** The days of a month that can have open hours: bit 0 is the first. */
  daysOf(month: number): number {
    this.#look(month);
    let days = this.#kept === undefined ? ALL_DAYS : 0;
    for (const kept of this.#keptDays) days |= kept;
    this.#leftOut.forEach(({ hours }, index) => {
      if (hours === ALL_HOURS) days &= ~(this.#leftOutDays[index] ?? 0);
    });
    return days & (2 ** (firstDayOf(month + 1) - firstDayOf(month)) - 1);
  }

  /** The open hours of a day: bit 0 is midnight to 00:59. */
  hoursOn(day: number): number {
    const month = monthOf(day);
    this.#look(month);
    const index = day - firstDayOf(month);
    if (this.#kept === undefined)
      return ALL_HOURS & ~hoursIn(this.#leftOut, this.#leftOutDays, index);
    const kept = hoursIn(this.#kept, this.#keptDays, index);
    return kept === 0 ? 0 : kept & ~hoursIn(this.#leftOut, this.#leftOutDays, index);
  }

  /** The first local second from `local` on in an open hour, or `until` when none comes before. */
  nextOpen(local: number, until: number): number {
    const firstDay = Math.floor(local / DAY_SECONDS);
    const hour = Math.floor((local - firstDay * DAY_SECONDS) / 3_600);
    const open = nextBit(this.hoursOn(firstDay), hour);
    if (open === hour) return local;
    if (open > hour) return Math.min(until, firstDay * DAY_SECONDS + open * 3_600);
    for (let month = monthOf(firstDay); month < MONTHS_END; month += 1) {
      const start = firstDayOf(month);
      if (start * DAY_SECONDS >= until) return until;
      for (let days = this.daysOf(month); days !== 0; days &= days - 1) {
        const day = start + nextBit(days, 0);
        const hours = day > firstDay ? this.hoursOn(day) : 0;
        if (hours !== 0) return Math.min(until, day * DAY_SECONDS + nextBit(hours, 0) * 3_600);
      }
    }
    return until;
  }

  #look(month: number): void {
    if (month === this.#month) return;
    this.#month = month;
    this.#keptDays = (this.#kept ?? []).map((set) => daysIn(set, month));
    this.#leftOutDays = this.#leftOut.map((set) => daysIn(set, month));
  }
}

function hoursIn(sets: readonly DaySet[], days: readonly number[], index: number): number {
  let hours = 0;
  for (let set = 0; set < sets.length; set += 1) {
    if ((((days[set] ?? 0) >>> index) & 1) === 1) hours |= sets[set]?.hours ?? 0;
  }
  return hours;
}

function daysIn({ isEveryDay, weekdays, yearlyDays, days }: DaySet, month: number): number {
  if (isEveryDay) return ALL_DAYS;
  return weekdaysOf(month, weekdays) | (yearlyDays[month % 12] ?? 0) | (days.get(month) ?? 0);
}

/** Joins calendars that have the same hours: most have all. */
function daySetsOf(calendars: readonly Calendar[]): readonly DaySet[] {
  const sets = new Map<number, DaySet>();
  for (const { dates, yearlyDates, weekdays, hours: named } of calendars) {
    const hours = named?.reduce((bits, hour) => bits | (1 << hour), 0) ?? ALL_HOURS;
    const set: DaySet = sets.get(hours) ?? {
      hours,
      isEveryDay: false,
      weekdays: 0,
      yearlyDays: Array.from({ length: 12 }, () => 0),
      days: new Map(),
    };
    sets.set(hours, set);
    if (dates === undefined && yearlyDates === undefined && weekdays === undefined) {
      set.isEveryDay = true;
    }
    for (const weekday of weekdays ?? []) set.weekdays |= 1 << WEEKDAYS.indexOf(weekday);
    for (const date of yearlyDates ?? []) {
      const month = Number(date.slice(0, 2)) - 1;
      set.yearlyDays[month] = (set.yearlyDays[month] ?? 0) | (1 << (Number(date.slice(3)) - 1));
    }
    for (const date of dates ?? []) {
      const day = Date.parse(date) / (DAY_SECONDS * 1_000);
      // No rule ticks before 1970.
      if (day < 0) continue;
      const month = monthOf(day);
      set.days.set(month, (set.days.get(month) ?? 0) | (1 << (day - firstDayOf(month))));
    }
  }
  return [...sets.values()];
}
