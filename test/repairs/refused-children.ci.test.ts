/** A child run has refunded, and a repair of its parent reaches it. The order must ship paid, or stay refunded once. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { task } from "@baton/sdk";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { until } from "../../packages/server/test/until.ts";
import { aShop, deciding, forgetAnswers, retryWithoutAnswers } from "./a-shop.ts";

describe("a child run that a repair of its parent reaches", () => {
  const baton = new TestedBaton();
  const PAID_AGAIN = { "charge@*": "not_happened", "refund@*": "again" } as const;

  for (const optional of [false, true])
    for (const input of [null, "${all.item}"])
      it(`is asked about in the first iteration of a loop, with the input ${input} and optional: ${optional}`, async (t) => {
        const failing = ["last 1", "last 2"];
        const { name, step, start, stateOf, effects, runs } = await aShop(baton, t, failing);
        const steps = {
          one: { workflow: name, input, optional },
          last: step("last ${all.item}", { needs: ["one"] }),
        };
        const all = { loop: { items: [0, 1, 2] }, needs: ["reserve"], steps };
        const id = await start({
          steps: { reserve: step("reserve", { compensate: step("free") }), all },
        });
        const again = { all: "again", one: "again" } as const;
        await stateOf(id);
        // This repair starts the child of the third iteration.
        await runs.retry(id, deciding(again));
        await stateOf(id);
        failing.push("ship", ...(optional ? ["last 2"] : []));
        await runs.retry(id, deciding(again));
        assert.deepEqual([await stateOf(id), effects.includes("refund")], ["failed", true]);

        await runs.retry(id, deciding({ ...(optional && again), ...PAID_AGAIN }));

        assert.deepEqual(
          [await stateOf(id), effects.filter((one) => one === "charge").length],
          ["succeeded", 4],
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
    await until(() => effects.includes("refund"));
    const [child] = await Array.fromAsync(runs.list({ parentId: id }));
    const childId = child?.id ?? "";
    await holds.pause("workflow", name);
    await retryWithoutAnswers(baton, id, { "*": "not_happened" });
    await until(async () => /has refused/.test((await runs.get(childId)).warnings.join()));
    return { ...shop, id, childId, resume: () => holds.resume("workflow", name) };
  }

  for (const way of ["resumed", "cancelled", "live"] as const)
    it(`is asked about its refunded charge if it has refused while paused, and is ${way}`, async (t) => {
      const { id, childId, resume, stateOf, effects, runs } = await aPausedRefusal(t);
      if (way === "cancelled") await runs.cancel(id);
      if (way === "resumed") await resume();
      if (way !== "live") await stateOf(id);

      await runs.retry(
        way === "live" ? childId : id,
        deciding({ "ship*": "not_happened", "charge*": "not_happened" }),
      );
      if (way !== "resumed") await resume();

      assert.deepEqual(
        [await stateOf(id), effects],
        ["succeeded", ["charge", "refund", "charge", "ship"]],
      );
    });

  it("is asked about its failure workflow if it had succeeded, and has failed instead of beginning again", async (t) => {
    const failing = ["ship", "last 1"];
    const { name, step, start, stateOf, runs } = await aShop(baton, t, failing);
    const { workflows } = baton.client;
    const onFailure = `${name}-refund`;
    await workflows.put({ name: onFailure, steps: { refund: step("refund") } });
    const order = {
      charge: step("charge"),
      ship: step("ship", { needs: ["charge"] }),
      refund: step("refund", { needs: ["ship"], when: "failed" }),
    };
    await workflows.put({ name, onFailure, steps: { order: { steps: order, optional: true } } });
    const steps = { one: { workflow: name }, last: step("last ${index}", { needs: ["one"] }) };
    const orders = { each: [0, 1], parallelMax: 1, needs: ["reserve"], steps };
    const id = await start({
      steps: { reserve: step("reserve", { compensate: step("free") }), orders },
    });
    await stateOf(id);
    failing.push("reserve");
    await runs.retry(id, deciding({ orders: "again", "*": "happened" }));
    await stateOf(id);
    await forgetAnswers(baton);

    await runs.retry(id, deciding({ "*": "happened" }));

    assert.equal(await stateOf(id), "failed");
    assert.equal((await Array.fromAsync(runs.list({ workflow: onFailure }))).length, 1);
    const { warnings } = await runs.planRetry(id, deciding({}));
    assert.match(warnings.join(), new RegExp(`has started the workflow ${onFailure}`));
  });

  it("is passed over if a restart with the latest version has removed its step", async (t) => {
    const { name, step, start, stateOf, runs } = await aShop(baton, t, ["ship", "post"]);
    const id = await start({
      steps: { pack: step("pack"), order: { workflow: name, needs: ["pack"] } },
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
