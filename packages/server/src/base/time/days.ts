/**
 * Days and months as numbers. A day counts from 1970-01-01, a month from January 1970. Local times are seconds since
 * 1970-01-01T00:00:00 on the wall clock, as if there were no time zones.
 */
import assert from "node:assert/strict";

export const DAY_SECONDS = 86_400;
const YEAR_FIRST = 1970;
/** Rules are evaluated until the end of the year before; Quartz knows no later one either. */
export const YEAR_END = 2100;
/** Months that rules can tick in. */
export const MONTHS_END = (YEAR_END - YEAR_FIRST) * 12;
/** One day late, so that the local time is not before 1970 in any zone. */
export const FIRST_SECOND = Date.UTC(YEAR_FIRST, 0, 2) / 1_000;
export const END_SECOND = Date.UTC(YEAR_END, 0, 1) / 1_000;
const MONTH_DAYS_MEAN = 30.436875;

// Two more years, for local times of zones ahead of UTC and for the length of the last month.
const FIRST_DAYS = Int32Array.from(
  { length: MONTHS_END + 25 },
  (_, month) => Date.UTC(YEAR_FIRST, month, 1) / (DAY_SECONDS * 1_000),
);

/** The first day of a month. */
export function firstDayOf(month: number): number {
  return FIRST_DAYS[month] ?? Infinity;
}

/** The month that a day belongs to. @param day from 0: before 1970 there are no months here */
export function monthOf(day: number): number {
  assert(day >= 0, `day ${day} is before 1970`);
  let month = Math.floor(day / MONTH_DAYS_MEAN);
  while (firstDayOf(month) > day) month -= 1;
  while (firstDayOf(month + 1) <= day) month += 1;
  return month;
}

export function yearOf(month: number): number {
  return YEAR_FIRST + Math.floor(month / 12);
}

/** 0 is Sunday. */
export function weekdayOf(day: number): number {
  return (day + 4) % 7;
}

/** The days of a month that fall on some weekdays, as a bit mask with bit 0 for the first. @param weekdays bit 0 is Sunday */
export function weekdaysOf(month: number, weekdays: number): number {
  const first = weekdayOf(firstDayOf(month));
  // The week as it begins on the first of the month, five times.
  const week = ((weekdays >>> first) | (weekdays << (7 - first))) & 0x7f;
  return week | (week << 7) | (week << 14) | (week << 21) | ((week & 0b111) << 28);
}

/** Example: `2026-03-29T02:30:00`. */
export function showLocalTime(localSecond: number): string {
  return new Date(localSecond * 1_000).toISOString().slice(0, 19);
}

/** Whether a text is a date of the calendar, `YYYY-MM-DD`. `Date.parse` alone takes 30 February for a day in March. */
export function isDate(text: string): boolean {
  if (!/^\d{4}-\d\d-\d\d$/.test(text)) return false;
  return !Number.isNaN(Date.parse(text)) && new Date(text).toISOString().startsWith(text);
}
