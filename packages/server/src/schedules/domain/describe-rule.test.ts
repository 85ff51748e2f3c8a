import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { describeRule } from "./describe-rule.ts";

describe("describeRule", () => {
  for (const [rule, words] of [
    [{ cron: ["0 9 * * 1-5"], timeZone: "Europe/Lisbon" }, "every weekday at 09:00, Europe/Lisbon"],
    [
      { cron: ["0 9,12 * * *", "30 17 * * FRI,SUN"] },
      "every day at 09:00 and 12:00, and every Sunday and Friday at 17:30, UTC",
    ],
    [{ cron: ["0 0 9 ? * 2-6"], dialect: "quartz" }, "every weekday at 09:00, UTC"],
    [{ cron: ["*/15 * * * *"] }, "every 15 minutes, UTC"],
    [
      { cron: ["0 9 * * *", "TZ=Asia/Tokyo 0 9 * * *"] },
      "every day at 09:00, and every day at 09:00 in Asia/Tokyo, UTC",
    ],
    [{ cron: ["0 0 13 * 5"] }, "at 00:00, on day 13 of the month, or on Friday, UTC"],
    [
      { cron: ["0 0 0 13 * 5"], dialect: "spring" },
      "at 00:00, on day 13 of the month, only on Friday, UTC",
    ],
    [
      { cron: ["0 0 9 LW * ?"], dialect: "quartz" },
      "at 09:00, on the last weekday of the month, UTC",
    ],
    [
      { cron: ["0 0 9 ? * 6#3"], dialect: "quartz" },
      "at 09:00, on the third Friday of the month, UTC",
    ],
    [{ every: { intervalMs: 5_400_000 } }, "every 90 minutes, UTC"],
    [
      { at: ["2026-05-01T09:00:00Z"], timeZone: "Europe/Berlin" },
      "at 2026-05-01 11:00, Europe/Berlin",
    ],
    [
      {
        cron: ["@daily"],
        calendars: { leaveOut: ["holidays", "weekends"], isMovedToNextDay: true },
        startAt: "2026-05-01T00:00Z",
        tickCount: 5,
        spreadMs: 300_000,
      },
      "every day at 00:00, UTC, except holidays and weekends, moved to the next day that allows it, " +
        "from 2026-05-01 00:00, 5 times, up to 5 minutes later",
    ],
  ] as const) {
    it(`says "${words}"`, () => assert.equal(describeRule(rule), words));
  }
});
