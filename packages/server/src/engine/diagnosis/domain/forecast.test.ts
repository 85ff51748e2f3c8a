import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { forecastDrain, forecastStart, paceOf, type Moment } from "./forecast.ts";

/** A moment each 100 ms over so many seconds. */
function moments(seconds: number, countsAt: (agoMs: number) => Omit<Moment, "agoMs">): Moment[] {
  return Array.from({ length: seconds * 10 }, (_, index) => ({
    agoMs: index * 100,
    ...countsAt(index * 100),
  }));
}
const steady = moments(60, () => ({ startedCount: 5, arrivedCount: 1 }));

describe("a forecast", () => {
  it("is exact for a steady pace, with a range around it", () => {
    const forecast = forecastDrain(steady, 4_000);

    // 50 start each second, and 10 come.
    assert.ok(forecast.kind === "known");
    assert.ok(Math.abs(forecast.inMs - 100_000) < 1_000, String(forecast.inMs));
    assert.ok(forecast.earliestInMs < 95_000 && (forecast.latestInMs ?? 0) > 105_000);
  });

  it("of a start counts the jobs before it, not those that come later", () => {
    const forecast = forecastStart(steady, 499);

    assert.ok(forecast.kind === "known");
    assert.ok(Math.abs(forecast.inMs - 10_000) < 200, String(forecast.inMs));
  });

  it("is now for an empty queue", () => {
    assert.deepEqual(forecastDrain([], 0), {
      ...{ kind: "known", inMs: 0, earliestInMs: 0, latestInMs: 0 },
    });
  });

  it("does not exist when too few jobs started, when none do any more, or when more come than start", () => {
    const few = moments(60, (agoMs) => ({ startedCount: agoMs % 15_000 ? 0 : 1, arrivedCount: 0 }));
    const growing = moments(60, () => ({ startedCount: 1, arrivedCount: 2 }));
    const resumed = moments(600, (agoMs) => ({
      startedCount: agoMs < 5_000 || agoMs > 500_000 ? 1 : 0,
      arrivedCount: 0,
    }));

    const kinds = [few, growing, resumed].map((some) => forecastDrain(some, 1_000).kind);

    assert.deepEqual(kinds, ["unknown", "unknown", "unknown"]);
  });

  it("tells the pace", () => {
    const { startedPerSecond, arrivedPerSecond } = paceOf(steady);

    assert.deepEqual([Math.round(startedPerSecond), Math.round(arrivedPerSecond)], [50, 10]);
  });
});
