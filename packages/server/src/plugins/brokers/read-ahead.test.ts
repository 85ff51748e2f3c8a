import assert from "node:assert/strict";
import { totalmem } from "node:os";
import { it } from "node:test";

import { HEAP_BYTES } from "@baton/sdk/internal";

import { readAhead } from "./read-ahead.ts";

it("bounds the bytes that wait for a stalled consumer, and reports each drop", async () => {
  const memory = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  const data = new Uint8Array(Math.floor(memory / 1_000));
  const sent = Promise.withResolvers<void>();
  async function* flood() {
    for (let count = 0; count < 2_000; count += 1) yield { data };
    sent.resolve();
  }
  let [dropCount, bytes] = [0, 0];

  for await (const body of readAhead(flood(), () => void (dropCount += 1))) {
    await sent.promise;
    bytes += body.length;
  }

  assert.ok(bytes < Math.max(memory, HEAP_BYTES));
  assert.ok(bytes >= (memory - HEAP_BYTES) / 2);
  assert.equal(bytes / data.length + dropCount, 2_000);
});
