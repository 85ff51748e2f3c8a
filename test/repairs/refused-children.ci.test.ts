/** A child run has refunded, and a repair of its parent reaches it. The order must ship paid, or stay refunded once. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { task } from "@baton/sdk";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { until } from "../../packages/server/test/until.ts";
import { aShop, deciding, retryWithoutAnswers, retryAnew } from "./a-shop.ts";

describe("a child run that a repair of its parent reaches", () => {
  const baton = new TestedBaton();
  const PAID_AGAIN = { "charge@*": "reversed", "refund@*": "again" } as const;
  const UNSHIPPED = { "charge*": "reversed", "ship*": "never_happened" } as const;

  for (const optional of [false, true])
    for (const input of [null, "${all.item}"])
      it(`is asked about in the first iteration of a loop, with the input ${input} and optional: ${optional}`, async (t) => {
        const failing = ["ship", ...(optional ? ["last 0"] : [])];
        const { name, step, start, stateOf, effects, runs } = await aShop(baton, t, failing);
        const steps = {
          one: { workflow: name, input, optional },
          last: step("last ${all.item}", { needs: ["one"] }),
        };
        const all = { loop: { items: [0, 1] }, needs: ["reserve"], steps };
        const id = await start({
          steps: { reserve: step("reserve", { compensate: step("free") }), all },
        });
        await stateOf(id);
        await assert.rejects(runs.retry(id), /charge@/);

        await runs.retry(id, deciding(PAID_AGAIN));

        assert.deepEqual(
          [await stateOf(id), effects.filter((one) => ["charge", "refund", "ship"].includes(one))],
          ["succeeded", ["charge", "refund", "charge", "ship", "charge", "ship"]],
        );
      });

  /** The child has charged, is in doubt about `ship`, and has refunded in its failure workflow. It has refused a retry while it is paused. */
  async function aPausedRefusal(t: TestContext) {
    const shop = await aShop(baton, t, []);
    const { name, step, start, stateOf, effects, runs } = shop;
    const { workflows, holds } = baton.client;
    const onFailure = `${name}-refund`;
    await workflows.put({ name: onFailure, steps: { refund: step("refund") } });
    let callCount = 0;
    const ship = task({
      name: `${name}-ship`,
      idempotent: false,
      run: () => {
        if ((callCount += 1) === 1) throw new Error("Lost.");
        effects.push("ship");
      },
    });
    await baton.worker({ tasks: [ship] });
    const steps = { charge: step("charge"), ship: { task: ship.name, needs: ["charge"] } };
    await workflows.put({ name, onFailure, steps });
    const id = await start({ steps: { order: { workflow: name } } });
    await stateOf(id);
    await shop.refundEnded();
    const [child] = await Array.fromAsync(runs.list({ parentId: id }));
    const childId = child?.id ?? "";
    await holds.pause("workflow", name);
    await retryWithoutAnswers(baton, id, UNSHIPPED);
    await until(async () => /has refused/.test((await runs.get(childId)).warnings.join()));
    return { ...shop, id, childId, resume: () => holds.resume("workflow", name) };
  }

  for (const way of ["resumed", "cancelled", "live"] as const)
    it(`is asked about its refunded charge if it has refused while paused, and is ${way}`, async (t) => {
      const { id, childId, resume, stateOf, effects, runs } = await aPausedRefusal(t);
      if (way === "cancelled") await runs.cancel(id);
      if (way === "resumed") await resume();
      if (way !== "live") await stateOf(id);

      await retryAnew(runs, way === "live" ? childId : id, UNSHIPPED);
      if (way !== "resumed") await resume();

      assert.deepEqual(
        [await stateOf(id), effects],
        ["succeeded", ["charge", "refund", "charge", "ship"]],
      );
    });

  it("is passed over if a restart with the latest version has removed its step", async (t) => {
    const { name, step, start, stateOf, runs } = await aShop(baton, t, ["ship", "post"]);
    await baton.client.workflows.put({ name, steps: { ship: step("ship") } });
    const id = await start({
      steps: {
        pack: step("pack", { compensate: step("unpack") }),
        order: { workflow: name, needs: ["pack"] },
      },
    });
    await stateOf(id);
    await baton.client.workflows.put({ name: `${name}-parent`, steps: { post: step("post") } });
    const url = `http://127.0.0.1:${baton.server.httpPort}/api/workflow/${id}/restart?useLatestDefinitions=true`;
    assert.equal((await fetch(url, { method: "POST" })).status, 204);
    assert.equal(await stateOf(id), "failed");

    await runs.retry(id, deciding({}));

    assert.equal(await stateOf(id), "succeeded");
  });
});
