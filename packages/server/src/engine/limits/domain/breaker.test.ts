import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { afterAttempt, closedForMs, type BreakerState } from "./breaker.ts";
import type { Breaker } from "./limit-view.ts";

const failure = { code: "Error", message: "503" };
const DAY_MS = 86_400_000;

function aKey(breaker: Breaker = {}, maxAttempts = 10) {
  const key = {
    state: undefined as BreakerState | undefined,
    nowMs: 0,
    end(callId: string, more: object = {}) {
      const attempt = { callId, workId: callId, maxAttempts, startedAtMs: key.nowMs, ...more };
      const change = afterAttempt(key.state, breaker, attempt, key.nowMs);
      key.state = change.state;
      return change.excusedWaitMs;
    },
    fail: (callId: string, more: object = {}) =>
      key.end(callId, { failure, suspect: { id: callId, attempt: 1, dueMs: 0 }, ...more }),
    closedMs: () => closedForMs(key.state, key.nowMs),
  };
  return key;
}

describe("a circuit breaker", () => {
  it("trips at the fifth consecutive failure, and excuses only from then on", () => {
    const key = aKey();
    for (const id of "abcd") key.fail(id);
    key.end("healthy");

    const excused = Array.from("efghij").map((id) => key.fail(id) !== undefined);

    assert.deepEqual(excused, [false, false, false, false, true, true]);
    assert.equal(key.closedMs(), 5_000);
  });

  it("doubles the wait after each failed probe, up to 5 minutes", () => {
    const key = aKey({ failures: 1 });

    const waits = Array.from("abcdefgh").map((id) => {
      key.nowMs += key.closedMs();
      key.fail(id);
      return key.closedMs() / 1_000;
    });

    assert.deepEqual(waits, [5, 10, 20, 40, 80, 160, 300, 300]);
  });

  it("takes an attempt that began before the trip for no probe", () => {
    const key = aKey({ failures: 1 });
    key.fail("a");
    const tripped = key.state;

    key.nowMs += DAY_MS;

    key.fail("b", { startedAtMs: 0 });
    key.end("c", { startedAtMs: 0 });

    assert.equal(key.state, tripped);
  });

  it("lets one more attempt run after each success, and then forgets the outage", () => {
    const key = aKey({ failures: 1 });
    key.fail("a");
    key.nowMs += key.closedMs();

    const allowed = Array.from({ length: 64 }, () => (key.end("a"), key.state?.concurrency));

    assert.deepEqual([...allowed.slice(0, 3), ...allowed.slice(-2)], [2, 3, 4, 64, undefined]);
  });

  it("stays open for other jobs while only one job fails, and counts its failures after a success", () => {
    const key = aKey();
    const waits = Array.from({ length: 6 }, () => key.fail("poison"));
    assert.deepEqual([waits.slice(3), key.closedMs()], [[undefined, 5_000, 10_000], 0]);

    key.end("healthy");

    assert.equal(key.fail("poison"), undefined);
  });

  it("reaches a healthy job behind ten poison jobs that would always go first", () => {
    const key = aKey({ failures: 1 });
    const dueMs = new Map(Array.from("0123456789", (id) => [id, 0]));
    const firstDue = () => [...dueMs].find(([, ms]) => ms <= key.nowMs)?.[0];
    let probeCount = 0;

    for (let id = firstDue(); id !== undefined && probeCount < 1_000; id = firstDue()) {
      dueMs.set(id, key.nowMs + (key.fail(id) ?? 0));
      key.nowMs += key.closedMs();
      probeCount += 1;
    }

    assert.ok(probeCount < 100, `${probeCount} probes`);
  });

  it("trips before the only job of a key has used up its attempts", () => {
    const key = aKey({}, 3);

    assert.deepEqual([key.fail("a"), key.fail("a"), key.fail("a")], [undefined, undefined, 5_000]);
  });

  it("never excuses a job that has only one attempt", () => {
    const key = aKey({ failures: 1 }, 1);

    assert.deepEqual([key.fail("a"), key.fail("b"), key.closedMs()], [undefined, undefined, 5_000]);
  });

  it("counts the items of a batch as one failure", () => {
    const key = aKey();

    for (let item = 0; item < 100; item += 1) key.fail(`${item}`, { batchId: "batch" });

    assert.equal(key.state?.failureCount, 1);
  });

  it("excuses no probe once it has been tripped for a day", () => {
    const key = aKey({ failures: 1 });
    key.fail("a");

    const excused = [DAY_MS - 1, DAY_MS].map((nowMs) => ((key.nowMs = nowMs), key.fail("a")));

    assert.deepEqual(excused, [10_000, undefined]);
  });
});
