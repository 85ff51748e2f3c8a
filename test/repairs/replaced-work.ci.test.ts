/** A restart or a new idempotency key has replaced a job or a child run, which then runs nothing again for its parent. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { durable } from "@baton/sdk";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { aShop, deciding } from "./a-shop.ts";

describe("replaced work", () => {
  const baton = new TestedBaton();

  /** The step `order` has failed. Then its run was restarted with a version that has no step with that number. */
  async function aShortenedRun(t: TestContext, kind: "job" | "item") {
    const shop = await aShop(baton, t, ["ship"]);
    const { name, step, start, stateOf, runs } = shop;
    const order = kind === "job" ? step("ship") : { each: [0], steps: { ship: step("ship") } };
    // Conductor's restart takes no answers, so no effect may stand.
    const pack = { pass: null };
    const id = await start({ steps: { pack, order: { ...order, needs: ["pack"] } } });
    await stateOf(id);
    const [item] = await Array.fromAsync(runs.list({ parentId: id }));
    const { rows } = await baton.pool.query<{ id: string }>(
      "select id from baton.job_dead where run_id = $1",
      [id],
    );
    await baton.client.workflows.put({ name: `${name}-parent`, steps: { post: step("post") } });
    const url = `http://127.0.0.1:${baton.server.httpPort}/api/workflow/${id}/restart?useLatestDefinitions=true`;
    assert.equal((await fetch(url, { method: "POST" })).status, 204);
    await stateOf(id);
    return { ...shop, itemId: item?.id ?? "", jobId: rows[0]?.id ?? "" };
  }

  it("refuses the redrive of a job whose step a restart has removed", async (t) => {
    const { jobId } = await aShortenedRun(t, "job");

    await assert.rejects(baton.client.redrive(jobId), { code: "change_refused" });
  });

  for (const command of ["rerun", "restart"] as const)
    it(`takes the ${command} of an item whose step a restart has removed`, async (t) => {
      const { itemId, stateOf } = await aShortenedRun(t, "item");
      const { runs } = baton.client;
      const answers = deciding({ "post*": "happened" });

      await (command === "rerun"
        ? runs.rerun(itemId, "ship", undefined, answers)
        : runs.restart(itemId, undefined, answers));

      assert.equal(await stateOf(itemId), "succeeded");
    });

  const WAYS = {
    "tolerated item": (workflow: string) => ({ each: [0], failuresMax: 1, workflow }),
    "optional child": (workflow: string) => ({ workflow, optional: true }),
  };
  for (const [way, orderOf] of Object.entries(WAYS))
    for (const isInLoop of [true, false])
      it(`does not pay again for a pattern that answers no question: ${way}, in a loop: ${isInLoop}`, async (t) => {
        const shop = await aShop(baton, t, ["ship", "last"]);
        const { name, step, start, stateOf, effects, runs } = shop;
        const steps = { order: orderOf(name), last: step("last", { needs: ["order"] }) };
        const all = { ...(isInLoop && { loop: { items: [0] } }), needs: ["pay"], steps };
        const id = await start({ steps: { pay: step("pay"), all } });
        await stateOf(id);

        await runs.retry(id, deciding({ "*": "not_happened" }));

        assert.deepEqual(
          [await stateOf(id), effects],
          ["succeeded", ["pay", "charge", "refund", "last"]],
        );
      });

  /** The step `orders`. In its second item, an optional part two runs further down fails and refunds, and then a later step fails. */
  async function ordersWithOptionalRefund(t: TestContext, refunder: string) {
    const shop = await aShop(baton, t, ["ship 1", "last 1"]);
    const { name, act, step } = shop;
    const { workflows } = baton.client;
    const ship = step("ship ${input}");
    const refund = step("refund", { needs: ["ship"], when: "failed" });
    const refunding = durable({
      name: `${name}-function`,
      run: (item: number, ctx) =>
        ctx.call("ship", act, `ship ${item}`).catch(async (error: unknown) => {
          await ctx.call("refund", act, "refund");
          throw error;
        }),
    });
    await baton.worker({ workflows: [refunding] });
    const onFailure = `${name}-refund`;
    await workflows.put({ name: onFailure, steps: { refund: step("refund") } });
    await workflows.put({ name: `${name}-onFailure`, onFailure, steps: { ship } });
    const tried =
      refunder === "graph"
        ? { steps: { ship, refund } }
        : { workflow: `${name}-${refunder}`, input: "${input}" };
    const last = step("last ${input}", { needs: ["order"] });
    await workflows.put({ name, steps: { order: { ...tried, optional: true }, last } });
    const steps = {
      reserve: step("reserve", { compensate: step("free") }),
      order: { workflow: name, input: "${input}", needs: ["reserve"] },
    };
    const workflow = `${name}-item`;
    await workflows.put({ name: workflow, steps });
    const stateOf = async (id: string) => {
      const state = await shop.stateOf(id);
      await shop.refundEnded();
      return state;
    };
    return {
      ...shop,
      stateOf,
      orders: { each: [0, 1], parallelMax: 1, workflow, input: "${index}" },
    };
  }

  for (const refunder of ["graph", "function", "onFailure"]) {
    it(`asks about a charge before an each whose own question gets a new key as its answer: ${refunder}`, async (t) => {
      const shop = await ordersWithOptionalRefund(t, refunder);
      const { name, step, start, stateOf, effects, runs } = shop;
      const reserve = step("reserve", { needs: ["charge"], compensate: step("free") });
      const orders = { ...shop.orders, workflow: name, needs: ["reserve"] };
      const id = await start({ steps: { charge: step("charge"), reserve, orders } });
      await stateOf(id);
      const renewed = { orders: "reversed" } as const;
      await assert.rejects(runs.retry(id, deciding(renewed)), /charge: Baton cannot tell/);

      await runs.retry(id, deciding({ ...renewed, charge: "reversed" }));

      assert.deepEqual(
        [await stateOf(id), effects.filter((one) => ["charge", "refund"].includes(one))],
        ["succeeded", ["charge", "refund", "charge"]],
      );
    });

    it(`asks about a charge before an each that a rerun repeats: ${refunder}`, async (t) => {
      const shop = await ordersWithOptionalRefund(t, refunder);
      const { name, step, start, stateOf, runs } = shop;
      const orders = { ...shop.orders, workflow: name, needs: ["charge"] };
      const id = await start({ steps: { charge: step("charge"), orders } });
      await stateOf(id);

      await assert.rejects(runs.rerun(id, "orders"), /charge: Baton cannot tell/);
    });

    it(`still protects the owner's charge if an answer in an item replaces the child that has refunded: ${refunder}`, async (t) => {
      const { orders, step, start, stateOf, runs } = await ordersWithOptionalRefund(t, refunder);
      const all = { each: [0], needs: ["charge"], steps: { orders } };
      const id = await start({ steps: { charge: step("charge"), all } });
      await stateOf(id);
      const [item] = await Array.fromAsync(runs.list({ parentId: id }));

      const retry = runs.retry(item?.id ?? "", deciding({ orders: "not_happened" }));

      await assert.rejects(retry, /charge@\S+: Baton cannot tell/);
    });
  }

  it("asks nothing about a tolerated item whose each gets a new key in a loop", async (t) => {
    const { name, step, start, stateOf, runs } = await aShop(baton, t, ["ship", "last"]);
    const steps = {
      orders: { each: [0, 1], parallelMax: 1, failuresMax: 1, workflow: name },
      last: step("last", { needs: ["orders"] }),
    };
    const all = { loop: { items: [0] }, needs: ["reserve"], steps };
    const id = await start({
      steps: { reserve: step("reserve", { compensate: step("free") }), all },
    });
    await stateOf(id);

    await runs.retry(id, deciding({ orders: "not_happened" }));

    assert.equal(await stateOf(id), "succeeded");
  });
});
