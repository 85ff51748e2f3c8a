/** A parent's retry has decided about a child run, and a server of 0.4 has taken over when the parent comes back to that child. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { createClient, createWorker, durable, Fatal, task } from "@baton/sdk";
import pg from "pg";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { until } from "../../packages/server/test/until.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { Release, TODAY, WAIT } from "./release.ts";

/** The bank acts once for each key. Shipping fails until `open` is called. */
function aShop() {
  const bank = new Map<string, "paid" | "refunded">();
  const shipped = new Array<"paid" | "unpaid">();
  let isOpen = false;
  const charge = (key: string) => {
    bank.set(key, bank.get(key) ?? "paid");
    return key;
  };
  const refund = (key: string) => void bank.set(key, "refunded");
  const ship = () => {
    if (!isOpen) throw new Fatal("No carrier.");
    shipped.push([...bank.values()].includes("paid") ? "paid" : "unpaid");
  };
  const tasks = [
    task({ name: "reserve", queue: "stock", run: () => null }),
    task({ name: "release", run: () => null }),
    task({ name: "charge", run: (_: null, ctx) => charge(ctx.idempotencyKey) }),
    task({ name: "refund", run: refund }),
    task({ name: "ship", run: ship }),
  ];
  const order = durable({
    name: "order-function",
    run: async (_: null, ctx) => {
      const key = await ctx.uuid("key");
      await ctx.step("charge", () => charge(key), { compensate: () => refund(key) });
      await ctx.step("ship", ship);
    },
  });
  return { tasks, order, bank, shipped, open: () => void (isOpen = true) };
}

const ORDER_GRAPH = {
  name: "order-graph",
  steps: {
    charge: { task: "charge", input: null },
    ship: { task: "ship", input: null, needs: ["charge"] },
    refund: { task: "refund", input: "${charge.output}", needs: ["ship"], when: "failed" },
  },
} as const;

const DECISIONS = {
  "order-function": [["key", "again"]],
  "order-graph": [
    ["charge", "not_happened"],
    ["refund", "again"],
  ],
} as const;

describe("a rollback of servers to 0.4", { skip: await missingHistory(TODAY, "60945079") }, () => {
  for (const [workflow, answers] of Object.entries(DECISIONS))
    it(`lets the child ${workflow} wait with its decisions, and ships it paid after the upgrade`, async (t) => {
      const stage = aStage(t);
      const release = await Release.build(stage, "60945079");
      const connection = await anEmptyDatabaseConnection(stage);
      const settings = { DATABASE_URL: databaseUrl(connection), BATON_METRICS_PORT: "off" };
      const server = await release.server(settings, TODAY);
      const client = createClient({ address: server.address, ...WAIT });
      stage.after(() => client.close());
      const { runs, queues, workflows } = client;
      const { tasks, order, bank, shipped, open } = aShop();
      const worker = createWorker({ address: server.address, tasks, workflows: [order] });
      stage.after(() => worker.stop());
      await worker.start();
      await workflows.put(ORDER_GRAPH);
      await workflows.put({
        name: "basket",
        steps: {
          reserve: { task: "reserve", input: null, compensate: { task: "release", input: null } },
          order: { workflow, input: null, needs: ["reserve"] },
        },
      });
      const { id } = await runs.start("basket", null);
      await runs.wait(id);
      const [child] = await Array.fromAsync(runs.list({ workflow }));
      assert.ok(child);
      await queues.pause("stock");
      open();
      await runs.retry(id, {
        decisions: answers.map(([step, answer]) => ({ step: `${step}@${child.id}`, answer })),
      });

      await server.replace(release.directory);
      await queues.resume("stock");
      await until(async () => shipped.length > 0 || (await hasPostponedTimer(connection)));

      assert.deepEqual(shipped, []);
      assert.match((await runs.get(child.id)).warnings.join(), /only on a newer server/);
      await server.replace(TODAY);
      assert.equal((await runs.wait(id)).state, "succeeded");
      assert.deepEqual([[...bank.values()], shipped], [["refunded", "paid"], ["paid"]]);
      assert.deepEqual((await runs.get(child.id)).warnings, []);
    });
});

async function hasPostponedTimer(connection: Parameters<typeof databaseUrl>[0]): Promise<boolean> {
  const db = new pg.Client(databaseUrl(connection));
  await db.connect();
  try {
    const found = await db.query(
      "select from baton.timer where what = 'resume' and due_at > now()",
    );
    return found.rowCount !== 0;
  } finally {
    await db.end();
  }
}
