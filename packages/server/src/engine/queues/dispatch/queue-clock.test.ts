import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { QueueClock } from "./queue-clock.ts";

describe("LineClock", () => {
  it("dates a place in line by the latest sample before it", () => {
    const line = new QueueClock();
    line.note(100, 0);
    line.note(200, 60_000);

    assert.equal(line.mostAgoMs(150, 90_000), 90_000);
    assert.equal(line.mostAgoMs(201, 90_000), 30_000);
  });

  it("knows nothing of places from before its first sample", () => {
    const line = new QueueClock();
    line.note(100, 0);

    assert.equal(line.mostAgoMs(100, 90_000), Number.POSITIVE_INFINITY);
  });

  it("keeps the oldest sample however many come", () => {
    const line = new QueueClock();
    for (let step = 0; step < 10_000; step += 1) line.note(step, step * 5_000);

    assert.equal(line.mostAgoMs(1, 50_000_000), 50_000_000);
    assert.equal(line.mostAgoMs(9_999, 50_000_000), 10_000);
  });
});
