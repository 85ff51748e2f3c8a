/**
 * An order from its check to its parcels: a fork and a join, a step for each item, a decision by a person, and a refund when
 * the run fails, is cancelled or times out after the charge.
 *
 *     npx baton worker --tasks ./examples/workflows/order.ts
 *     npx baton workflows graph order
 *     npx baton runs start order '{"id": "A1", "items": [{"sku": "tea", "cents": 900}]}' --wait
 *
 * An order of more than 100 euros waits for an approval:
 *
 *     npx baton runs approve RUN
 */
import { task, text, workflow } from "@baton/sdk";
import { z } from "zod";

const Item = z.object({ sku: z.string(), cents: z.int().positive() });

export const checkOrder = task({
  name: "order.check",
  input: z.object({ items: z.array(Item).min(1) }),
  run: ({ items }) => ({ cents: items.reduce((sum, { cents }) => sum + cents, 0) }),
});

export const charge = task({
  name: "order.charge",
  input: z.object({ order: z.string(), cents: z.int() }),
  // A payment service would get the order's id as its idempotency key, because a job can run twice.
  run: ({ order, cents }) => ({ payment: `payment-${order}`, cents }),
});

export const printLabel = task({
  name: "order.label",
  input: z.object({ order: z.string(), sku: z.string() }),
  run: ({ order, sku }) => `${order}/${sku}`,
});

export const ship = task({
  name: "order.ship",
  input: z.object({ payment: z.string(), labels: z.array(z.string().nullable()).readonly() }),
  run: (parcel) => parcel,
});

export const refund = task({
  name: "order.refund",
  input: z.object({ payment: z.string() }),
  run: ({ payment }, ctx) => ctx.log.warn("refunded", { payment }),
});

export const order = workflow({
  name: "order",
  description: "Sells and ships.",
  timeoutMs: 7 * 24 * 3_600_000,
  input: z.object({ id: z.string(), items: z.array(Item) }),
  steps(flow, { input }) {
    const check = flow.task("check", checkOrder, { items: input.items });
    const approve = flow.approval("approve", {}, { if: text`${check.output.cents} > 10000` });
    const pay = flow.task(
      "pay",
      charge,
      { order: input.id, cents: check.output.cents },
      { needs: { approve }, maxAttempts: 5 },
    );
    pay.compensate(refund, { payment: pay.output.payment }, { maxAttempts: 10 });
    // It does not wait for the payment.
    const labels = flow.each(
      "labels",
      input.items,
      printLabel,
      (item) => ({ order: input.id, sku: item.sku }),
      { needs: { check }, parallelMax: 10 },
    );
    return flow.task("ship", ship, { payment: pay.output.payment, labels: labels.output }).output;
  },
});
