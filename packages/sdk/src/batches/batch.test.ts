import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { z } from "zod";

import { task } from "../jobs/task.ts";
import { testBatch, testContext } from "../testing.ts";
import type { BatchItem } from "./batch.ts";

describe("a batch task", () => {
  const lengths = task({
    name: "lengths",
    input: z.string().min(1),
    batch: { size: 10 },
    run(items: BatchItem<string, number>[]) {
      for (const item of items.reverse()) item.succeed(item.input.length);
    },
  });

  it("runs in a test, with the types of one item", async () => {
    const length: number = await lengths.run("abc", testContext());
    const outcomes = await testBatch(lengths, ["a", "", "ab"]);

    assert.equal(length, 3);
    assert.deepEqual(
      outcomes.map((one) => (one.status === "fulfilled" ? one.value : one.status)),
      [1, "rejected", 2],
    );
  });

  it("is not retried if it returns its results", async () => {
    const returning = task({ name: "returning", batch: { size: 2 }, run: () => [1] });
    await assert.rejects(returning.run(1, testContext()), {
      name: "Fatal",
      code: "invalid_result",
    });
  });

  for (const [options, problem] of [
    [{ batch: { size: 0 } }, /size must be/],
    [{ batch: { size: 2, wiat: "1s" } }, /unknown option "wiat"/],
    [{ batch: { size: 2, wait: "2h" } }, /waitMs must be/],
    [{ batch: { size: 2 }, isolate: import.meta.url }, /remove isolate/],
  ] as const) {
    it(`is refused by name: ${problem.source}`, () => {
      assert.throws(
        () => task({ name: "bad", ...options, run: () => undefined }),
        new RegExp(`"bad".*${problem.source}`),
      );
    });
  }
});

it("refuses a task whose stray options resemble batch or on", () => {
  const strays: object[] = [{ batch: 50 }, { on: true }, { watch: true }, { fn: 1 }];
  for (const stray of strays)
    assert.throws(() => task({ name: "double", run: (n: number) => 2 * n, ...stray }), {
      code: "invalid_argument",
    });
});
