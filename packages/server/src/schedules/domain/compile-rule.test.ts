import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";

import { compileRule } from "./compile-rule.ts";
import type { Calendar, ScheduleRule } from "./rule.ts";
import type { Tick } from "./tick.ts";

const MONDAY = Date.UTC(2026, 2, 23);
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

const CALENDARS: readonly Calendar[] = [
  { name: "weekends", weekdays: ["saturday", "sunday"] },
  { name: "holidays", dates: ["2026-04-03", "2026-04-06"], yearlyDates: ["05-01", "12-25"] },
  { name: "office-hours", weekdays: ["monday", "tuesday"], hours: [9, 10, 11] },
  { name: "lunch", hours: [12] },
  { name: "a-past-day", dates: ["2020-02-02"] },
];

function show(ticks: readonly Tick[]): readonly string[] {
  return ticks.map(({ nominalMs }) => new Date(nominalMs).toISOString().replace(/:00\.000Z$/, "Z"));
}

function ticksOf(rule: ScheduleRule, count: number, fromMs = MONDAY): readonly string[] {
  return show(compileRule(rule, CALENDARS, "a").between(fromMs, Infinity, count));
}

describe("a compiled rule", () => {
  it("ticks when any of its lines does, once when several do", () => {
    assert.deepEqual(ticksOf({ cron: ["0 9,12 * * *", "0 12 * * *", "30 9 * * MON"] }, 4), [
      "2026-03-23T09:00Z",
      "2026-03-23T09:30Z",
      "2026-03-23T12:00Z",
      "2026-03-24T09:00Z",
    ]);
  });

  it("reads a line in the time zone that it names, the others in that of the rule", () => {
    const cron = ["0 9 * * *", "TZ=Asia/Tokyo 0 9 * * *"];
    assert.deepEqual(ticksOf({ cron, timeZone: "Europe/Lisbon" }, 2), [
      "2026-03-23T00:00Z",
      "2026-03-23T09:00Z",
    ]);
  });

  it("ticks at fixed intervals from its anchor, before it as well as after it", () => {
    const every = { intervalMs: 90 * 60_000, anchorAt: "2026-03-23T01:00:00+01:00" };

    assert.deepEqual(ticksOf({ every }, 3, MONDAY - HOUR_MS), [
      "2026-03-23T00:00Z",
      "2026-03-23T01:30Z",
      "2026-03-23T03:00Z",
    ]);
  });

  it("ticks at each instant of a list once, in order", () => {
    const at = ["2026-05-01T09:00:00Z", "2026-04-01T09:00:00Z", "2026-05-01T11:00:00+02:00"];

    assert.deepEqual(ticksOf({ at }, 9), ["2026-04-01T09:00Z", "2026-05-01T09:00Z"]);
  });

  it("ticks from its start on and before its end", () => {
    const rule = {
      cron: ["0 * * * *"],
      startAt: "2026-03-23T05:00:00Z",
      endAt: "2026-03-23T07:00:00Z",
    };

    assert.deepEqual(ticksOf(rule, 9), ["2026-03-23T05:00Z", "2026-03-23T06:00Z"]);
    assert.equal(compileRule(rule, [], "a").next(Date.UTC(2026, 2, 23, 6)), undefined);
  });

  it("ends after its number of ticks, wherever one looks from", () => {
    const rule = { cron: ["0 * * * *"], startAt: "2026-03-22T23:00:00Z", tickCount: 3 };

    assert.deepEqual(ticksOf(rule, 9), ["2026-03-23T00:00Z", "2026-03-23T01:00Z"]);
  });

  it("leaves out days and hours of calendars", () => {
    const calendars = { leaveOut: ["weekends", "holidays", "lunch"] };

    assert.deepEqual(ticksOf({ cron: ["0 8,12 * * *"], calendars }, 3, Date.UTC(2026, 3, 2, 9)), [
      "2026-04-07T08:00Z",
      "2026-04-08T08:00Z",
      "2026-04-09T08:00Z",
    ]);
  });

  it("keeps only the days and hours of calendars, read in its time zone", () => {
    const rule = {
      every: { intervalMs: HOUR_MS },
      timeZone: "Asia/Tokyo",
      calendars: { keep: ["office-hours"] },
    };

    assert.deepEqual(ticksOf(rule, 4, MONDAY + HOUR_MS), [
      "2026-03-23T01:00Z",
      "2026-03-23T02:00Z",
      "2026-03-24T00:00Z",
      "2026-03-24T01:00Z",
    ]);
  });

  it("moves what calendars leave out to the next day that allows it, once", () => {
    const calendars = { leaveOut: ["weekends", "holidays"], isMovedToNextDay: true };

    // Good Friday, Easter's weekend and its Monday fall to Tuesday, which has a tick of its own.
    assert.deepEqual(ticksOf({ cron: ["0 9 * * *"], calendars }, 3, Date.UTC(2026, 3, 2)), [
      "2026-04-02T09:00Z",
      "2026-04-07T09:00Z",
      "2026-04-08T09:00Z",
    ]);
    assert.deepEqual(ticksOf({ cron: ["0 9 1 * *"], calendars }, 3, Date.UTC(2026, 3, 2)), [
      "2026-05-04T09:00Z",
      "2026-06-01T09:00Z",
      "2026-07-01T09:00Z",
    ]);
  });

  it("finds the first tick of all, though none can move there from before 1970", () => {
    const calendars = { leaveOut: ["holidays", "the-moon"], isMovedToNextDay: true };
    const known = [...CALENDARS, { name: "the-moon", dates: ["1969-07-20", "1970-01-25"] }];

    const first = compileRule({ cron: ["0 8 25 * *"], calendars }, known, "a").next(0);

    assert.equal(first?.nominalMs, Date.UTC(1970, 0, 26, 8));
  });

  it("finds a moved tick years ahead", () => {
    const calendars = { leaveOut: ["weekends"], isMovedToNextDay: true };

    // 29 February 2032 is a Sunday.
    assert.deepEqual(ticksOf({ cron: ["0 9 29 2 *"], calendars }, 1, Date.UTC(2028, 2, 1)), [
      "2032-03-01T09:00Z",
    ]);
  });

  it("has no tick when its calendars allow none any more", () => {
    const calendars = { keep: ["a-past-day"] };

    assert.deepEqual(ticksOf({ cron: ["* * * * *"], calendars }, 1), []);
    assert.deepEqual(ticksOf({ every: { intervalMs: 1_000 }, calendars }, 1), []);
  });

  it("is due later than its nominal time by a constant of the schedule", () => {
    const rule = { cron: ["0 * * * *"], spreadMs: 600_000 };
    const offsets = Array.from(
      { length: 1_000 },
      (_, id) => compileRule(rule, [], `schedule-${id}`).spreadOffsetMs,
    );

    const [first, second] = compileRule(rule, [], "schedule-7").between(MONDAY, Infinity, 2);

    assert.equal((first?.dueMs ?? 0) - (first?.nominalMs ?? 0), offsets[7]);
    assert.equal((second?.dueMs ?? 0) - (second?.nominalMs ?? 0), offsets[7]);
    // Over ten minutes a thousand schedules are about a hundred for each minute.
    const perMinute = Map.groupBy(offsets, (offset) => Math.floor(offset / 60_000));
    assert.equal(perMinute.size, 10);
    assert.ok([...perMinute.values()].every(({ length }) => length > 60 && length < 140));
  });

  it("keeps the place of a schedule in its spread window from version to version", () => {
    assert.equal(
      compileRule({ cron: ["@daily"], spreadMs: 3_600_000 }, [], "a").spreadOffsetMs,
      2_848_947,
    );
  });

  it("marks ticks that a clock change moved or doubled", () => {
    const marks = (line: string, doubled: "both" | "first", fromMs: number): readonly unknown[] =>
      compileRule({ cron: [line], timeZone: "Europe/Berlin", clockChange: { doubled } }, [], "a")
        .between(fromMs, fromMs + 2 * DAY_MS, 9)
        .map(({ clockChange }) => clockChange);

    assert.deepEqual(marks("30 2 * * *", "first", Date.UTC(2026, 2, 28)), [
      undefined,
      { kind: "moved", localTime: "2026-03-29T02:30:00" },
    ]);
    assert.deepEqual(marks("30 2 * * *", "both", Date.UTC(2026, 9, 24)), [
      undefined,
      { kind: "first_of_two", localTime: "2026-10-25T02:30:00" },
      { kind: "second_of_two", localTime: "2026-10-25T02:30:00" },
    ]);
  });

  it("tells the local times that a clock change skipped and its policy leaves out", () => {
    const skippedOf = (line: string, skipped: "skip" | "shift"): readonly unknown[] =>
      compileRule(
        { cron: [line], timeZone: "Europe/Berlin", clockChange: { skipped } },
        [],
        "a",
      ).skippedTimes(Date.UTC(2026, 0, 1), Date.UTC(2028, 0, 1), 3);
    const [jump2026, jump2027] = [Date.UTC(2026, 2, 29, 1), Date.UTC(2027, 2, 28, 1)];

    assert.deepEqual(skippedOf("*/30 2 * * *", "skip"), [
      { jumpMs: jump2026, localTime: "2026-03-29T02:00:00" },
      { jumpMs: jump2026, localTime: "2026-03-29T02:30:00" },
      { jumpMs: jump2027, localTime: "2027-03-28T02:00:00" },
    ]);
    assert.deepEqual(skippedOf("*/30 2 * * *", "shift"), []);
    assert.deepEqual(skippedOf("*/30 * * * *", "skip"), []);
  });

  it("tells a skipped time once in a zone that never changed its clocks again", () => {
    const rule = {
      cron: ["45 23 * * *"],
      timeZone: "Asia/Pyongyang",
      clockChange: { skipped: "skip" },
    } as const;

    const skipped = compileRule(rule, [], "a").skippedTimes(
      Date.UTC(2016, 0),
      Date.UTC(2030, 0),
      9,
    );

    assert.deepEqual(
      skipped.map(({ localTime }) => localTime),
      ["2018-05-04T23:45:00"],
    );
  });

  it("gives the same answers in whatever way they are asked for", async () => {
    const rules = fc.record(
      {
        cron: fc.array(
          fc.constantFrom(
            "*/7 * * * *",
            "30 2 * * *",
            "0 0 29 2 *",
            "15,45 1-3 * * 0",
            "0 */5 1 * *",
            "0 8 25 * *",
            "@hourly",
          ),
          { minLength: 1, maxLength: 2 },
        ),
        timeZone: fc.constantFrom(
          "UTC",
          "Europe/Berlin",
          "Australia/Lord_Howe",
          "America/New_York",
          "Africa/Casablanca",
        ),
        clockChange: fc.record({
          skipped: fc.constantFrom("skip", "shift", "run_at_jump"),
          doubled: fc.constantFrom("first", "last", "both"),
        }),
        calendars: fc.record({
          leaveOut: fc.subarray(["weekends", "holidays", "lunch"], { minLength: 1 }),
          isMovedToNextDay: fc.boolean(),
        }),
      },
      { requiredKeys: ["cron", "timeZone", "clockChange"] },
    );
    const from = fc.oneof(
      fc.integer({ min: Date.UTC(2025, 0, 1), max: Date.UTC(2030, 0, 1) }),
      fc.integer({ min: 1, max: 60 * DAY_MS }),
    );
    await fc.assert(
      fc.property(
        rules,
        from,
        fc.integer({ min: 1, max: 40 * DAY_MS }),
        (rule, fromMs, lengthMs) => {
          const compiled = compileRule(rule, CALENDARS, "a");
          const toMs = fromMs + lengthMs;

          const ticks = compiled.between(fromMs, toMs, 100_000);

          const { count, isExact } = compiled.count(fromMs, toMs);
          assert.equal(isExact ? count : ticks.length, ticks.length);
          assert.ok(count <= ticks.length);
          const last = compiled.previous(toMs);
          assert.deepEqual((last?.nominalMs ?? 0) >= fromMs ? last : undefined, ticks.at(-1));
          assert.deepEqual(compiled.next(fromMs - 1), ticks[0] ?? compiled.next(toMs - 1));
          const middle = ticks[Math.floor(ticks.length / 2)];
          assert.deepEqual(middle && compiled.next(middle.nominalMs - 1), middle);
          assert.deepEqual(middle && compiled.previous(middle.nominalMs + 1), middle);
        },
      ),
      { numRuns: 300 },
    );
  });
});
