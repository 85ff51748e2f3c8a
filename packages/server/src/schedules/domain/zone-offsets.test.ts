import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { zoneOffsets } from "./zone-offsets.ts";

/** Zones with unusual changes, and names that only `Intl` knows. */
const ZONES = `Europe/London Australia/Lord_Howe Pacific/Apia Africa/Casablanca Asia/Kathmandu UTC
  europe/lisbon PST JST US/Pacific-New SystemV/EST5EDT SystemV/YST9YDT SystemV/HST10`.split(/\s+/);

describe("the offsets of a time zone", () => {
  for (const timeZone of ZONES) {
    it(`are those of Intl at both ends of each span in ${timeZone}`, () => {
      const format = new Intl.DateTimeFormat("sv", {
        timeZone,
        dateStyle: "short",
        timeStyle: "medium",
      });
      const offsetAt = (second: number): number =>
        Date.parse(`${format.format(second * 1_000)}Z`) / 1_000 - second;
      const last = Date.UTC(2050, 0) / 1_000;

      for (let second = Date.UTC(2000, 0) / 1_000; second < last;) {
        const { end, offset, after } = zoneOffsets(timeZone).spanAt(second);
        const next = Math.min(end, last);

        assert.deepEqual(
          [offset, offset, end > last ? offset : after],
          [offsetAt(second), offsetAt(next - 1), offsetAt(next)],
        );
        second = next;
      }
    });
  }
});
