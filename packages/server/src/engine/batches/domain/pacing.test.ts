/** Batches under rates, deadlines and outages, on a clock that the tests move. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { decideOutcome } from "../../outcomes/domain/outcome.ts";
import { decidePermits, forBatches, type PermitKey } from "../../limits/domain/permits.ts";
import { Outage } from "../../queues/domain/batch-outage.ts";

const OWN = { inUse: 0, isOfOneTask: true };

function offer(key: PermitKey, length: number) {
  const items = Array.from({ length }, () => ({ batchId: "b", permits: { k: 1 } }));
  const { started, times } = decidePermits(items, length, new Map([["k", key]]));
  return { started, ...times.get("k") };
}

it("keeps a rate in every period however small and large batches alternate, and uses most of it", () => {
  for (const count of [4, 7, 25, 60, 599])
    for (const size of [2, 12, 20, 100])
      for (const singles of [0, 1, 7, count - 1]) {
        const rate = { count, perMs: 60_000 };
        const startsMs: number[] = [];
        for (let [round, nowMs, nextInMs] = [0, 0, 0]; nowMs < 300_000; round += 1) {
          const key = forBatches({ ...OWN, rate, nextInMs }, { size, waitMs: 60_000 });
          const answer = offer(key, round % (singles + 1) === 0 ? size + 1 : 1);
          const inMs = answer.opening?.inMs ?? rate.perMs / count;
          if (singles === 0) assert.ok(answer.started.length >= Math.min(size, count / 10));
          startsMs.push(...answer.started.map(() => nowMs));
          [nowMs, nextInMs] = [nowMs + inMs, (answer.nextInMs ?? 0) - inMs];
        }
        assert.ok(startsMs.every((atMs, n) => (startsMs[n + count] ?? Infinity) - atMs > 59_999));
        if (singles === 0) assert.ok(startsMs.length >= 4.5 * count);
      }
});

it("saves up a burst for no longer than the wait, and not against other tasks", () => {
  const spent = { ...OWN, rate: { count: 1, perMs: 1_000, burst: 20 }, nextInMs: 20_000 };
  const opensInMs = (key: PermitKey) =>
    offer(forBatches(key, { size: 20, waitMs: 3_000 }), 20).opening?.inMs;
  assert.deepEqual([spent, { ...spent, isOfOneTask: false }].map(opensInMs), [3_000, 1_000]);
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
