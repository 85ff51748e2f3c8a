import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { decidePermits, type PermitKey } from "./permits.ts";

describe("decidePermits", () => {
  /** Starts as many jobs as a key lets, at each of these instants. @returns how many */
  const starts = (rate: PermitKey["rate"], instants: readonly number[]): readonly number[] => {
    let nextAtMs = 0;
    return instants.map((atMs) => {
      const key = { inUse: 0, rate, nextInMs: nextAtMs - atMs };
      const jobs = Array.from({ length: 1_000 }, () => ({ permits: { k: 1 } }));
      const { started, times } = decidePermits(jobs, jobs.length, new Map([["k", key]]));
      nextAtMs = atMs + (times.get("k")?.nextInMs ?? 0);
      return started.length;
    });
  };

  it("starts jobs of a slow rate at equal distances", () => {
    const rate = { count: 2, perMs: 1_000 };

    assert.deepEqual(starts(rate, [0, 400, 500, 999, 1_000, 9_000]), [1, 0, 1, 0, 1, 1]);
  });

  it("starts a burst after a rest, and no more in the long run", () => {
    const rate = { count: 10, perMs: 10_000, burst: 5 };

    assert.deepEqual(starts(rate, [0, 500, 1_000, 3_000, 60_000]), [5, 0, 1, 2, 5]);
  });

  it("starts jobs of a fast rate in groups that make up for it", () => {
    const rate = { count: 1_000, perMs: 1_000 };

    assert.deepEqual(starts(rate, [0, 100, 200, 300]), [100, 100, 100, 100]);
  });

  it("counts anew in each window, whenever jobs start in it", () => {
    const rate = { count: 3, perMs: 1_000, isWindowed: true };
    let nextAtMs = 0;
    const startedAt = (clockMs: number): number => {
      const key = { inUse: 0, rate, nextInMs: nextAtMs - clockMs, clockMs };
      const jobs = Array.from({ length: 2 }, () => ({ permits: { k: 1 } }));
      const { started, times } = decidePermits(jobs, jobs.length, new Map([["k", key]]));
      nextAtMs = clockMs + (times.get("k")?.nextInMs ?? 0);
      return started.length;
    };

    assert.deepEqual([5_900, 5_950, 5_999, 6_000, 6_001, 9_500].map(startedAt), [2, 1, 0, 2, 1, 2]);
  });

  it("gives a new key its whole window, however late in it", () => {
    const key = { inUse: 0, rate: { count: 4, perMs: 1_000, isWindowed: true }, clockMs: 5_900 };
    const jobs = Array.from({ length: 9 }, () => ({ permits: { k: 1 } }));

    assert.equal(decidePermits(jobs, 9, new Map([["k", key]])).started.length, 4);
  });

  it("starts a job alone in its window when it needs more than a window has", () => {
    const key = { inUse: 0, rate: { count: 4, perMs: 1_000, isWindowed: true }, clockMs: 5_000 };
    const jobs = [{ permits: { k: 9 } }, { permits: { k: 1 } }];

    assert.deepEqual(decidePermits(jobs, 2, new Map([["k", key]])).started, [jobs[0]]);
  });

  it("lets a job that needs several permits of a rate wait until it can have all", () => {
    const key = { inUse: 0, rate: { count: 10, perMs: 60_000, burst: 10 }, nextInMs: 50_000 };

    const { times } = decidePermits([{ permits: { k: 10 } }], 1, new Map([["k", key]]));

    assert.equal(times.get("k")?.opening?.inMs, 50_000);
  });

  it("keeps permits for a large job when smaller ones have overtaken it for long", () => {
    let key: PermitKey = { count: 2, inUse: 1 };
    const small = { permits: { k: 1 } };
    const large = { permits: { k: 2 } };
    let smallCount = 0;
    for (let isOvertaken = true; isOvertaken && smallCount < 1_000;) {
      const { started, overtaken } = decidePermits([large, small], 1, new Map([["k", key]]));
      key = { ...key, ...overtaken.get("k") };
      isOvertaken = started.includes(small);
      if (isOvertaken) smallCount += 1;
    }

    const { started } = decidePermits([large, small], 2, new Map([["k", { ...key, inUse: 0 }]]));

    assert.equal(smallCount, 20);
    assert.deepEqual(started, [large]);
  });

  it("says when the next job can start that waits", () => {
    const key = { inUse: 0, rate: { count: 1, perMs: 1_000 }, nextInMs: 300 };

    const { blocked, times } = decidePermits([{ permits: { k: 1 } }], 1, new Map([["k", key]]));

    assert.equal(blocked.length, 1);
    assert.deepEqual(times.get("k")?.opening, { inMs: 300, jobs: 1 });
  });

  it("starts none while a key is closed", () => {
    const key = { inUse: 0, count: 5, closedForMs: 700 };

    const { started, times } = decidePermits([{ permits: { k: 1 } }], 1, new Map([["k", key]]));

    assert.equal(started.length, 0);
    assert.equal(times.get("k")?.opening?.inMs, 700);
  });

  it("passes over jobs whose keys are full, and looks at every key of a job", () => {
    const job = (...names: readonly string[]) => ({
      permits: Object.fromEntries(names.map((name) => [name, 1])),
    });
    const jobs = [job("a", "b"), job("a", "c"), job("a", "b"), job("c")];
    const keys = new Map([
      ["a", { inUse: 0, count: 3 }],
      ["b", { inUse: 0, count: 1 }],
      ["c", { inUse: 1, count: 1 }],
    ]);

    const { started, blocked } = decidePermits(jobs, 4, keys);

    assert.deepEqual(started, [jobs[0]]);
    assert.deepEqual(
      blocked.map(({ key }) => key),
      ["c", "b", "c"],
    );
  });
});
