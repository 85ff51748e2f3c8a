import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { surplusWorkers } from "./surplus-workers.ts";

describe("surplusWorkers", () => {
  for (const [own, others, surplus] of [
    [5, [], 0],
    [1, [0], 0],
    [2, [0], 1],
    [30, [30, 0], 10],
    [2, [2, 0], 1],
    [0, [9, 9], 0],
    [9, [10, 0], 2],
  ] as const) {
    it(`is ${surplus} for ${own} workers where others have ${others.join(" and ") || "none"}`, () => {
      assert.equal(surplusWorkers(own, others), surplus);
    });
  }
});
