import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { TokenBuckets } from "./token-bucket.ts";

const RATE = { perSecond: 10, burst: 3 };

describe("TokenBuckets", () => {
  it("gives a burst at once, and then the rate", () => {
    const buckets = new TokenBuckets(10);
    const takenAt = (...instantsMs: readonly number[]) =>
      instantsMs.map((nowMs) => buckets.take("a", RATE, nowMs));

    assert.deepEqual(takenAt(0, 0, 0, 0), [true, true, true, false]);
    assert.deepEqual(takenAt(50, 100, 100, 200), [false, true, false, true]);
    assert.deepEqual(takenAt(9_999, 9_999, 9_999, 9_999), [true, true, true, false]);
  });

  it("counts each key alone, and forgets the oldest", () => {
    const buckets = new TokenBuckets(2);
    for (const key of ["a", "a", "a", "b", "b", "b"]) buckets.take(key, RATE, 0);

    assert.deepEqual([buckets.take("a", RATE, 0), buckets.take("b", RATE, 0)], [false, false]);
    buckets.take("c", RATE, 0);
    assert.deepEqual([buckets.take("b", RATE, 0), buckets.take("a", RATE, 0)], [false, true]);
  });
});
