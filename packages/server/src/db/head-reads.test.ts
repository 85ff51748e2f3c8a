import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { REST_MS_MAX } from "./dead-entries.ts";
import { HeadReads } from "./head-reads.ts";

describe("HeadReads", () => {
  for (const [earnedMs, restMs] of [
    [500, 0],
    [501, 501],
    [Infinity, REST_MS_MAX],
  ] as const)
    it(`rests for ${restMs} ms after a read that has earned ${earnedMs} ms`, () => {
      const head = new HeadReads();

      head.ended(earnedMs, 0);

      assert.deepEqual([head.restLeftMs(0), head.beginIfDue(restMs)], [restMs, true]);
    });

  it("reads from the head again if that was demanded during a read", () => {
    const head = new HeadReads();
    head.beginIfDue(0);

    head.demand();
    head.ended(1_000, 0);

    assert.equal(head.beginIfDue(1), true);
    head.ended(1_000, 1);
    assert.equal(head.beginIfDue(2), false);
  });
});
