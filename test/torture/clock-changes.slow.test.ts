import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { zoneOffsets } from "../../packages/server/src/schedules/domain/zone-offsets.ts";
import { CLOCK_CHANGES } from "../../packages/server/test/schedules/clock-changes.ts";

const FROM = Date.UTC(2000, 0, 1) / 1_000;
const TO = Date.UTC(2038, 0, 1) / 1_000;
const DAY_SECONDS = 86_400;

/** Seconds that local time is ahead of UTC, as `Intl` shows it. */
function readOffset(formatter: Intl.DateTimeFormat, second: number): number {
  const [month, day, year, hour, minute] = (
    formatter.format(second * 1_000).match(/\d+/g) ?? []
  ).map(Number);
  return Date.UTC(year ?? 0, (month ?? 0) - 1, day, hour, minute) / 1_000 - second;
}

/** What tells clock changes apart: both offsets, and the time of day at which clocks change. */
function keyOf(timeZone: string, change: number): string {
  const { offset, after } = zoneOffsets(timeZone).spanAt(change - 1);
  return `${offset} to ${after} at ${(change + offset) % DAY_SECONDS}`;
}

describe("the table of time zones", () => {
  const known = new Set(
    Object.entries(CLOCK_CHANGES).flatMap(([timeZone, changes]) =>
      changes.map((change) => keyOf(timeZone, Date.parse(change) / 1_000)),
    ),
  );

  it("has the offset of every zone on every day from 2000 to 2037, and tests know each kind of change", () => {
    const unknown = new Map<string, string>();
    for (const timeZone of Intl.supportedValuesOf("timeZone")) {
      const formatter = new Intl.DateTimeFormat("en-US", {
        timeZone,
        year: "numeric",
        month: "numeric",
        day: "numeric",
        hour: "numeric",
        minute: "numeric",
        hourCycle: "h23",
      });
      const zone = zoneOffsets(timeZone);
      for (let second = FROM; second < TO; second += DAY_SECONDS) {
        const span = zone.spanAt(second);
        assert.equal(span.offset, readOffset(formatter, second), `${timeZone} at ${second}`);
        if (span.end >= second + DAY_SECONDS || span.after === span.offset) continue;
        const key = keyOf(timeZone, span.end);
        if (!known.has(key))
          unknown.set(key, `${timeZone} ${new Date(span.end * 1_000).toISOString()}`);
      }
    }
    assert.deepEqual([...unknown.values()], []);
  });
});
