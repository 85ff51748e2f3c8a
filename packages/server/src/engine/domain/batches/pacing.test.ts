/** Batches under rates, deadlines and outages, on a clock that the tests move. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { decideOutcome } from "../outcome.ts";
import { decidePermits, forBatches } from "../permits.ts";
import { Outage } from "./outage.ts";

it("starts a backlog in batches that keep the rate in every period, and use most of it", () => {
  for (const count of [4, 7, 25, 60, 599])
    for (const size of [2, 12, 20, 100]) {
      const rate = { count, perMs: 60_000 };
      const items = Array.from({ length: 2 * size }, (_, n) => ({
        batchId: `${n < size}`,
        permits: { k: 1 },
      }));
      const startsMs: number[] = [];
      for (let [nowMs, nextInMs] = [0, 0]; nowMs < 600_000;) {
        const key = forBatches({ rate, inUse: 0, nextInMs }, { size, waitMs: 60_000 });
        const { started, times } = decidePermits(items, items.length, new Map([["k", key]]));
        const { nextInMs: plannedMs = 0, opening: { inMs } = { inMs: Infinity } } =
          times.get("k") ?? {};
        assert.ok(started.length >= Math.min(size, count) / 2);
        startsMs.push(...started.map(() => nowMs));
        [nowMs, nextInMs] = [nowMs + inMs, plannedMs - inMs];
      }
      assert.ok(startsMs.every((atMs, n) => (startsMs[n + count] ?? Infinity) - atMs > 59_999));
      assert.ok(startsMs.length >= 9 * count);
    }
});

it("leaves an item half of its deadline after all halvings, whatever the backoff", () => {
  for (const deadlineMs of [50, 10_000, 3_600_000]) {
    let deadlineInMs = deadlineMs;
    for (let size = 1_000; size > 1; size = Math.ceil(size / 2)) {
      const counts = {
        attempt: 1,
        failureCount: 0,
        lostCount: 0,
        maxAttempts: 1,
        isCancelRequested: false,
      };
      const retry = { baseMs: deadlineMs, maxMs: deadlineMs, jitter: "none" } as const;
      const next = decideOutcome(
        { ...counts, retry, deadlineInMs, batch: { id: "AAAAAAAA", size } },
        { kind: "retry", isShared: true },
        0,
      );
      assert.ok(next.kind === "reschedule");
      deadlineInMs -= next.delayMs;
    }
    assert.ok(deadlineInMs > deadlineMs / 2);
  }
});

it("spaces halves only while all batches fail, and not for ever", () => {
  const outage = new Outage();
  for (const id of ["whole", "whole", "half"]) outage.failed(id, 1_000, 0);
  assert.equal(outage.nextAtMs(Infinity), -Infinity);
  outage.failed("other half", 1_000, 0);
  assert.deepEqual([outage.nextAtMs(Infinity), outage.nextAtMs(5_000)], [1_000, -Infinity]);
  outage.tried(60_000);
  assert.equal(outage.nextAtMs(Infinity), 60_000);
  outage.succeeded();
  assert.equal(outage.nextAtMs(Infinity), -Infinity);
});
