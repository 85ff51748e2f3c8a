/** A cancelled run whose compensation fails ends as failed, and so starts its `onFailure` workflow. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { task } from "@baton/sdk";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { until } from "../../packages/server/test/until.ts";
import { aShop, deciding } from "./a-shop.ts";

describe("a cancelled run that has failed in a compensation", () => {
  const baton = new TestedBaton();

  it("does not refund again when it refuses its parent's retry", async (t) => {
    const shop = await aShop(baton, t, [], ["ship"]);
    const { name, step, start, stateOf, calls, runs } = shop;
    const { workflows } = baton.client;
    const onFailure = `${name}-refund`;
    await workflows.put({ name: onFailure, steps: { refund: step("refund") } });
    const free = task({
      name: `${name}-free`,
      idempotent: false,
      run: () => Promise.reject(new Error("Lost.")),
    });
    await baton.worker({ tasks: [free] });
    const reserve = step("reserve", { compensate: { task: free.name } });
    const ship = step("ship", { needs: ["reserve"] });
    await workflows.put({ name, onFailure, steps: { reserve, ship } });
    const id = await start({ steps: { order: { workflow: name } } });
    await until(() => calls.includes("ship"));
    await runs.cancel(id);
    await stateOf(id);
    await shop.refundEnded();

    await runs.retry(id, deciding({ "reserve*": "happened", "ship*": "never_happened" }));

    assert.equal(await stateOf(id), "failed");
    assert.equal((await Array.fromAsync(runs.list({ workflow: onFailure }))).length, 1);
  });

  it("is asked about its refunded charge after a retry has finished the compensation", async (t) => {
    const shop = await aShop(baton, t, ["free"], ["ship"]);
    const { name, step, start, stateOf, calls, runs } = shop;
    const onFailure = `${name}-refund`;
    await baton.client.workflows.put({ name: onFailure, steps: { refund: step("refund") } });
    const steps = {
      charge: step("charge"),
      reserve: step("reserve", { needs: ["charge"], compensate: step("free") }),
      ship: step("ship", { needs: ["reserve"] }),
    };
    const id = await start({ onFailure, steps });
    await until(() => calls.includes("ship"));
    await runs.cancel(id);
    await shop.refundEnded();
    await runs.retry(id, deciding({}));
    assert.equal(await stateOf(id), "cancelled");

    await assert.rejects(runs.retry(id, deciding({})), /charge: Baton cannot tell/);
  });
});

describe("a cancelled run in which an operator has undone a step", () => {
  const baton = new TestedBaton();

  it("has started no failure workflow, and so is retried without a question", async (t) => {
    const { name, step, start, stateOf, calls, effects, runs } = await aShop(
      baton,
      t,
      [],
      ["reserve"],
    );
    const onFailure = `${name}-refund`;
    await baton.client.workflows.put({ name: onFailure, steps: { refund: step("refund") } });
    const reserve = step("reserve", { needs: ["charge"], compensate: step("free") });
    const id = await start({ onFailure, steps: { charge: step("charge"), reserve } });
    await until(() => calls.includes("reserve"));
    await runs.cancel(id);
    await stateOf(id);
    await runs.undo(id, "reserve");
    assert.equal(await stateOf(id), "cancelled");

    await runs.retry(id, deciding({}));

    assert.deepEqual(
      [await stateOf(id), effects],
      ["succeeded", ["charge", "reserve", "free", "reserve"]],
    );
  });
});
