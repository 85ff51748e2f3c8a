import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { SharedRules } from "./shared-rules.ts";

describe("SharedRules", () => {
  const none = () => [];

  it("compiles a rule once for all schedules that have it", () => {
    const rules = new SharedRules();
    const text = '{"cron":["0 * * * *"]}';

    assert.equal(rules.compile(text, none, "a"), rules.compile(text, none, "b"));
  });

  it("gives each schedule with a spread window its own place", () => {
    const rules = new SharedRules();
    const text = '{"cron":["0 * * * *"],"spreadMs":3600000}';

    const offsets = ["a", "b"].map((seed) => rules.compile(text, none, seed).spreadOffsetMs);

    assert.notEqual(offsets[0], offsets[1]);
  });

  it("follows calendars as they are now", () => {
    const rules = new SharedRules();
    const text = '{"cron":["0 0 * * *"],"calendars":{"leaveOut":["c"]}}';
    const nextWithout = (date: string): number | undefined =>
      rules
        .compile(text, () => [{ name: "c", dates: [date] }], "a")
        .next(Date.parse("2026-03-01T12:00:00Z"))?.nominalMs;

    assert.equal(nextWithout("2026-03-02"), Date.parse("2026-03-03T00:00:00Z"));
    assert.equal(nextWithout("2026-03-03"), Date.parse("2026-03-02T00:00:00Z"));
  });
});
