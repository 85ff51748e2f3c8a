import assert from "node:assert/strict";
import { it } from "node:test";

import { orderKeysOf } from "./order-keys.ts";

/** Whether an entry for account A waits for an earlier entry with these ordered keys, which has not been tried yet. */
function waitsFor(earlierKeys: string[] | undefined, hasMiddleware: boolean): boolean {
  const keysOf = (orderedKeys: string[] | undefined) =>
    orderKeysOf(
      { kind: "job", entryId: "entry", task: "book", input: "{}" },
      {
        permitsOf: () => (orderedKeys === undefined ? {} : { orderedKeys }),
        runOf: () => undefined,
        findsRun: () => false,
        subscriptions: [],
        rules: [],
        runLimits: [],
        hasMiddleware,
        payloadBytesMax: 1_000,
      },
    );
  const { holds } = keysOf(earlierKeys);
  return keysOf(["A"]).awaits.some((key) => holds.includes(key));
}

it("lets an untried job with another key, or none, delay an ordered job only if a plugin can change keys", () => {
  for (const earlierKeys of [["B"], undefined]) {
    assert.equal(waitsFor(earlierKeys, true), true);
    assert.equal(waitsFor(earlierKeys, false), false);
  }
});
