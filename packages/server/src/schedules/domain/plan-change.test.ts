import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { planChange } from "./plan-change.ts";
import type { Tick } from "./tick.ts";

const EDIT = {
  oldRule: { cron: ["0 9,12 * * *"] },
  newRule: { cron: ["0 12,15 * * *"] },
  calendars: [],
  seed: "a",
  fromMs: Date.UTC(2026, 2, 23),
  toMs: Date.UTC(2026, 2, 25),
  limit: 100,
};

function hoursOf(ticks: readonly Tick[]): readonly string[] {
  return ticks.map(({ nominalMs }) => new Date(nominalMs).toISOString().slice(8, 13));
}

describe("planChange", () => {
  it("tells which ticks an edit removes, adds and keeps", () => {
    const { removed, added, kept, untilMs } = planChange(EDIT);

    assert.deepEqual(hoursOf(removed), ["23T09", "24T09"]);
    assert.deepEqual(hoursOf(added), ["23T15", "24T15"]);
    assert.deepEqual(hoursOf(kept), ["23T12", "24T12"]);
    assert.equal(untilMs, EDIT.toMs);
  });

  it("says up to where it is complete when there are more ticks than asked for", () => {
    const { removed, added, kept, untilMs } = planChange({ ...EDIT, limit: 4 });

    assert.deepEqual([removed, added, kept].map(hoursOf), [
      ["23T09", "24T09"],
      ["23T15"],
      ["23T12"],
    ]);
    assert.equal(untilMs, Date.UTC(2026, 2, 24, 12));
  });

  it("is right when one rule ticks far more often than the other", () => {
    const newRule = { cron: ["* * * * *"] };

    const { removed, added, kept, untilMs } = planChange({ ...EDIT, newRule, limit: 10 });

    assert.deepEqual([removed.length, added.length, kept.length], [0, 10, 0]);
    assert.equal(untilMs, Date.UTC(2026, 2, 23, 0, 10));
  });
});
