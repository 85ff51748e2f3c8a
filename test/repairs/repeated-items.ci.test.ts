/** An `each` or a loop starts again under its old keys, because the step before it was undone. A refunded item must not ship unpaid. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { aShop, deciding, forgetAnswers } from "./a-shop.ts";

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
    return { ...shop, id, failing, countsOf };
  }

  it("refuses to start again under the old keys if one of them has refunded", async (t) => {
    const { id, runs, countsOf } = await reactedItems(t, "refund");
    const answers = { orders: "again", "charge*": "happened", "ship*": "happened" } as const;

    const { steps } = await runs.planRetry(id, deciding(answers));

    assert.equal(steps.filter(({ danger }) => danger === "reaction").length, 6);
    await assert.rejects(
      runs.retry(id, deciding({ ...answers, "react*": "again" })),
      /work that react@\S+ has reversed would be missing/,
    );
    assert.deepEqual(countsOf("charge", "refund", "ship"), [4, 3, 1]);
  });

  it("starts again if the operator says that their reactions were only alerts", async (t) => {
    const { id, runs, stateOf, countsOf } = await reactedItems(t, "alert");

    await runs.retry(id, deciding({ orders: "again", "*": "happened" }));

    assert.deepEqual(
      [await stateOf(id), countsOf("charge", "alert", "ship")],
      ["succeeded", [4, 3, 4]],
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
    return { ...shop, id, failing };
  }

  it("asks about the failure workflow of an item's child", async (t) => {
    const { id, runs } = await aFollowedItem(t);

    const retry = runs.retry(id, deciding({ orders: "again", "order@*": "happened" }));

    await assert.rejects(retry, /onFailure@/);
  });

  it("does not ship after a failure workflow if a retry without questions has reset the each", async (t) => {
    const { id, runs, failing, stateOf, effects } = await aFollowedItem(t);
    failing.push("reserve");
    await runs.retry(id, deciding({ orders: "again", "*": "happened" }));
    await stateOf(id);
    await forgetAnswers(baton);

    await runs.retry(id, deciding({ "*": "happened" }));

    // The run fails at the second item, about whose steps no plan has asked either.
    assert.deepEqual(
      [await stateOf(id), effects.filter((one) => one === "ship")],
      ["failed", ["ship"]],
    );
    await assert.rejects(
      runs.retry(id, deciding({ orders: "again", "order@*": "happened" })),
      /onFailure@/,
    );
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

    await runs.retry(id, answers);

    assert.equal(await stateOf(id), "succeeded");
  });

  it("starts again without further questions if they have only unlocked in a loop", async (t) => {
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

    await runs.retry(id, deciding({ orders: "again", "*": "happened" }));

    assert.equal(await stateOf(id), "succeeded");
  });

  it("fails instead of shipping if a retry without questions has reset the each", async (t) => {
    const { id, runs, stateOf, failing, countsOf } = await reactedItems(t, "refund");
    failing.push("reserve");
    await runs.retry(id, deciding({ orders: "again", "*": "happened" }));
    await stateOf(id);
    await forgetAnswers(baton);

    await runs.retry(id, deciding({ "*": "happened" }));

    assert.deepEqual([await stateOf(id), countsOf("charge", "ship")], ["failed", [4, 1]]);
    await assert.rejects(runs.retry(id), /react@/);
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

    await assert.rejects(runs.retry(id, deciding({ orders: "again" })), /refund@/);
    await runs.retry(id, deciding({ orders: "again", "refund*": "happened" }));

    assert.deepEqual(
      [await stateOf(id), effects.filter((one) => ["pack", "ship", "mail"].includes(one))],
      ["succeeded", ["pack", "pack", "ship", "mail"]],
    );
  });

  it("starts again if a child was restarted with a version that has fewer steps", async (t) => {
    const { name, step, start, stateOf, effects, runs } = await aShop(baton, t, ["ship", "last 1"]);
    const { workflows } = baton.client;
    const workflow = `${name}-parcel`;
    const order = { workflow: name, needs: ["pack"], optional: true };
    await workflows.put({ name: workflow, steps: { pack: step("pack"), order } });
    await workflows.put({
      name,
      steps: {
        order: {
          steps: {
            ship: step("ship"),
            refund: step("refund", { needs: ["ship"], when: "failed" }),
          },
          optional: true,
        },
      },
    });
    const steps = { send: { workflow }, last: step("last ${all.item}", { needs: ["send"] }) };
    const all = { loop: { items: [0, 1] }, needs: ["reserve"], steps };
    const id = await start({
      steps: { reserve: step("reserve", { compensate: step("free") }), all },
    });
    await stateOf(id);
    // The child of `order` has refunded. The restart leaves it behind, and the new version has no step with that number.
    await workflows.put({ name: workflow, steps: { post: step("post") } });
    for await (const parcel of runs.list({ parentId: id })) {
      const url = `http://127.0.0.1:${baton.server.httpPort}/api/workflow/${parcel.id}/restart?useLatestDefinitions=true`;
      assert.equal((await fetch(url, { method: "POST" })).status, 204);
      await stateOf(parcel.id);
    }
    const before = effects.length;

    await runs.retry(id, deciding({ all: "again", send: "again" }));

    assert.deepEqual(
      [await stateOf(id), effects.slice(before)],
      ["succeeded", ["reserve", "last 1"]],
    );
  });
});
