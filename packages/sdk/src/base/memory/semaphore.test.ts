import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { Semaphore } from "./semaphore.ts";

it("starts all work in order, within its limit or alone, also after failures", async () => {
  const semaphore = new Semaphore(100, 0);
  const sizes = Array.from({ length: 200 }, (_, index) => 1 + ((index * 37) % 130));
  const starts: { readonly bytes: number; readonly total: number }[] = [];
  let total = 0;
  const work = async (bytes: number): Promise<void> => {
    starts.push({ bytes, total: (total += bytes) });
    await nextTurn();
    total -= bytes;
    if (bytes % 3 === 0) throw new Error("refused");
  };

  await Promise.allSettled(sizes.map((bytes) => semaphore.during(bytes, () => work(bytes))));

  assert.deepEqual(
    starts.map(({ bytes }) => bytes),
    sizes,
  );
  assert.ok(starts.every((one) => one.total <= Math.max(100, one.bytes)));
  assert.ok(starts.some((one) => one.total > one.bytes));
  assert.equal(semaphore.weight, 0);
});
