import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { compareVersions } from "./compare-versions.ts";

describe("compareVersions", () => {
  for (const [older, newer] of [
    ["1.9.3", "1.10.0"],
    ["2026-12-01", "2026-12-17.2"],
    ["", "0"],
    ["1.2", "1.2.1"],
    ["build-9", "build-10"],
    ["1.0.0-alpha", "1.0.0-beta"],
  ] as const) {
    it(`finds ${JSON.stringify(older)} older than ${newer}`, () => {
      assert.ok(compareVersions(older, newer) < 0);
      assert.ok(compareVersions(newer, older) > 0);
    });
  }

  it("finds a version equal to itself, also with leading zeros", () => {
    assert.equal(compareVersions("1.2.3-x", "1.2.3-x"), 0);
    assert.equal(compareVersions("1.02", "1.2"), 0);
  });
});
