/** The jobs and runs of the pictures. */
import { setTimeout as sleep } from "node:timers/promises";

import { createWorker, durable, Fatal, task, type Client, type Task } from "@baton/sdk";

import type { Site } from "../../packages/dashboard/test/a-site.ts";

export const TASKS: readonly Task[] = [
  task({ name: "reserve-stock", run: () => sleep(180) }),
  task({ name: "print-label", run: () => sleep(90) }),
  task({ name: "send-invoice", queue: "invoices", run: () => null }),
  task({ name: "export-orders", run: (_input, { signal }) => sleep(600_000, null, { signal }) }),
  task({
    name: "charge-card",
    async run({ orderId, card }: { readonly orderId: number; readonly card: string }) {
      await sleep(300);
      if (card === "expired")
        throw new Fatal(`Card declined for order ${orderId}: the card has expired`);
    },
  }),
  task({
    name: "notify-partner",
    maxAttempts: 25,
    retry: { strategy: "fixed", base: "10m", jitter: "none" },
    run: () => Promise.reject(new Error("The partner's endpoint answered 503")),
  }),
  task({
    name: "send-mail",
    async run({ fault }: { readonly fault?: string }) {
      await sleep(120);
      if (fault !== undefined) throw new Fatal(fault);
    },
  }),
];

const rental = durable({
  name: "rental",
  async run({ card }: { readonly card: string }, ctx) {
    const undoable = { compensate: () => sleep(200) };
    const charge = async (): Promise<string> => {
      await sleep(600);
      if (card === "amex") throw new Error("The connection to the bank was reset");
      return "ch_81";
    };
    await Promise.all([
      ctx.step("check licence", () => sleep(450)),
      ctx.step("reserve car", () => sleep(300), undoable),
    ]);
    const chargeId = await ctx.step("charge deposit", charge, undoable);
    await ctx.sleep("until pickup", "1s");
    await ctx.step("unlock car", () => sleep(350));
    await ctx.call("send receipt", "send-mail", {});
    return { chargeId };
  },
});

/** Two runs of a graph fail. @returns the id of the one that is then repaired */
export async function addOrders({ workflows, runs }: Client): Promise<string> {
  await workflows.put({
    name: "order",
    description: "From payment to parcel.",
    steps: {
      reserve: { task: "reserve-stock", input: "${input}" },
      pay: { needs: "reserve", task: "charge-card", input: "${input}" },
      labels: { needs: "pay", each: "${input.items}", task: "print-label", input: "${item}" },
      confirm: { needs: "pay", task: "send-mail", input: { orderId: "${input.orderId}" } },
    },
  });
  const fail = async (orderId: number): Promise<string> => {
    const input = { orderId, cents: 4990, card: "expired", items: ["tea", "cup", "pot"] };
    const { id } = await runs.start("order", input, { correlationId: `order-${orderId}` });
    return (await runs.wait(id)).id;
  };
  const [repaired] = await Promise.all([fail(4705), fail(4711)]);
  await runs.rerun(
    repaired,
    "pay",
    { orderId: 4705, card: "visa" },
    {
      decisions: [
        { step: "pay*", answer: "never_happened" },
        { step: "*", answer: "happened" },
      ],
    },
  );
  return (await runs.wait(repaired)).id;
}

/** @returns the ids of two runs of a function */
export async function addRentals(
  { address, apiKey, client: { runs } }: Site,
  stack: AsyncDisposableStack,
): Promise<Record<"succeeded" | "unresolved", string>> {
  await stack
    .adopt(createWorker({ address, apiKey, workflows: [rental] }), (one) => one.stop())
    .start();
  const rent = async (card: string): Promise<string> =>
    (await runs.wait((await runs.start(rental, { card })).id)).id;
  return { unresolved: await rent("amex"), succeeded: await rent("visa") };
}

/** Dead, retrying, unserved, paused, delayed and running jobs, for the overview. */
export async function addTroubles(client: Client): Promise<void> {
  const times = (length: number, input = {}): object[] => Array.from({ length }, () => input);
  const mails = await client.enqueueMany("send-mail", [
    ...times(36, { fault: "SMTP 451 temporary failure" }),
    ...times(7, { fault: "Template variable firstName is missing" }),
  ]);
  await mails.settled();
  await client.enqueueMany("notify-partner", times(14));
  await client.enqueueMany("print-label", times(25), { queue: "warehouse" });
  await client.queues.pause("invoices", "The tax rates change at midnight");
  await client.enqueueMany("send-invoice", times(30));
  await client.enqueueMany("send-mail", times(12), { delay: "1d" });
  await client.enqueueMany("export-orders", times(3));
}
