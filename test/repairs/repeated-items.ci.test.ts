/** An `each` or a loop starts again, because the step before it was undone. A refunded item must not ship unpaid. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { aShop, deciding } from "./a-shop.ts";

describe("an each or a loop with succeeded children", () => {
  const baton = new TestedBaton();

  /** Three items have succeeded although `ship` has failed, the fourth has failed, and the step before their `each` was undone. */
  async function reactedItems(t: TestContext, reaction: string) {
    const failing = ["ship", "ship", "ship", "last 3"];
    const shop = await aShop(baton, t, failing);
    const { step } = shop;
    const order = {
      charge: step("charge"),
      ship: step("ship", { needs: ["charge"] }),
      react: step(reaction, { needs: ["ship"], when: "failed" }),
      notify: step("notify", { needs: ["ship"], when: "failed" }),
    };
    const steps = {
      order: { steps: order, optional: true },
      last: step("last ${index}", { needs: ["order"] }),
    };
    const orders = { each: [0, 1, 2, 3], parallelMax: 1, needs: ["reserve"], steps };
    const id = await shop.start({
      steps: { reserve: step("reserve", { compensate: step("free") }), orders },
    });
    await shop.stateOf(id);
    const countsOf = (...wanted: string[]) =>
      wanted.map((what) => shop.effects.filter((one) => one === what).length);
    return { ...shop, id, countsOf };
  }

  it("asks about the charge and the reactions of every item", async (t) => {
    const { id, runs } = await reactedItems(t, "refund");

    const { steps } = await runs.planRetry(id);

    const asked = steps
      .filter(({ action }) => action === "decide")
      .map(({ step }) => step.split("@")[0]);
    const countOf = (name: string) => asked.filter((one) => one === name).length;
    assert.deepEqual(["charge", "react", "notify"].map(countOf), [4, 3, 3]);
    await assert.rejects(runs.retry(id, deciding({ orders: "again" })), /orders is unfinished/);
  });

  it("repeats none of their steps if the operator keeps them", async (t) => {
    const { id, runs, stateOf, countsOf } = await reactedItems(t, "alert");

    await runs.retry(id, deciding({ orders: "keep" }));

    assert.deepEqual(
      [await stateOf(id), countsOf("charge", "alert", "ship")],
      ["succeeded", [4, 3, 1]],
    );
  });

  /** The first item has succeeded, although its optional child has failed and has started a refund. The second item has failed. */
  async function aFollowedItem(t: TestContext) {
    const failing = ["ship", "last 1"];
    const shop = await aShop(baton, t, failing);
    const { name, step, start, stateOf } = shop;
    const { workflows } = baton.client;
    await workflows.put({ name: `${name}-refund`, steps: { refund: step("refund") } });
    const order = {
      charge: step("charge", { idempotent: true }),
      ship: step("ship", { needs: ["charge"] }),
    };
    await workflows.put({ name, steps: order, onFailure: `${name}-refund` });
    const steps = {
      order: { workflow: name, optional: true },
      last: step("last ${index}", { needs: ["order"] }),
    };
    const orders = { each: [0, 1], parallelMax: 1, needs: ["reserve"], steps };
    const id = await start({
      steps: { reserve: step("reserve", { compensate: step("free") }), orders },
    });
    await stateOf(id);
    await shop.refundEnded();
    return { ...shop, id };
  }

  it("asks about the charge of an item's child that has started a failure workflow", async (t) => {
    const { id, runs } = await aFollowedItem(t);

    await assert.rejects(runs.retry(id), /charge@/);
  });

  it("asks in every retry, although all iterations give their children the same input", async (t) => {
    const { name, step, start, stateOf, runs } = await aShop(baton, t, [
      "ship",
      "last 1",
      "ship",
      "last 2",
    ]);
    const order = { ship: step("ship"), alert: step("alert", { needs: ["ship"], when: "failed" }) };
    await baton.client.workflows.put({ name, steps: { order: { steps: order, optional: true } } });
    const steps = {
      one: { workflow: name, input: null },
      last: step("last ${all.item}", { needs: ["one"] }),
    };
    const all = { loop: { items: [0, 1, 2] }, needs: ["reserve"], steps };
    const id = await start({
      steps: { reserve: step("reserve", { compensate: step("free") }), all },
    });
    const answers = deciding({ all: "again", one: "again", "alert*": "happened" });
    await stateOf(id);
    await runs.retry(id, answers);
    assert.equal(await stateOf(id), "failed");

    await runs.retry(id, { ...answers, repairCount: 1 });

    assert.equal(await stateOf(id), "succeeded");
  });

  it("keeps the loops in its items", async (t) => {
    const { step, start, stateOf, runs } = await aShop(baton, t, ["last 2"]);
    const body = { work: step("work"), unlock: step("unlock", { needs: ["work"], when: "ended" }) };
    const steps = {
      all: { loop: { items: [0] }, steps: body },
      last: step("last ${index}", { needs: ["all"] }),
    };
    const orders = { each: [0, 1, 2], parallelMax: 1, needs: ["reserve"], steps };
    const id = await start({
      steps: { reserve: step("reserve", { compensate: step("free") }), orders },
    });
    await stateOf(id);

    await runs.retry(id, deciding({ orders: "keep" }));

    assert.equal(await stateOf(id), "succeeded");
  });

  it("does not ask about the refund of a child that a new key has replaced", async (t) => {
    const failing = ["last 2"];
    const { name, step, start, stateOf, runs } = await aShop(baton, t, failing);
    const order = {
      ship: step("ship ${input}"),
      refund: step("refund", { needs: ["ship"], when: "failed" }),
    };
    failing.push("ship 2");
    await baton.client.workflows.put({ name, steps: { order: { steps: order, optional: true } } });
    const steps = {
      one: { workflow: name, input: "${all.item}" },
      last: step("last ${all.item}", { needs: ["one"] }),
    };
    const all = { loop: { items: [0, 1, 2] }, needs: ["reserve"], steps };
    const id = await start({
      steps: { reserve: step("reserve", { compensate: step("free") }), all },
    });
    await stateOf(id);
    failing.push("last 1");
    await runs.retry(id, deciding({ all: "again", one: "not_happened" }));
    assert.equal(await stateOf(id), "failed");

    await runs.retry(id, deciding({ all: "again", one: "again" }));

    assert.equal(await stateOf(id), "succeeded");
  });

  it("is not refused for the spent key of a child that a new key has replaced", async (t) => {
    const failing = ["last 1"];
    const { name, step, start, stateOf, runs } = await aShop(baton, t, failing);
    const pay = step("pay", { idempotent: false, if: "input == 1" });
    await baton.client.workflows.put({ name, steps: { pay } });
    const steps = {
      one: { workflow: name, input: "${all.item}" },
      last: step("last ${all.item}", { needs: ["one"] }),
    };
    const all = { loop: { items: [0, 1] }, needs: ["reserve"], steps };
    const id = await start({
      steps: { reserve: step("reserve", { compensate: step("free") }), all },
    });
    await stateOf(id);
    failing.push("last 0");
    await runs.retry(id, deciding({ all: "not_happened", one: "not_happened" }));
    assert.equal(await stateOf(id), "failed");

    await runs.retry(id, deciding({ "*": "again" }));

    assert.equal(await stateOf(id), "succeeded");
  });

  it("asks about the refund of an item that its owner has undone", async (t) => {
    const { name, step, start, stateOf, effects, runs } = await aShop(baton, t, [
      "ship",
      "mail",
      "last 1",
    ]);
    const order = {
      charge: step("charge"),
      ship: step("ship", { needs: ["charge"] }),
      refund: step("refund", { needs: ["ship"], when: "failed" }),
    };
    const parcel = {
      pack: step("pack", { compensate: step("unpack") }),
      order: { steps: order, optional: true },
    };
    // The parcel succeeds after its refund. Then `mail` fails, so the parcel is undone.
    await baton.client.workflows.put({
      name,
      steps: { parcels: { each: [0], steps: parcel }, mail: step("mail", { needs: ["parcels"] }) },
    });
    const steps = {
      send: { workflow: name, if: "index == 0", optional: true },
      last: step("last ${index}", { needs: ["send"] }),
    };
    const orders = { each: [0, 1], parallelMax: 1, needs: ["reserve"], steps };
    const id = await start({
      steps: { reserve: step("reserve", { compensate: step("free") }), orders },
    });
    assert.deepEqual([await stateOf(id), effects.includes("unpack")], ["failed", true]);

    await assert.rejects(runs.retry(id), /refund@/);
  });
});
