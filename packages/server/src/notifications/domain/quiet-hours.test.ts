import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { quietUntilMs } from "./quiet-hours.ts";

const NIGHT = { from: "22:00", to: "07:00", timeZone: "Europe/Lisbon" };

describe("quietUntilMs", () => {
  for (const [now, until] of [
    ["2026-07-01T20:59:59Z", undefined],
    ["2026-07-01T21:00:00Z", "2026-07-02T06:00:00Z"],
    ["2026-07-02T05:59:59Z", "2026-07-02T06:00:00Z"],
    ["2026-07-02T06:00:00Z", undefined],
    ["2026-07-02T12:00:00Z", undefined],
  ] as const) {
    it(`is ${until ?? "not quiet"} at ${now}`, () => {
      const endMs = quietUntilMs(NIGHT, Date.parse(now));

      assert.equal(endMs, until === undefined ? undefined : Date.parse(until));
    });
  }
});
