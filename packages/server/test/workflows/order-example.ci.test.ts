/** examples/workflows/order.ts refunds a charge after every kind of bad end. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, describe, it } from "node:test";

import { task } from "@baton/sdk";

import {
  charge,
  checkOrder,
  order,
  printLabel,
  refund,
} from "../../../../examples/workflows/order.ts";
import { startBaton, type TestBaton } from "../../src/testing.ts";

const ship = task({
  name: "order.ship",
  maxAttempts: 1,
  attemptTimeoutMs: 0,
  run: async ({ payment }: { readonly payment: string }, ctx) => {
    if (payment !== "payment-lost") await once(ctx.signal, "abort");
    throw new Error("not shipped");
  },
});

describe("the example of an order", () => {
  let baton: TestBaton;
  before(async () => {
    baton = await startBaton({ tasks: [checkOrder, charge, printLabel, ship, refund] });
  });
  after(() => baton.stop());

  for (const [what, id, state, interrupt] of [
    ["a failure", "lost", "failed", () => undefined],
    ["a cancel", "A1", "cancelled", (runId: string) => baton.client.runs.cancel(runId)],
    ["a timeout", "A2", "failed", () => baton.skipTime(order.timeoutMs ?? 0)],
  ] as const) {
    it(`is refunded after ${what}`, async () => {
      const { client } = baton;
      const run = await client.runs.start(order, { id, items: [{ sku: "tea", cents: 900 }] });
      for await (const { steps } of client.runs.watch(run.id)) {
        if (steps.some(({ name, jobId }) => name === "ship" && jobId !== undefined)) break;
      }

      await interrupt(run.id);

      const ended = await client.runs.wait(run.id);
      const undo = ended.steps.find(({ compensates }) => compensates === "pay");
      assert.deepEqual(
        [ended.state, undo?.name, undo?.state],
        [state, "pay.compensate", "succeeded"],
      );
      assert.deepEqual((await client.getJob(undo?.jobId ?? "")).input, {
        payment: `payment-${id}`,
      });
    });
  }
});
