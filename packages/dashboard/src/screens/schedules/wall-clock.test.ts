import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { knownZone, wallClockMs } from "./wall-clock.ts";

describe("a typed time", () => {
  for (const [local, zone, instant] of [
    ["2026-01-10T09:00", "UTC", "2026-01-10T09:00:00Z"],
    ["2026-01-10T09:00", "Asia/Kolkata", "2026-01-10T03:30:00Z"],
    ["2026-03-29T01:30", "Europe/Berlin", "2026-03-29T00:30:00Z"],
    ["2026-03-08T03:30", "America/New_York", "2026-03-08T07:30:00Z"],
  ] as const) {
    it(`${local} in ${zone} is ${instant}`, () => {
      assert.equal(wallClockMs(local, zone), Date.parse(instant));
    });
  }

  it("is no instant while it is empty, and is in UTC if the zone is unknown", () => {
    assert.equal(wallClockMs("", "UTC"), undefined);
    assert.equal(knownZone("Mars/Olympus"), "UTC");
  });
});
