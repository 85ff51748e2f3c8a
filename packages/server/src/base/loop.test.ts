import assert from "node:assert/strict";
import { syncBuiltinESMExports } from "node:module";
import { describe, it } from "node:test";
import timers from "node:timers/promises";

import { runEvery } from "./loop.ts";

describe("runEvery", () => {
  it("goes on after a pass that failed, and tells of it", async () => {
    const stopping = new AbortController();
    const errors: unknown[] = [];
    const failure = new Error("once");
    let passes = 0;

    await runEvery(
      { signal: stopping.signal, intervalMs: 1, onError: (error) => errors.push(error) },
      () => {
        passes += 1;
        if (passes === 1) return Promise.reject(failure);
        stopping.abort();
        return Promise.resolve();
      },
    );

    assert.deepEqual([passes, errors], [2, [failure]]);
  });

  it("rests after long passes for so many times their duration, not after the first of them", async (t) => {
    const stopping = new AbortController();
    const passesMs = [500, 20, 30];
    let nowMs = 0;
    t.mock.method(performance, "now", () => nowMs);
    const sleep = t.mock.method(timers, "setTimeout", () => Promise.resolve());
    // A named import follows its module's object only when told to.
    syncBuiltinESMExports();
    t.after(() => {
      sleep.mock.restore();
      syncBuiltinESMExports();
    });

    await runEvery(
      { signal: stopping.signal, intervalMs: 1, restTimes: 50, onError: assert.ifError },
      () => {
        nowMs += passesMs.shift() ?? 0;
        if (passesMs.length === 0) stopping.abort();
        return Promise.resolve();
      },
    );

    assert.deepEqual(
      sleep.mock.calls.map((call) => call.arguments[0]),
      [1, 1_000, 1_000],
    );
  });
});
