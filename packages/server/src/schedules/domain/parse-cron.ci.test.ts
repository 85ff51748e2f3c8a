import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Cron } from "croner";
import * as fc from "fast-check";

import { compileRule } from "./compile-rule.ts";
import { parseCron } from "./parse-cron.ts";
import { CRON_DIALECTS, type CronDialect } from "./rule.ts";

const FROM = Date.UTC(2027, 10, 29, 12, 34, 56);

/** The first instants of a line after `FROM`, in UTC. */
function firstTicks(line: string, dialect: CronDialect, count: number): readonly string[] {
  const ticks = compileRule({ cron: [line], dialect }, [], "").between(FROM + 1, Infinity, count);
  return ticks.map(({ nominalMs }) => new Date(nominalMs).toISOString());
}

function problemsOf(line: string, dialect: CronDialect): readonly string[] {
  const parsed = parseCron(line, dialect);
  return parsed.kind === "problems" ? parsed.problems : [];
}

/** One field: values, ranges and steps from `min` to `max`. */
function field(min: number, max: number): fc.Arbitrary<string> {
  const value = fc.integer({ min, max });
  const range = fc.tuple(value, value).map(([a, b]) => `${Math.min(a, b)}-${Math.max(a, b)}`);
  const step = fc.integer({ min: 1, max: Math.min(max, 20) });
  const part = fc.oneof(
    value.map(String),
    range,
    fc.tuple(range, step).map(([span, every]) => `${span}/${every}`),
  );
  return fc.oneof(
    { weight: 3, arbitrary: fc.constant("*") },
    { weight: 1, arbitrary: step.map((every) => `*/${every}`) },
    {
      weight: 4,
      arbitrary: fc.array(part, { minLength: 1, maxLength: 3 }).map((all) => all.join(",")),
    },
  );
}

const time = [field(0, 59), field(0, 59), field(0, 23)] as const;
const monthDay = fc.oneof(
  { weight: 4, arbitrary: field(1, 28) },
  fc.constantFrom("L", "LW", "15W", "1W", "28W"),
);
const specialWeekday = (first: number): fc.Arbitrary<string> =>
  fc
    .tuple(fc.integer({ min: first, max: first + 6 }), fc.constantFrom("L", "#1", "#2", "#4"))
    .map((parts) => parts.join(""));

const LINES: Readonly<Record<CronDialect, fc.Arbitrary<string>>> = {
  // A star with a step is limited for Croner, and unlimited for crontab(5) when it comes to days.
  standard: fc
    .tuple(time[1], time[2], field(1, 28), field(1, 12), field(0, 6))
    .filter(([, , day, , weekday]) => !day.startsWith("*/") && !weekday.startsWith("*/"))
    .map((fields) => fields.join(" ")),
  quartz: fc.oneof(
    fc.tuple(...time, monthDay, field(1, 12), fc.constant("?")).map((fields) => fields.join(" ")),
    fc
      .tuple(...time, fc.constant("?"), field(1, 12), fc.oneof(field(1, 7), specialWeekday(1)))
      .map((fields) => fields.join(" ")),
  ),
  spring: fc
    .tuple(...time, field(1, 28), field(1, 12), fc.oneof(field(0, 6), specialWeekday(0)))
    .filter(([, , , , , weekday]) => !weekday.startsWith("*/"))
    .map((fields) => fields.join(" ")),
};

/** Croner takes up to a second for a line of which both day fields must match. */
const RUNS = { standard: 500, quartz: 500, spring: 50 };

describe("cron lines", () => {
  for (const dialect of CRON_DIALECTS) {
    it(`tick as Croner says, for random lines in the ${dialect} dialect`, async () => {
      await fc.assert(
        fc.property(LINES[dialect], (line) => {
          const peer = new Cron(line.replaceAll("?", "*"), {
            timezone: "UTC",
            paused: true,
            domAndDow: dialect !== "standard",
            alternativeWeekdays: dialect === "quartz",
          });

          const ticks = firstTicks(line, dialect, 3);

          assert.deepEqual(
            ticks,
            peer.nextRuns(3, new Date(FROM)).map((date) => date.toISOString()),
          );
        }),
        { numRuns: RUNS[dialect] },
      );
    });

    it(`are read or refused with a reason, whatever the text, in the ${dialect} dialect`, async () => {
      const tokens = fc.constantFrom(
        ..."* ? L W # / - , 0 1 5 7 12 31 59 60 99999999999 MON JAN fri @daily ٣ \t".split(" "),
        " ",
        "",
      );
      const nearlyCron = fc
        .array(
          fc.array(tokens, { maxLength: 4 }).map((parts) => parts.join("")),
          { minLength: 4, maxLength: 8 },
        )
        .map((fields) => fields.join(" "));
      await fc.assert(
        fc.property(fc.oneof(nearlyCron, fc.string(), LINES[dialect]), (line) => {
          const parsed = parseCron(line, dialect);

          const isAnswer =
            parsed.kind === "line"
              ? parsed.line.hours !== 0 && parsed.line.months !== 0
              : parsed.problems.length > 0 &&
                parsed.problems.every((text) => text.includes(", got "));
          assert.ok(isAnswer, JSON.stringify(parsed));
        }),
        { numRuns: 2_000 },
      );
    });
  }

  for (const [dialect, line, expected] of [
    ["standard", "0 0 13 * FRI", ["2027-12-03", "2027-12-10", "2027-12-13"]],
    ["standard", "0 0 */2 * MON", ["2027-12-13", "2027-12-27", "2028-01-03"]],
    ["standard", "0 0 * * FRI-SUN", ["2027-12-03", "2027-12-04", "2027-12-05"]],
    ["standard", "0 0 * * 7", ["2027-12-05", "2027-12-12", "2027-12-19"]],
    ["standard", "@weekly", ["2027-12-05", "2027-12-12", "2027-12-19"]],
    ["standard", "@YEARLY", ["2028-01-01", "2029-01-01", "2030-01-01"]],
    ["quartz", "0 0 0 ? * 1", ["2027-12-05", "2027-12-12", "2027-12-19"]],
    ["quartz", "0 0 0 ? * L", ["2027-12-04", "2027-12-11", "2027-12-18"]],
    ["quartz", "0 0 0 ? * SAT-MON", ["2027-12-04", "2027-12-05", "2027-12-06"]],
    ["quartz", "0 0 0 ? * FRI#5", ["2027-12-31", "2028-03-31", "2028-06-30"]],
    ["quartz", "0 0 0 L-3 * ?", ["2027-12-28", "2028-01-28", "2028-02-26"]],
    ["quartz", "0 0 0 31W * ?", ["2027-12-31", "2028-01-31", "2028-03-31"]],
    ["quartz", "0 0 0 1W * ?", ["2027-12-01", "2028-01-03", "2028-02-01"]],
    ["quartz", "0 0 0 1 1 ? 2031-2032", ["2031-01-01", "2032-01-01"]],
    ["quartz", "0 0 0 1/10 12 ?", ["2027-12-01", "2027-12-11", "2027-12-21"]],
    ["spring", "0 0 0 13 * FRI", ["2028-10-13", "2029-04-13", "2029-07-13"]],
    ["spring", "0 0 0 ? * 0", ["2027-12-05", "2027-12-12", "2027-12-19"]],
    ["spring", "0 0 0 * * */3", ["2027-12-02", "2027-12-05", "2027-12-06"]],
    ["spring", "@monthly", ["2027-12-01", "2028-01-01", "2028-02-01"]],
    ["spring", "0 0 0 29 2 MON", ["2044-02-29", "2072-02-29"]],
  ] as const) {
    it(`${line} (${dialect}) ticks on ${expected.join(", ")}`, () => {
      const ticks = firstTicks(line, dialect, 3);

      assert.deepEqual(
        ticks,
        expected.map((date) => `${date}T00:00:00.000Z`),
      );
    });
  }

  it("tick each minute for 0 0/1 * 1/1 * ? *, the sample of Conductor's scheduler", () => {
    assert.deepEqual(firstTicks("0 0/1 * 1/1 * ? *", "quartz", 2), [
      "2027-11-29T12:35:00.000Z",
      "2027-11-29T12:36:00.000Z",
    ]);
  });

  for (const [dialect, line, problem] of [
    ["standard", "60 * * * *", "minute must be from 0 to 59, got 60"],
    ["standard", "0 24 * * *", "hour must be from 0 to 23, got 24"],
    ["standard", "0 0 0 * *", "day of month must be from 1 to 31, got 0"],
    ["standard", "0 0 * FOO *", 'month must be from 1 to 12, or JAN to DEC, got "FOO"'],
    ["standard", "0 0 ? * *", 'day of month must be *, a number, a range or a list, got "?"'],
    ["standard", "*/0 * * * *", "minute step must be from 1 to 9999, got 0"],
    ["standard", "0 17-9 * * *", 'hour range must not end before it begins, got "17-9"'],
    ["standard", "1,,2 * * * *", 'minute must be *, a number, a range or a list, got ""'],
    ["quartz", "0 0 0 ? * 0", "day of week must be from 1 to 7, or SUN to SAT, got 0"],
    ["quartz", "0 0 0 ? * 2#6", "number after # must be from 1 to 5, got 6"],
    ["quartz", "0 0 0 1 1 ? 2100", "year must be from 1970 to 2099, got 2100"],
    ["spring", "0 0 0 32W * *", "day of month must be from 1 to 31, got 32"],
  ] as const) {
    it(`${line} (${dialect}) is refused: ${problem}`, () => {
      assert.ok(
        problemsOf(line, dialect).some((text) => text.endsWith(problem)),
        problemsOf(line, dialect).join(),
      );
    });
  }

  it("are refused with every problem at once", () => {
    assert.deepEqual(problemsOf("60 25 * * *", "standard"), [
      "minute must be from 0 to 59, got 60",
      "hour must be from 0 to 23, got 25",
    ]);
  });

  it("are refused when they are too long to be meant", () => {
    assert.deepEqual(problemsOf("*".repeat(1_001), "standard"), [
      "must have at most 1000 characters, got 1001",
    ]);
  });
});
