import assert from "node:assert/strict";
import { it } from "node:test";

import { orderKeysOf, type OrderFacts } from "./order-keys.ts";

/** Whether a job of account A waits for an earlier job that lacks its account, even if that job is refused. */
function waitsForKeyless(hasMiddleware: boolean): boolean {
  const keysOf = (permits: ReturnType<OrderFacts["permitsOf"]>) =>
    orderKeysOf(
      { kind: "job", task: "book", input: "{}" },
      {
        permitsOf: () => permits,
        runOf: () => undefined,
        findsRun: () => false,
        subscriptions: [],
        rules: [],
        runLimits: [],
        hasMiddleware,
        payloadBytesMax: 1_000,
      },
    );
  const problem = { field: "input", message: "the key is missing" };
  const { holds } = keysOf({ orderedKeys: ["placeholder"], problem });
  const { awaits } = keysOf({ orderedKeys: ["A"] });
  return awaits.some((key) => !key.startsWith("~") && holds.includes(key));
}

it("lets a job that lacks its ordered key block all keys only if a plugin can fill that key in", () => {
  assert.equal(waitsForKeyless(true), true);
  assert.equal(waitsForKeyless(false), false);
});
