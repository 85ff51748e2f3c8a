import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { withinMs } from "./retry.ts";
import { FailureCount } from "./strikes.ts";

const failure = (code: string) => Object.assign(new Error(code), { code });

/** Tries once a second. @returns the second in which the item was given up */
async function secondsUntilOut(isRetried: (strikes: FailureCount) => Promise<boolean>) {
  let second = 0;
  const strikes = new FailureCount(() => second * 1_000);
  for (; second < 200; second += 1) if (!(await isRetried(strikes))) return second;
  return "never";
}

describe("an item that always fails", () => {
  for (const [code, items, expected] of [
    ["22P05", ["bad"], 0],
    ["57014", ["bad", "good"], 10],
    ["XX001", ["bad", "good"], 10],
    ["57014", ["bad"], 120],
    ["55P03", ["bad", "good"], "never"],
    ["08006", ["bad", "good"], "never"],
  ] as const) {
    it(`with ${code} among ${items.length} is given up in second ${expected}`, async () => {
      const work = async (some: readonly string[]) => {
        if (some.includes("bad")) throw failure(code);
        return some;
      };
      const aside: string[] = [];

      const inBatch = await secondsUntilOut((strikes) =>
        strikes
          .isolate(items, work, String, async (item) => aside.push(item))
          .then(
            () => false,
            () => true,
          ),
      );
      const asMessage = await secondsUntilOut((strikes) =>
        strikes.isMessageRetried("bad", failure(code), items.length > 1),
      );

      assert.deepEqual(
        [inBatch, asMessage, aside],
        [expected, expected, expected === "never" ? [] : ["bad"]],
      );
    });
  }

  it("is judged by how its statement has ended, after its caller stopped waiting", async () => {
    const statement = Promise.withResolvers();
    const error = await withinMs(statement.promise, 0).catch((late: unknown) => late);
    statement.reject(failure("57014"));

    assert.equal(
      await secondsUntilOut((strikes) => strikes.isMessageRetried("bad", error, true)),
      10,
    );
  });
});
