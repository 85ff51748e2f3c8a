import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { StepProblem } from "../../../workflows/definitions/domain/step-problem.ts";
import { waitEnd } from "./wait-time.ts";

describe("the end of a WAIT", () => {
  for (const [given, expected] of [
    [{ duration: " 1 day 2hrs 3M 4 seconds" }, "1970-01-02T02:03:04Z"],
    [{ duration: "5s", until: "" }, "1970-01-01T00:00:05Z"],
    [{ until: "2030-07-01" }, "2030-07-01T00:00Z"],
    [{ until: "2030-7-1 9:5" }, "2030-07-01T09:05Z"],
    [{ until: "2030-13-32" }, "2031-02-01T00:00Z"],
    [{ until: "2030-07-01 12:00 pst" }, "2030-07-01T20:00Z"],
    [{ until: "2030-07-01 12:00 CEST" }, "2030-07-01T10:00Z"],
    [{ until: "2030-07-01 12:00 Central European Time" }, "2030-07-01T11:00Z"],
    [{ until: "2030-07-01 12:00 GMT-3:30" }, "2030-07-01T15:30Z"],
    [{ until: "2030-07-01 12:00 +0200" }, "2030-07-01T10:00Z"],
    [{ until: "2030-07-01T12:00:30+02:00" }, "2030-07-01T10:00:30Z"],
  ] as const) {
    it(`is ${expected} for ${JSON.stringify(given)}`, () => {
      assert.equal(Date.parse(waitEnd(given, 0)), Date.parse(expected));
    });
  }

  for (const given of [{ duration: "5" }, { duration: `${"9".repeat(20)}d` }, { until: "soon" }]) {
    it(`is unknown for ${JSON.stringify(given)}`, () => {
      assert.throws(() => waitEnd(given, 0), StepProblem);
    });
  }
});
