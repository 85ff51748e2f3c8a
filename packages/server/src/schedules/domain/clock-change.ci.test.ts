import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { CLOCK_CHANGES } from "../../../test/schedules/clock-changes.ts";
import {
  expectedInstants,
  matchWalk,
  readClock,
  walkAround,
  type WallClock,
} from "../../../test/schedules/clock-oracle.ts";
import { compileRule } from "./compile-rule.ts";
import { DOUBLED_TIMES, SKIPPED_TIMES, type CronDialect } from "./rule.ts";
import { zoneOffsets } from "./zone-offsets.ts";

interface Example {
  readonly dialect: CronDialect;
  readonly line: string;
  readonly matches: (clock: WallClock) => boolean;
  /** Follows elapsed time, so that no policy applies. */
  readonly isEveryHour?: boolean;
  readonly hasSeconds?: boolean;
}

/** Lines that meet the middle of the local times that a change skips or repeats. */
function examplesFor({ hour, minute, day, month, weekday }: WallClock): readonly Example[] {
  const nextHour = (hour + 1) % 24;
  const nth = Math.ceil(day / 7);
  const isThen = (clock: WallClock): boolean => clock.hour === hour && clock.minute === minute;
  return [
    { dialect: "standard", line: `${minute} ${hour} * * *`, matches: isThen },
    {
      dialect: "standard",
      line: `*/10 ${hour},${nextHour} * * *`,
      matches: (clock) =>
        clock.minute % 10 === 0 && (clock.hour === hour || clock.hour === nextHour),
    },
    {
      dialect: "standard",
      line: "*/15 * * * *",
      matches: (clock) => clock.minute % 15 === 0,
      isEveryHour: true,
    },
    {
      dialect: "standard",
      line: `${minute} ${hour} ${day} ${month} *`,
      matches: (clock) => isThen(clock) && clock.day === day && clock.month === month,
    },
    {
      dialect: "standard",
      line: "0 */2 * * *",
      matches: (clock) => clock.hour % 2 === 0 && clock.minute === 0,
    },
    { dialect: "standard", line: "@daily", matches: (clock) => clock.hour + clock.minute === 0 },
    {
      dialect: "quartz",
      line: `*/20 ${minute} ${hour} * * ?`,
      matches: (clock) => isThen(clock) && clock.second % 20 === 0,
      hasSeconds: true,
    },
    {
      dialect: "quartz",
      line: `0 ${minute} ${hour} ? * ${weekday + 1}#${nth}`,
      matches: (clock) =>
        isThen(clock) && clock.weekday === weekday && Math.ceil(clock.day / 7) === nth,
    },
    {
      dialect: "quartz",
      line: "0 0/30 * ? * *",
      matches: (clock) => clock.minute % 30 === 0,
      isEveryHour: true,
    },
    {
      dialect: "spring",
      line: `30 ${minute} * * * *`,
      matches: (clock) => clock.minute === minute && clock.second === 30,
      isEveryHour: true,
      hasSeconds: true,
    },
    {
      dialect: "spring",
      line: `0 0/7 ${hour} ${day} * ${weekday}`,
      matches: (clock) =>
        clock.hour === hour &&
        clock.minute % 7 === 0 &&
        clock.day === day &&
        clock.weekday === weekday,
    },
    {
      dialect: "spring",
      line: `* ${minute} ${hour} * * *`,
      matches: isThen,
      hasSeconds: true,
    },
  ];
}

const POLICIES = SKIPPED_TIMES.flatMap((skipped) =>
  DOUBLED_TIMES.map((doubled) => ({ skipped, doubled })),
);

describe("schedules around a clock change", () => {
  for (const [timeZone, changes] of Object.entries(CLOCK_CHANGES)) {
    it(`run in ${timeZone} when a clock on the wall says so, for every policy`, () => {
      for (const change of changes) checkChange(timeZone, Date.parse(change) / 1_000);
    });
  }
});

function checkChange(timeZone: string, change: number): void {
  const walks = walkAround(timeZone, change);
  const { offset: before, after } = zoneOffsets(timeZone).spanAt(change - 1);
  assert.notEqual(before, after);
  const middle = readClock(change + Math.floor((before + after) / 2));
  for (const { dialect, line, matches, isEveryHour, hasSeconds } of examplesFor(middle)) {
    const walk = matchWalk(hasSeconds === true ? walks.seconds : walks.minutes, matches);
    for (const clockChange of POLICIES) {
      const rule = compileRule({ cron: [line], dialect, timeZone, clockChange }, [], "");
      const policy =
        isEveryHour === true ? ({ skipped: "skip", doubled: "both" } as const) : clockChange;
      const expected = expectedInstants(walk, policy).map((second) => second * 1_000);
      const [fromMs, toMs] = [walk.from * 1_000, walk.to * 1_000];

      const ticks = rule.between(fromMs, toMs, 100_000);

      const what = `${line} (${dialect}) in ${timeZone} around ${new Date(change * 1_000).toISOString()}, ${JSON.stringify(clockChange)}`;
      assert.deepEqual(
        ticks.map(({ nominalMs }) => nominalMs),
        expected,
        what,
      );
      assert.deepEqual(rule.count(fromMs, toMs), { count: expected.length, isExact: true }, what);
      const last = rule.previous(toMs)?.nominalMs ?? 0;
      assert.equal(last >= fromMs ? last : undefined, expected.at(-1), what);
    }
  }
}
