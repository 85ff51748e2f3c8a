import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";

import { BUFFERED_TICKS_MAX } from "../../base/limits.ts";
import { compileRule } from "./compile-rule.ts";
import { decideTicks, type DueSchedule } from "./decide-ticks.ts";
import { CATCH_UPS, OVERLAPS } from "./rule.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const NINE = Date.UTC(2026, 2, 23, 9);
const EACH_MINUTE = compileRule({ cron: ["* * * * *"] }, [], "a");

/** A schedule that ticks each minute, whose tick at 09:00 was handled and whose next one is due now. */
const DUE: DueSchedule = {
  compiled: EACH_MINUTE,
  lastNominalMs: NINE,
  nowMs: NINE + MINUTE_MS,
  isPaused: false,
  isRunning: false,
  bufferedCount: 0,
};

describe("decideTicks", () => {
  it("fires the tick that is due, and says when the next one is", () => {
    const decision = decideTicks({ ...DUE, nowMs: NINE + MINUTE_MS + 20 });

    assert.deepEqual(decision, {
      fire: { nominalMs: NINE + MINUTE_MS, dueMs: NINE + MINUTE_MS },
      buffer: undefined,
      skipped: [],
      isRunningReplaced: false,
      lastNominalMs: NINE + MINUTE_MS,
      nextDueMs: NINE + 2 * MINUTE_MS,
    });
  });

  it("does nothing before a tick is due, its place in the spread window included", () => {
    const compiled = compileRule({ cron: ["* * * * *"], spreadMs: 30_000 }, [], "a");

    const decision = decideTicks({ ...DUE, compiled });

    assert.equal(decision.fire, undefined);
    assert.equal(decision.lastNominalMs, NINE);
    assert.equal(decision.nextDueMs, NINE + MINUTE_MS + compiled.spreadOffsetMs);
  });

  it("has no next instant when the rule has ended", () => {
    const compiled = compileRule({ at: ["2026-03-23T09:01:00Z"] }, [], "a");

    const decision = decideTicks({ ...DUE, compiled });

    assert.equal(decision.fire?.nominalMs, NINE + MINUTE_MS);
    assert.equal(decision.nextDueMs, undefined);
  });

  for (const [overlap, bufferedCount, expected] of [
    ["allow", 0, "fire"],
    ["skip", 0, "overlap"],
    ["buffer_one", 0, "buffer"],
    ["buffer_one", 1, "buffer_full"],
    ["buffer_all", 1, "buffer"],
    ["buffer_all", BUFFERED_TICKS_MAX, "buffer_full"],
    ["cancel_running", 0, "replace"],
    ["cancel_running", 1, "replace"],
    [undefined, 0, "overlap"],
  ] as const) {
    it(`with overlap ${overlap ?? "by default"}, one running and ${bufferedCount} waiting: ${expected}`, () => {
      const decision = decideTicks({ ...DUE, overlap, bufferedCount, isRunning: true });

      const { fire, buffer, isRunningReplaced, skipped } = decision;
      assert.deepEqual(
        {
          fire: fire !== undefined,
          buffer: buffer !== undefined,
          isRunningReplaced,
          reasons: skipped.map(({ reason }) => reason),
        },
        {
          fire: expected === "fire",
          buffer: expected === "buffer" || expected === "replace",
          isRunningReplaced: expected === "replace",
          reasons: expected === "overlap" || expected === "buffer_full" ? [expected] : [],
        },
      );
    });
  }

  it("skips a pause as one range", () => {
    const decision = decideTicks({ ...DUE, nowMs: NINE + HOUR_MS, isPaused: true });

    assert.equal(decision.fire, undefined);
    assert.deepEqual(decision.skipped, [
      {
        reason: "paused",
        firstMs: NINE + MINUTE_MS,
        lastMs: NINE + HOUR_MS,
        count: 60,
        isCountExact: true,
      },
    ]);
    assert.equal(decision.nextDueMs, NINE + HOUR_MS + MINUTE_MS);
  });

  for (const [catchUp, firedAfterMs, skippedCount] of [
    [undefined, 180 * MINUTE_MS, 179],
    ["last", 180 * MINUTE_MS, 179],
    ["none", 180 * MINUTE_MS, 179],
    ["all", 120 * MINUTE_MS, 119],
  ] as const) {
    it(`after three hours without servers, catching up on ${catchUp ?? "the default"}, skips ${skippedCount} ticks at once`, () => {
      const nowMs = NINE + 3 * HOUR_MS;

      const decision = decideTicks({ ...DUE, nowMs, catchUp, catchUpWindowMs: HOUR_MS });

      assert.equal((decision.fire?.nominalMs ?? 0) - NINE, firedAfterMs);
      assert.deepEqual(
        decision.skipped.map(({ reason, count }) => [reason, count]),
        [["missed", skippedCount]],
      );
    });
  }

  it("runs a daily tick that an outage delayed by hours only when it catches up", () => {
    const compiled = compileRule({ cron: ["0 9 * * *"] }, [], "a");
    const late = { ...DUE, compiled, lastNominalMs: NINE - 1, nowMs: NINE + 3 * HOUR_MS };

    const fired = CATCH_UPS.map((catchUp) => decideTicks({ ...late, catchUp }).fire?.nominalMs);

    assert.deepEqual(fired, [undefined, NINE, NINE]);
  });

  it("runs every tick of a short failover, one after the other", () => {
    const compiled = compileRule({ cron: ["* * * * * *"], dialect: "spring" }, [], "a");

    const decision = decideTicks({ ...DUE, compiled, catchUp: "none", nowMs: NINE + 8_000 });

    assert.equal(decision.fire?.nominalMs, NINE + 1_000);
    assert.equal(decision.nextDueMs, NINE + 8_250);
  });

  it("skips years of missed seconds as one range, in milliseconds", () => {
    const compiled = compileRule(
      { cron: ["* * * * * *"], dialect: "spring", timeZone: "Europe/Berlin" },
      [],
      "a",
    );
    const nowMs = Date.UTC(2036, 2, 23, 9);

    const { skipped } = decideTicks({ ...DUE, compiled, nowMs });

    assert.deepEqual(
      skipped.map(({ count, isCountExact }) => ({ count, isCountExact })),
      [{ count: (nowMs - NINE) / 1_000 - 1, isCountExact: true }],
    );
  });

  it("accounts for each tick exactly once, in order and without a burst, whatever happens", async () => {
    const rules = fc.constantFrom(
      { cron: ["* * * * *"] },
      { cron: ["*/5 * * * *", "0,1 9 * * *"] },
      { every: { intervalMs: 10_000 } },
      { cron: ["30 2 * * *"], timeZone: "Europe/Berlin" },
    );
    const moments = fc.record({
      // From an instant wake-up to a day without servers.
      lateMs: fc.oneof(
        { weight: 8, arbitrary: fc.integer({ min: 0, max: 500 }) },
        fc.integer({ min: 0, max: 24 * HOUR_MS }),
      ),
      isPaused: fc.integer({ min: 0, max: 9 }).map((dice) => dice === 0),
      isRunning: fc.boolean(),
      bufferedCount: fc.integer({ min: 0, max: 2 }),
    });
    const policies = fc.record({
      overlap: fc.constantFrom(...OVERLAPS),
      catchUp: fc.constantFrom(...CATCH_UPS),
      catchUpWindowMs: fc.integer({ min: 0, max: 3 * HOUR_MS }),
    });
    await fc.assert(
      fc.property(
        rules,
        policies,
        fc.array(moments, { minLength: 1, maxLength: 60 }),
        (rule, policy, history) => {
          const compiled = compileRule({ ...rule, spreadMs: 5_000 }, [], "b");
          let lastNominalMs = NINE;
          let dueMs = NINE;
          let handledCount = 0;
          for (const { lateMs, ...moment } of history) {
            const nowMs = dueMs + lateMs;
            const decision = decideTicks({ compiled, lastNominalMs, nowMs, ...policy, ...moment });

            const started = decision.fire ?? decision.buffer;
            assert.ok(started === undefined || started.dueMs <= nowMs);
            assert.ok((decision.nextDueMs ?? 0) > nowMs);
            handledCount += started === undefined ? 0 : 1;
            for (const { firstMs, lastMs, count } of decision.skipped) {
              assert.ok(firstMs > lastNominalMs && lastMs <= decision.lastNominalMs);
              handledCount += count;
            }
            lastNominalMs = decision.lastNominalMs;
            dueMs = decision.nextDueMs ?? 0;
          }
          assert.equal(
            handledCount,
            compiled.between(NINE + 1, lastNominalMs + 1, 1_000_000).length,
          );
        },
      ),
      { numRuns: 200 },
    );
  });

  it("catches up on all ticks of its window, faster than new ones come", () => {
    let lastNominalMs = NINE;
    let nowMs = NINE + HOUR_MS;
    const fired: number[] = [];
    while (nowMs - lastNominalMs > MINUTE_MS + 100) {
      const decision = decideTicks({
        ...DUE,
        lastNominalMs,
        nowMs,
        catchUp: "all",
        catchUpWindowMs: HOUR_MS,
      });
      fired.push(decision.fire?.nominalMs ?? 0);
      lastNominalMs = decision.lastNominalMs;
      nowMs = decision.nextDueMs ?? 0;
      // The ticker's own delay.
      nowMs += 20;
    }

    assert.deepEqual(
      fired,
      EACH_MINUTE.between(NINE + 1, lastNominalMs + 1, 1_000).map((tick) => tick.nominalMs),
    );
    assert.ok(nowMs < NINE + HOUR_MS + 21 * MINUTE_MS);
  });
});
