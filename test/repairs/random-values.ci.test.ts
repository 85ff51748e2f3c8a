/** A function sends a `ctx.uuid` to its bank as the key of a charge, or uses it as an order number. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable, Fatal, type RetryDecision } from "@baton/sdk";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";

interface Shape {
  /** A step between the value and the charge. */
  readonly hasLookUp?: boolean;
  /** An undone step before the value, so that the repair discards the value's record. */
  readonly hasReservation?: boolean;
  readonly refundsInCatch?: boolean;
  readonly isChild?: boolean;
}

describe("a repair that repeats a charge after a random value", () => {
  const baton = new TestedBaton();
  let count = 0;

  /** The charge was refunded, because shipping has failed. The bank acts once for each key. */
  async function aRefundedOrder(shape: Shape = {}) {
    const bank = new Map<string, "paid" | "refunded">();
    const shipped: string[] = [];
    let isOpen = false;
    const order = durable({
      name: `order-${(count += 1)}`,
      run: async (_: null, ctx) => {
        if (shape.hasReservation) await ctx.step("reserve", () => {}, { compensate: () => {} });
        const key = await ctx.uuid("key");
        if (shape.hasLookUp) await ctx.step("look up", () => {}, { idempotent: true });
        const refund = () => void bank.set(key, "refunded");
        const charge = () => void bank.set(key, bank.get(key) ?? "paid");
        await ctx.step("charge", charge, shape.refundsInCatch ? {} : { compensate: refund });
        const ship = () => (isOpen ? shipped.push(key) : Promise.reject(new Fatal("closed")));
        try {
          await ctx.step("ship", ship);
        } catch (error) {
          if (shape.refundsInCatch) await ctx.step("refund", refund);
          throw error;
        }
      },
    });
    const parent = durable({
      name: `basket-${count}`,
      run: (_: null, ctx) => ctx.call("order", order, null),
    });
    await baton.worker({ workflows: [order, parent] });
    const { runs } = baton.client;
    const { id } = await runs.start((shape.isChild ? parent : order).name, null);
    await runs.wait(id);
    isOpen = true;
    const outcome = async () => ({
      state: (await runs.wait(id)).state,
      bank: [...bank.values()],
      shipped: shipped.map((key) => bank.get(key)),
    });
    return { id, runs, outcome };
  }

  const PAID = { state: "succeeded", bank: ["refunded", "paid"], shipped: ["paid"] };
  const SAME_VALUE = { state: "succeeded", bank: ["refunded"], shipped: ["refunded"] };
  const REFUNDED: RetryDecision[] = [
    { step: "charge", answer: "reversed" },
    { step: "refund", answer: "again" },
  ];

  const shapes: Record<string, Shape> = {
    "directly before the charge": {},
    "before another step": { hasLookUp: true },
    "between an undone step and another step": { hasReservation: true, hasLookUp: true },
    "before a charge that was refunded in catch": { refundsInCatch: true },
    "in a child run": { isChild: true },
  };
  for (const [where, shape] of Object.entries(shapes))
    for (const [answer, expected] of [
      ["again", PAID],
      ["happened", SAME_VALUE],
    ] as const)
      it(`asks about a value ${where}, and follows the answer ${answer}`, async () => {
        const { id, runs, outcome } = await aRefundedOrder(shape);
        const known = shape.refundsInCatch ? [...REFUNDED] : [];
        if (shape.hasLookUp) known.push({ step: "look up", answer: "keep" });

        await assert.rejects(
          runs.retry(id, { decisions: known }),
          /key\S*: This is a random value/,
        );
        const { steps } = await runs.planRetry(id, { decisions: known });
        await runs.retry(id, { decisions: [...known, { step: "key*", answer }] });

        assert.deepEqual(
          steps.flatMap(({ danger }) => danger ?? []),
          ["reused_value"],
        );
        assert.deepEqual(await outcome(), expected);
        assert.deepEqual((await runs.get(id)).warnings, []);
      });

  it("asks in a rerun of the charge too", async () => {
    const { id, runs, outcome } = await aRefundedOrder();

    await assert.rejects(runs.rerun(id, "charge"), /key: This is a random value/);
    await runs.rerun(id, "charge", undefined, { decisions: [{ step: "key", answer: "again" }] });

    assert.deepEqual(await outcome(), PAID);
  });

  it("asks nothing about a value that the repair renews anyway", async () => {
    const { id, runs, outcome } = await aRefundedOrder({ hasReservation: true });

    await runs.retry(id);

    assert.deepEqual(await outcome(), PAID);
  });
});
