/** Repairs while every statement takes tens of milliseconds, and while the database stalls. */
import assert from "node:assert/strict";
import path from "node:path";
import { before, describe, it, type TestContext } from "node:test";

import { createClient, durable, Fatal, task } from "@baton/sdk";
import * as fc from "fast-check";

import { aTcpProxy, type TcpProxy } from "../../packages/torture/src/tcp-proxy.ts";
import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { SEED } from "../../packages/server/test/seed.ts";
import { stories, TreeJudge } from "./tree-story.ts";

/** In each direction. */
const DELAY_MS = 15;
const TREE_COUNT = 16;
const ITEM_COUNT = 1_000;

describe("a repair with a slow database", { timeout: 30 * 60_000 }, () => {
  const settings: Record<string, string> = {};
  let proxy: TcpProxy;
  before(async () => {
    const { cleanup } = baton;
    const database = await aDatabaseConnection(cleanup);
    proxy = await aTcpProxy(cleanup, path.join(database.host ?? "", `.s.PGSQL.${database.port}`));
    const [host, port] = proxy.address.split(":");
    settings["DATABASE_URL"] = databaseUrl({ ...database, host, port: Number(port) });
  });
  const baton = new TestedBaton(settings);
  const judge = new TreeJudge(baton);

  /** A failed run, in which each item has charged, has failed to ship, and has refunded. */
  async function refundedOrders(t: TestContext, kind: "graph" | "function", itemCount: number) {
    const name = `${kind}-${itemCount}`;
    proxy.delay(0);
    const effects = Array.from({ length: itemCount }, () => new Map<string, string>());
    const act = task({
      name,
      run: ([what, item]: [string, number], { idempotencyKey }) => {
        const own = effects[item];
        if (what === "ship" && !own?.values().some((one) => one === "refund"))
          throw new Fatal("The carrier is down.");
        own?.set(idempotencyKey, what);
      },
    });
    const order = durable({
      name: `${name}-order`,
      run: async (item: number, ctx) => {
        await ctx.call("charge", act, ["charge", item]);
        await ctx.call("ship", act, ["ship", item]).catch(async (error: unknown) => {
          await ctx.call("refund", act, ["refund", item]);
          throw error;
        });
      },
    });
    await baton.worker({ tasks: [act], workflows: [order], slots: 100 });
    const step = (what: string, more = {}) => ({ task: name, input: [what, "${index}"], ...more });
    const steps = {
      charge: step("charge"),
      ship: step("ship", { needs: ["charge"] }),
      refund: step("refund", { needs: ["ship"], when: "failed" }),
    };
    const client = createClient({ address: baton.server.address });
    t.after(() => client.close());
    const work = kind === "graph" ? { steps } : { workflow: order.name, input: "${index}" };
    const orders = { each: [...effects.keys()], failuresMax: itemCount - 1, ...work };
    await client.workflows.put({ name, steps: { orders } });
    const { id } = await client.runs.start(name, null);
    assert.equal((await client.runs.wait(id)).state, "failed");
    const histories = () => new Set(effects.map((own) => [...own.values()].join()));
    assert.deepEqual(histories(), new Set(["charge,refund"]));
    return { id, runs: client.runs, histories };
  }

  const decisions = [
    { step: "charge*", answer: "reversed" },
    { step: "refund*", answer: "again" },
  ] as const;
  const PAID_ONCE = new Set(["charge,refund,charge,ship"]);

  it("keeps the laws of generated trees", async () => {
    proxy.delay(DELAY_MS);

    const plays = await Promise.all(
      (await fc.sample(stories(false), { seed: SEED, numRuns: TREE_COUNT })).map((one) =>
        judge.play(one),
      ),
    );

    for (const { faults, report } of plays) assert.deepEqual(faults, [], report);
  });

  for (const kind of ["graph", "function"] as const)
    it(`answers for the largest number of failed children, each a ${kind}, within the default timeouts`, async (t) => {
      const { id, runs, histories } = await refundedOrders(t, kind, ITEM_COUNT);
      proxy.delay(DELAY_MS);

      const { repairCount } = await runs.planRetry(id, { decisions });
      await runs.retry(id, { decisions, repairCount });

      assert.deepEqual([(await runs.wait(id)).state, histories()], ["succeeded", PAID_ONCE]);
    });

  it("applies once if it times out in a stall, and is sent again with its count", async (t) => {
    const { id, runs, histories } = await refundedOrders(t, "graph", 2);
    const options = { decisions, repairCount: 0 };
    const held = proxy.holdBack("baton.run_command");
    const impatient = createClient({ address: baton.server.address, timeoutMs: 1_000 });
    t.after(() => impatient.close());
    const first = impatient.runs.retry(id, options);
    const pass = await held;
    await assert.rejects(first, { code: "deadline_exceeded" });

    const second = runs.retry(id, options).catch((error: unknown) => {
      assert.match(String(error), /repair count is 1, not 0/);
    });
    pass();
    await second;

    assert.deepEqual([(await runs.wait(id)).state, histories()], ["succeeded", PAID_ONCE]);
  });
});
