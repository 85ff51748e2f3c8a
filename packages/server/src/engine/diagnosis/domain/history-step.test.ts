import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { historyStepMs } from "./history-step.ts";

describe("historyStepMs", () => {
  for (const [span, hours, minutes] of [
    ["an hour", 1, 1],
    ["a day", 24, 15],
    ["a week", 7 * 24, 180],
    ["a year", 365 * 24, 24 * 60],
  ] as const) {
    it(`divides ${span} into steps of ${minutes} minutes`, () => {
      assert.equal(historyStepMs(hours * 3_600_000), minutes * 60_000);
    });
  }
});
