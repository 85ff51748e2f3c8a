import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { SteadyClock } from "./steady-clock.ts";

function aClock() {
  let nowMs = 0;
  const clock = new SteadyClock(() => nowMs, {
    renewalIntervalMs: 1_000,
    trustedMs: 5_000,
    workerLeaseMs: 7_000,
  });
  const pass = (ms: number): void => void (nowMs += ms);
  const renewAfter = (...gapsMs: readonly number[]): void => {
    for (const ms of gapsMs) {
      pass(ms);
      clock.renewed();
    }
  };
  return { clock, pass, renewAfter };
}

describe("the clock that measures silence", () => {
  it("follows the real time while renewals succeed", () => {
    const { clock, pass, renewAfter } = aClock();

    renewAfter(1_000, 1_100, 1_000);
    pass(400);

    assert.deepEqual([clock.read(), clock.isRunning], [3_500, true]);
  });

  it("stands still during an outage of two minutes", () => {
    const { clock, pass, renewAfter } = aClock();
    renewAfter(1_000);

    pass(120_000);

    assert.deepEqual([clock.read(), clock.isRunning], [2_500, false]);
  });

  it("gives servers and load balancers 30 seconds and a lease to recover from a long outage", () => {
    const { clock, renewAfter } = aClock();

    renewAfter(1_000, 120_000, ...Array<number>(36).fill(1_000));
    const during = clock.graceMs;
    renewAfter(1_000);

    assert.deepEqual([during, clock.graceMs], [30_000, 0]);
  });

  it("counts the good periods between outages that never end, so that a dead worker is still found", () => {
    const { clock, renewAfter } = aClock();
    renewAfter(1_000);

    for (let stall = 0; stall < 5; stall += 1) renewAfter(8_000, ...Array<number>(7).fill(1_000));

    assert.ok(clock.read() > 7_000 + clock.graceMs);
  });

  it("goes on slowly with a database that stays slow, so that a dead worker is still found", () => {
    const { clock, renewAfter } = aClock();
    renewAfter(1_000, 6_000, 6_000);
    const beforeMs = clock.read();

    renewAfter(6_000, 6_000);

    assert.deepEqual([clock.read() - beforeMs, clock.isRunning], [3_000, true]);
  });
});
