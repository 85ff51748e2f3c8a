import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";

import { readShape } from "../../base/shape/read-shape.ts";
import { checkRule } from "./check-rule.ts";
import { describeRule } from "./describe-rule.ts";
import { Calendar, SchedulePolicy } from "./rule.ts";

const CALENDARS: readonly Calendar[] = [
  { name: "holidays", yearlyDates: ["12-25"] },
  { name: "past", dates: ["2020-01-01"] },
];

function problemsOf(value: unknown, tickIntervalMsMin = 1_000): readonly string[] {
  const checked = checkRule(value, { calendars: CALENDARS, tickIntervalMsMin });
  return checked.kind === "problems" ? checked.problems.map(({ message }) => message) : [];
}

describe("checkRule", () => {
  for (const rule of [
    { cron: ["0 9 * * 1-5"] },
    {
      cron: ["0 0 9 LW * ?", "0 0 9 ? * 6#3 2030"],
      dialect: "quartz",
      timeZone: "US/Pacific",
      clockChange: { skipped: "shift", doubled: "both" },
      calendars: { leaveOut: ["holidays"], isMovedToNextDay: true },
      startAt: "2026-01-01T00:00:00+01:00",
      endAt: "2031-01-01T00:00Z",
      tickCount: 5,
      spreadMs: 60_000,
    },
    { every: { intervalMs: 1_000, anchorAt: "2026-01-01T00:00:00.500Z" } },
    { at: ["2026-01-01T00:00:00Z"] },
  ]) {
    it(`accepts ${JSON.stringify(rule)} as it is`, () => {
      assert.deepEqual(checkRule(rule, { calendars: CALENDARS }), { kind: "rule", rule });
    });
  }

  it("drops fields that are null", () => {
    const checked = checkRule({ cron: ["@daily"], timeZone: null, clockChange: { doubled: null } });

    assert.deepEqual(checked, { kind: "rule", rule: { cron: ["@daily"], clockChange: {} } });
  });

  for (const [value, problem] of [
    [{ cron: ["60 * * * *"] }, "rule.cron[0] minute must be from 0 to 59, got 60"],
    [
      { cron: ["@daily", "0 0 30 2 *"] },
      "rule.cron[1] must name a day that exists, got 30 February, which never occurs",
    ],
    [
      { cron: ["0 0 0 31 4,6 ?"], dialect: "quartz" },
      "rule.cron[0] must name a day that exists, got 31 April, which never occurs",
    ],
    [
      { cron: ["@daily"], timeZone: "Europe/Lisbonn" },
      'rule.timeZone must be an IANA time zone (did you mean Europe/Lisbon?), got "Europe/Lisbonn"',
    ],
    [
      { cron: ["@daily"], timeZone: "+01:00" },
      'rule.timeZone must be an IANA time zone like Europe/Lisbon, got "+01:00"',
    ],
    [
      { cron: ["@daily"], startAt: "2026-02-01T00:00Z", endAt: "2026-01-01T00:00Z" },
      "rule.endAt must be after rule.startAt (2026-02-01T00:00Z), got 2026-01-01T00:00Z",
    ],
    [
      { cron: ["@daily"], tickCount: 2 },
      "rule.startAt must be given with rule.tickCount, which counts from it, got nothing",
    ],
    [
      { cron: ["@daily"], calendars: { leaveOut: ["holiday"] } },
      'rule.calendars.leaveOut[0] must be the name of a calendar (did you mean holidays?), got "holiday"',
    ],
    [
      { cron: ["@daily"], calendars: { keep: ["past"] }, startAt: "2026-01-01T00:00Z" },
      "rule.cron must tick at least once within the rule's bounds and calendars, got no tick",
    ],
    [
      { every: { intervalMs: 60_000 }, calendars: { leaveOut: ["past"], isMovedToNextDay: true } },
      "rule.calendars.isMovedToNextDay must be false without rule.cron, got true",
    ],
    [
      { every: {} },
      "rule.every.intervalMs must be a whole number from 1000 to 315360000000, got nothing",
    ],
    [
      { every: { intervalMs: 10 } },
      "rule.every.intervalMs must be a whole number from 1000 to 315360000000, got 10",
    ],
    [{ at: [] }, "rule.at must have 1 to 1000 entries, got 0"],
    [
      { at: ["2026-02-30T00:00Z"] },
      'rule.at[0] must be an instant before 2100 like 2026-11-22T14:00:00Z or 2026-11-22T15:00:00+01:00, got "2026-02-30T00:00Z", which is not in the calendar',
    ],
    [
      { cron: ["@daily"], at: ["2026-01-01T00:00Z"] },
      "rule must have one of cron, every, at and custom, got cron and at",
    ],
    [{}, "rule must have one of cron, every, at and custom, got none"],
    ["@daily", 'rule must be an object, got "@daily"'],
  ] as const) {
    it(`refuses ${JSON.stringify(value)}: ${problem}`, () => {
      assert.deepEqual(problemsOf(value), [problem]);
    });
  }

  it("tells every problem at once", () => {
    const rule = { cron: ["61 24 * * *"], dialect: "unix", tz: "UTC", spreadMs: -1 };

    assert.deepEqual(
      problemsOf(rule).map((message) => message.replace(/ must.*, got |: fields are .*/, ": ")),
      [
        "rule.tz is not a known field: ",
        'rule.dialect: "unix"',
        "rule.spreadMs: -1",
        "rule.cron[0] minute: 61",
        "rule.cron[0] hour: 24",
      ],
    );
  });

  it("refuses rules that tick more often than a server allows", () => {
    assert.deepEqual(problemsOf({ cron: ["0 9 * * *", "10 9 * * MON"] }, 1_800_000), [
      "rule.cron must leave at least 1800000 ms between two ticks, " +
        "got 600000 ms between 2024-01-01T09:00:00.000Z and 2024-01-01T09:10:00.000Z",
    ]);
    assert.deepEqual(problemsOf({ cron: ["0,30 9 * * *"] }, 1_800_000), []);
  });

  it("answers for any JSON value, and accepts what it accepted", async () => {
    const names = fc.constantFrom(
      "cron",
      "every",
      "at",
      "timeZone",
      "calendars",
      "startAt",
      "tickCount",
      "x",
    );
    const values = fc.oneof(
      fc.jsonValue({ maxDepth: 3 }),
      fc.constant(["@hourly"]),
      fc.constant("UTC"),
    );
    await fc.assert(
      fc.property(fc.oneof(fc.jsonValue(), fc.dictionary(names, values)), (value) => {
        const checked = checkRule(value);

        const again = checked.kind === "rule" ? checkRule(checked.rule) : checked;
        assert.deepEqual(again, checked);
      }),
      { numRuns: 1_000 },
    );
  });
});

describe("a calendar", () => {
  it("accepts days and hours", () => {
    const calendar = {
      name: "quiet",
      dates: ["2028-02-29"],
      yearlyDates: ["02-29"],
      weekdays: ["sunday"],
      hours: [0, 23],
    };

    assert.deepEqual(readShape(Calendar, calendar).value, calendar);
  });

  for (const [value, problem] of [
    [{ name: "a" }, "calendar must have dates, yearlyDates, weekdays or hours, got none of them"],
    [
      { name: "a", dates: ["2026-02-29"] },
      'calendar.dates[0] must be a date like 2026-12-25, got "2026-02-29"',
    ],
    [
      { name: "a", yearlyDates: ["13-01"] },
      'calendar.yearlyDates[0] must be a month and day like 12-25, got "13-01"',
    ],
    [{ name: "a", hours: [24] }, "calendar.hours[0] must be a whole number from 0 to 23, got 24"],
  ] as const) {
    it(`refuses ${JSON.stringify(value)}: ${problem}`, () => {
      const checked = readShape(Calendar, value, { path: "calendar" });

      assert.deepEqual(
        checked.problems.map(({ message }) => message),
        [problem],
      );
    });
  }
});

describe("a policy", () => {
  it("accepts what a schedule does when it is busy or late", () => {
    const policy = { overlap: "buffer_one", catchUp: "all", catchUpWindowMs: 3_600_000 };

    assert.deepEqual(readShape(SchedulePolicy, policy).value, policy);
    assert.deepEqual(readShape(SchedulePolicy, { overlap: null }).value, {});
  });

  it("refuses others, naming those that it knows", () => {
    const checked = readShape(SchedulePolicy, { catchUp: "some" }, { path: "policy" });

    assert.deepEqual(checked.problems, [
      {
        field: "policy.catchUp",
        message: 'policy.catchUp must be one of none, last, all, got "some"',
      },
    ]);
  });
});

describe("times as people type them", () => {
  const read = (rule: object, stored?: object) => {
    const checked = checkRule(rule, { stored });
    return checked.kind === "rule"
      ? checked.rule
      : checked.problems.map(({ message }) => message).join();
  };
  const BERLIN = "Europe/Berlin";

  it("are stored in a form that every server reads", () => {
    const at = [
      "2027-03-26T09:00:00.123456+00:00",
      "2027-03-27 09:00+0100",
      "2027-07-01 09:00",
      "2027-12-01",
    ];

    assert.deepEqual(read({ at, timeZone: BERLIN }), {
      at: [
        "2027-03-26T09:00:00.123Z",
        "2027-03-27T08:00:00.000Z",
        "2027-07-01T07:00:00.000Z",
        "2027-11-30T23:00:00.000Z",
      ],
      timeZone: BERLIN,
    });
  });

  const refused: readonly (readonly [object, RegExp])[] = [
    [{ at: ["2027-07-01 09:00"] }, /no offset; add one, or give the rule a timeZone/],
    [{ at: ["2027-03-28 02:30"], timeZone: BERLIN }, /clock change skips/],
    [{ at: ["2027-10-31 02:30"], timeZone: BERLIN }, /clock change repeats/],
    [{ cron: ["0 9 * * *"], timeZone: "BST" }, /like Europe\/London, not an abbreviation/],
    [{ cron: ["CRON_TZ=ist 0 9 * * *"] }, /not an abbreviation/],
    [{ cron: ["0 9 * * 5#2"] }, /dialect spring or quartz; in spring, write "0 0 9 \* \* 5#2"/],
    [{ cron: ["@every 5m"] }, /use every instead of cron/],
  ];
  for (const [rule, message] of refused) {
    it(`are refused in ${JSON.stringify(rule)}`, () =>
      assert.match(JSON.stringify(read(rule)).replaceAll('\\"', '"'), message));
  }

  it("keep an abbreviation that the stored rule has", () => {
    const rule = { cron: ["0 9 * * *"], timeZone: "BST" };

    assert.deepEqual(read(rule, { cron: ["0 8 * * *"], timeZone: "BST" }), rule);
  });

  const described = {
    "*/60 * * * *": /^every hour/,
    "0 */24 * * *": /^every day at 00:00/,
    "*/45 * * * *": /^at 0 and 45 minutes past the hour/,
    "CRON_TZ=Asia/Tokyo 0 9 1 January monday": /Monday.*January in Asia\/Tokyo/,
  };
  for (const [line, words] of Object.entries(described)) {
    it(`take the cron line ${line}`, () => {
      assert.deepEqual(read({ cron: [line] }), { cron: [line] });
      assert.match(describeRule({ cron: [line] }), words);
    });
  }
});
