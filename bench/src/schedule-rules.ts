/**
 * How fast schedules find their next tick: `node --conditions=source bench/src/schedule-rules.ts`. It measures CPU time of this
 * process, so that a busy machine changes the figures little.
 */
import Table from "cli-table3";

import { compileRule } from "../../packages/server/src/schedules/domain/compile-rule.ts";
import type { Calendar, ScheduleRule } from "../../packages/server/src/schedules/domain/rule.ts";

const CALENDARS: readonly Calendar[] = [
  { name: "weekends", weekdays: ["saturday", "sunday"] },
  { name: "a-past-day", dates: ["2020-01-01"] },
  ...["01", "02", "03", "04", "05", "06", "07", "08"].map((day) => ({
    name: `leap-${day}`,
    dates: [`2020-01-${day}`],
    yearlyDates: ["02-29"],
  })),
];
const LEAP_DAYS = CALENDARS.map(({ name }) => name).filter((name) => name.startsWith("leap"));

const COMMON: readonly ScheduleRule[] = [
  { cron: ["*/15 * * * *"] },
  { cron: ["0 9 * * 1-5"], timeZone: "Europe/Lisbon" },
  { cron: ["30 2 * * *"], timeZone: "America/New_York" },
  { cron: ["0 0 1 * *"], timeZone: "Asia/Tokyo" },
  { cron: ["0 0 9 ? * 6L"], dialect: "quartz", timeZone: "Europe/Berlin" },
  { every: { intervalMs: 90_000 } },
  {
    cron: ["0 9 * * *"],
    timeZone: "Europe/Lisbon",
    calendars: { leaveOut: ["weekends"], isMovedToNextDay: true },
  },
];

/** The worst that we know: rules that tick in decades, or never. */
const RARE: readonly ScheduleRule[] = [
  { cron: ["0 0 0 29 2 MON"], dialect: "spring", timeZone: "Europe/Berlin" },
  {
    cron: ["0 30 2 ? 3 1L"],
    dialect: "quartz",
    timeZone: "Europe/Berlin",
    clockChange: { skipped: "skip" },
  },
  { cron: ["* * * * *"], calendars: { keep: ["a-past-day"] } },
  { cron: ["* * * * *"], calendars: { keep: ["a-past-day"], isMovedToNextDay: true } },
  {
    cron: Array.from({ length: 16 }, (_, minute) => `${minute} * * * *`),
    calendars: { keep: LEAP_DAYS, leaveOut: LEAP_DAYS, isMovedToNextDay: true },
  },
  {
    cron: Array.from({ length: 16 }, (_, minute) => `${minute} 2 1 1 *`),
    timeZone: "Europe/Berlin",
    calendars: { keep: LEAP_DAYS, isMovedToNextDay: true },
  },
  { every: { intervalMs: 1_000 }, timeZone: "Europe/Berlin", calendars: { keep: ["a-past-day"] } },
  { cron: ["* * * * *"], startAt: "2026-01-01T00:00Z", tickCount: 1_000 },
];

const FROM_MS = Date.UTC(2026, 0, 1);
const TO_MS = Date.UTC(2036, 0, 1);
const MEASURE_MS = 500;

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** CPU time of one call in milliseconds, over half a second of calls. */
function measure(call: () => void): number {
  const startMs = cpuMs();
  let count = 0;
  while (cpuMs() - startMs < MEASURE_MS) {
    for (let index = 0; index < 10; index += 1) call();
    count += 10;
  }
  return (cpuMs() - startMs) / count;
}

const table = new Table({
  head: ["rule", "first ms", "compile µs", "next ticks/s", "next ms", "previous ms"],
});
for (const rule of [...COMMON, ...RARE]) {
  const startMs = cpuMs();
  const compiled = compileRule(rule, CALENDARS, "bench");
  compiled.next(FROM_MS);
  // With the time zone's table, which is made once in a process.
  const firstMs = cpuMs() - startMs;
  let atMs = FROM_MS;
  const nextMs = measure(() => {
    const tick = compiled.next(atMs);
    atMs = tick === undefined || tick.nominalMs > TO_MS ? FROM_MS : tick.nominalMs;
  });
  const previousMs = measure(() => compiled.previous(TO_MS));
  const compileMs = measure(() => compileRule(rule, CALENDARS, "bench"));
  table.push([
    JSON.stringify(rule).slice(0, 60),
    firstMs.toFixed(1),
    (compileMs * 1_000).toFixed(1),
    Math.round(1_000 / nextMs).toLocaleString("en-US"),
    nextMs.toFixed(4),
    previousMs.toFixed(4),
  ]);
}
console.log(table.toString());
