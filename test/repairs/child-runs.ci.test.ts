/**
 * A child run has charged and refunded, and a repair of another run continues it. However the repair reaches that child, the order must not
 * ship unpaid.
 */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { durable, task, type Task } from "@baton/sdk";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { until } from "../../packages/server/test/until.ts";
import { aShop, confirmAtPauses, deciding, heldSteps, retryWithoutAnswers } from "./a-shop.ts";

describe("a child run that has refunded", () => {
  const baton = new TestedBaton();

  const childOf = async (parentId: string) =>
    (await Array.fromAsync(baton.client.runs.list({ parentId })))[0]?.id ?? "";

  /** Starts a function that calls a workflow, and sends an alert if that fails. */
  async function startAlerting(name: string, workflow: string, act: Task<string, number>) {
    const parent = durable({
      name,
      run: (_: null, ctx) =>
        ctx.call("order", { workflow }, null).catch(async (error: unknown) => {
          await ctx.call("alert", act, "alert");
          throw error;
        }),
    });
    await baton.worker({ workflows: [parent] });
    return (await baton.client.runs.start(name, null)).id;
  }

  const paidAgain = deciding({ "charge*": "reversed", "refund*": "again" });
  const unshipped = deciding({
    "charge*": "reversed",
    "refund*": "again",
    "ship*": "never_happened",
  });
  const PAID = ["charge", "refund", "charge", "ship"];
  const ofOrder = (effects: string[]) => effects.filter((one) => PAID.includes(one));

  it("is asked about if its optional step runs again behind an undone step", async (t) => {
    const { name, step, start, stateOf, effects, runs } = await aShop(baton, t, ["ship", "mail"]);
    const reserve = step("reserve", { compensate: step("free") });
    const order = { workflow: name, needs: ["reserve"], optional: true };
    const id = await start({ steps: { reserve, order, mail: step("mail", { needs: ["order"] }) } });
    await stateOf(id);

    await assert.rejects(runs.retry(id), /charge@/);
    await runs.retry(id, paidAgain);

    assert.deepEqual([await stateOf(id), ofOrder(effects)], ["succeeded", PAID]);
  });

  it("puts its parent's charge in question if it is an optional reaction that has failed", async (t) => {
    const { name, step, start, stateOf, effects, runs } = await aShop(baton, t, ["ship", "mail"]);
    const steps = { back: step("refund"), mail: step("mail", { needs: ["back"] }) };
    await baton.client.workflows.put({ name, steps });
    const refund = { workflow: name, needs: ["ship"], when: "failed", optional: true };
    const ship = step("ship", { needs: ["charge"] });
    const id = await start({ steps: { charge: step("charge"), ship, refund } });
    await stateOf(id);

    await assert.rejects(runs.retry(id), /charge: Baton cannot tell/);
    await runs.retry(id, deciding({ charge: "reversed", "back*": "again" }));

    assert.deepEqual([await stateOf(id), effects], ["succeeded", PAID]);
  });

  it("puts the charge of a graph in between in question", async (t) => {
    const { name, step, start, stateOf, effects, runs } = await aShop(baton, t, ["ship"]);
    const refund = step("refund", { needs: ["ship"], when: "failed" });
    const { workflows } = baton.client;
    await workflows.put({ name: `${name}-ship`, steps: { ship: step("ship"), refund } });
    const delivery = { workflow: `${name}-ship`, needs: ["charge"] };
    await workflows.put({ name, steps: { charge: step("charge"), delivery } });
    const id = await start({ steps: { order: { workflow: name } } });
    await stateOf(id);

    await assert.rejects(runs.retry(id, deciding({ "refund*": "again" })), /charge@/);
    await runs.retry(id, paidAgain);

    assert.deepEqual([await stateOf(id), effects], ["succeeded", PAID]);
  });

  it("is asked about in the rerun of an earlier step of a function", async (t) => {
    const { name, act, stateOf, effects, runs } = await aShop(baton, t, ["ship"]);
    const parent = durable({
      name: `${name}-function`,
      run: async (_: null, ctx) => {
        await ctx.call("check", act, "check");
        await ctx.call("order", { workflow: name }, null);
      },
    });
    await baton.worker({ workflows: [parent] });
    const { id } = await runs.start(parent.name, null);
    await stateOf(id);

    await assert.rejects(runs.rerun(id, "check"), /charge@/);
    await runs.rerun(id, "check", undefined, paidAgain);

    assert.deepEqual([await stateOf(id), ofOrder(effects)], ["succeeded", PAID]);
  });

  it("is asked about in a skip beside it, if it is a cancelled function", async (t) => {
    const shop = await aShop(baton, t, ["mail"], ["ship"]);
    const { name, act, step, start, stateOf, calls, effects, runs } = shop;
    const child = durable({
      name: `${name}-function`,
      run: async (_: null, ctx) => {
        await ctx.call("charge", act, "charge");
        await ctx.call("ship", act, "ship").catch(async (error: unknown) => {
          await ctx.cleanup(() => ctx.call("refund", act, "refund"));
          throw error;
        });
      },
    });
    await baton.worker({ workflows: [child] });
    const id = await start({ steps: { order: { workflow: child.name }, mail: step("mail") } });
    await until(async () => (await runs.get(id)).steps.some(({ state }) => state === "failed"));
    await until(() => calls.includes("ship"));
    await runs.cancel(id);
    await stateOf(id);

    await assert.rejects(runs.skip(id, "mail"), /charge@/);
    await runs.skip(id, "mail", unshipped);

    assert.deepEqual([await stateOf(id), effects], ["succeeded", PAID]);
  });

  it("refuses a retry of its parent that would wait for the end of the refund", async (t) => {
    const { name, step, start, stateOf, calls, gates, runs } = await aShop(baton, t, [], ["ship"]);
    const steps = { charge: step("charge"), ship: step("ship", { needs: ["charge"] }) };
    await baton.client.workflows.put({ name, steps, finally: { refund: step("refund") } });
    const refund = Promise.withResolvers<void>();
    t.after(() => refund.resolve());
    gates.set("refund", refund.promise);
    const id = await start({ steps: { order: { workflow: name } } });
    await until(() => calls.includes("ship"));
    await runs.cancel(id);
    await until(() => calls.includes("refund"));

    await assert.rejects(runs.retry(id), /still stopping/);

    refund.resolve();
    assert.equal(await stateOf(id), "cancelled");
  });

  it("does not go on unasked when another item is retried", async (t) => {
    const shop = await aShop(baton, t, ["ship 1"], ["ship 2"]);
    const { step, start, stateOf, calls, effects, gates, runs } = shop;
    const steps = {
      charge: step("charge ${input}"),
      ship: step("ship ${input}", { needs: ["charge"] }),
    };
    const last = { refund: step("refund ${input}") };
    await baton.client.workflows.put({ name: shop.name, steps, finally: last });
    const hasBegun = until(() => calls.includes("ship 2"));
    gates.set("ship 1", hasBegun);
    const orders = { each: [1, 2], steps: { order: { workflow: shop.name, input: "${item}" } } };
    const id = await start({ steps: { orders } });
    await stateOf(id);
    const [failed] = await Array.fromAsync(runs.list({ parentId: id, states: ["failed"] }));

    const refusal = /charge@.*Retry the run \S+ instead/;
    await assert.rejects(runs.planRetry(failed?.id ?? "", paidAgain), refusal);
    await assert.rejects(runs.retry(failed?.id ?? "", paidAgain), refusal);

    await runs.retry(id, unshipped);
    assert.equal(await stateOf(id), "succeeded");
    assert.deepEqual(
      effects.filter((one) => one.endsWith("2")),
      ["charge 2", "refund 2", "charge 2", "ship 2", "refund 2"],
    );
  });

  it("does not repeat a mail unasked when a function gives it another input", async (t) => {
    const { name, act, step, stateOf, calls, runs } = await aShop(baton, t, ["ship"]);
    const steps = { mail: step("mail"), ship: step("ship", { needs: ["mail"] }) };
    await baton.client.workflows.put({ name, steps });
    const parent = durable({
      name: `${name}-function`,
      run: async (_: null, ctx) => {
        await ctx.call("order", { workflow: name }, await ctx.call("seat", act, "seat"));
      },
    });
    await baton.worker({ workflows: [parent] });
    const { id } = await runs.start(parent.name, null);
    await stateOf(id);

    await assert.rejects(runs.rerun(id, "seat"), /mail@/);
    await runs.rerun(id, "seat", undefined, deciding({ "mail*": "keep" }));

    assert.equal(await stateOf(id), "succeeded");
    assert.deepEqual(calls, ["seat", "mail", "ship", "seat", "ship"]);
  });

  it("does not mail again if it has succeeded, and gets another input", async (t) => {
    const { name, act, step, stateOf, calls, runs } = await aShop(baton, t, ["ship"]);
    await baton.client.workflows.put({ name, steps: { mail: step("mail") } });
    const parent = durable({
      name: `${name}-function`,
      run: async (_: null, ctx) => {
        const seat = await ctx.step("seat", () => calls.push("seat"), { compensate: () => {} });
        await ctx.call("confirm", { workflow: name }, seat);
        await ctx.call("ship", act, "ship");
      },
    });
    await baton.worker({ workflows: [parent] });
    const { id } = await runs.start(parent.name, null);
    await stateOf(id);

    await assert.rejects(runs.retry(id), /mail@/);
    await runs.retry(id, deciding({ "mail*": "keep" }));

    assert.equal(await stateOf(id), "succeeded");
    assert.deepEqual(calls, ["seat", "mail", "ship", "seat", "ship"]);
  });

  it("is asked about its charge if the function above it has refunded", async (t) => {
    const { name, act, step, stateOf, effects, runs } = await aShop(baton, t, ["ship"]);
    const steps = { charge: step("charge"), ship: step("ship", { needs: ["charge"] }) };
    await baton.client.workflows.put({ name, steps });
    const parent = durable({
      name: `${name}-function`,
      run: (_: null, ctx) =>
        ctx.call("order", { workflow: name }, null).catch(async (error: unknown) => {
          await ctx.call("refund", act, "refund");
          throw error;
        }),
    });
    await baton.worker({ workflows: [parent] });
    const { id } = await runs.start(parent.name, null);
    await stateOf(id);

    await assert.rejects(runs.retry(id, deciding({ refund: "again" })), /charge@/);
    await runs.retry(id, paidAgain);

    assert.deepEqual([await stateOf(id), effects], ["succeeded", PAID]);
  });

  it("is asked about in the rerun of a function that has caught its failure", async (t) => {
    const { name, act, stateOf, effects, runs } = await aShop(baton, t, ["ship"]);
    const parent = durable({
      name: `${name}-function`,
      run: async (_: null, ctx) => {
        await ctx.call("check", act, "check");
        await ctx.call("order", { workflow: name }, null).catch(() => {});
      },
    });
    await baton.worker({ workflows: [parent] });
    const { id } = await runs.start(parent.name, null);
    assert.equal(await stateOf(id), "succeeded");

    await assert.rejects(runs.rerun(id, "check"), /charge@/);
    await runs.rerun(id, "check", undefined, paidAgain);

    assert.deepEqual([await stateOf(id), ofOrder(effects)], ["succeeded", PAID]);
  });

  it("cannot be retried alone if it is an item, and its owner has charged", async (t) => {
    const { step, start, stateOf, effects, runs } = await aShop(baton, t, ["ship"]);
    const refund = step("refund", { needs: ["ship"], when: "failed" });
    const parcels = { each: [1], needs: ["charge"], steps: { ship: step("ship"), refund } };
    const id = await start({ steps: { charge: step("charge"), parcels } });
    await stateOf(id);
    const [item] = await Array.fromAsync(runs.list({ parentId: id }));

    await assert.rejects(runs.retry(item?.id ?? "", deciding({ refund: "again" })), /charge@/);
    await assert.rejects(runs.retry(item?.id ?? "", paidAgain), /Retry the run \S+ instead/);
    await runs.retry(id, paidAgain);
    await confirmAtPauses(runs, id, "parcels");

    assert.deepEqual([await stateOf(id), effects], ["succeeded", PAID]);
  });

  it("asks about the succeeded items of an each behind an undone step", async (t) => {
    const { step, start, stateOf, calls, runs } = await aShop(baton, t, ["mail 2"]);
    const steps = { mail: step("mail ${item}") };
    const mails = { each: [1, 2], parallelMax: 1, needs: ["reserve"], steps };
    const reserve = step("reserve", { compensate: step("free") });
    const id = await start({ steps: { reserve, mails } });
    await stateOf(id);

    await assert.rejects(runs.retry(id), /mail@/);
    await assert.rejects(runs.retry(id, deciding({ mails: "again" })), /mails is unfinished/);
    await runs.retry(id, deciding({ mails: "keep" }));

    assert.equal(await stateOf(id), "succeeded");
    assert.deepEqual(calls.slice(-2), ["reserve", "mail 2"]);
  });

  it("asks an item about its charge if a function above its owner has refunded", async (t) => {
    const { name, act, step, stateOf, runs } = await aShop(baton, t, ["ship"]);
    const steps = { charge: step("charge"), ship: step("ship", { needs: ["charge"] }) };
    await baton.client.workflows.put({ name, steps: { orders: { each: [1], steps } } });
    const parent = durable({
      name: `${name}-function`,
      run: (_: null, ctx) =>
        ctx.call("order", { workflow: name }, null).catch(async (error: unknown) => {
          await ctx.call("refund", act, "refund");
          throw error;
        }),
    });
    await baton.worker({ workflows: [parent] });
    const { id } = await runs.start(parent.name, null);
    await stateOf(id);

    await assert.rejects(runs.retry(await childOf(await childOf(id))), /charge: /);
  });

  it("pauses at an each with succeeded items if an answer repeats the step before it", async (t) => {
    const { step, start, stateOf, effects, runs } = await aShop(baton, t, ["ship 2"]);
    const refund = step("refund", { needs: ["ship"], when: "failed" });
    const steps = { ship: step("ship ${item}"), refund };
    const parcels = { each: [1, 2], parallelMax: 1, needs: ["charge"], steps };
    const id = await start({ steps: { charge: step("charge"), parcels } });
    await stateOf(id);

    await runs.retry(id, paidAgain);
    assert.deepEqual(await heldSteps(runs, id), ["parcels"]);
    await runs.retry(id, deciding({ parcels: "happened" }));

    assert.equal(await stateOf(id), "succeeded");
    assert.deepEqual(effects, ["charge", "ship 1", "refund", "charge", "ship 2"]);
  });

  it("repeats a failed optional each that is not idempotent only under new keys", async (t) => {
    const { step, start, stateOf, effects, runs } = await aShop(baton, t, ["mail 2", "ship"]);
    const each = { each: [1, 2], parallelMax: 1, idempotent: false, optional: true };
    const mails = step("mail ${item}", { ...each, needs: ["reserve"] });
    const reserve = step("reserve", { compensate: step("free") });
    const id = await start({ steps: { reserve, mails, ship: step("ship", { needs: ["mails"] }) } });
    await stateOf(id);

    await assert.rejects(runs.retry(id), /mails: /);
    await assert.rejects(runs.retry(id, deciding({ mails: "again" })), /not idempotent/);
    await runs.retry(id, deciding({ mails: "not_happened" }));

    assert.equal(await stateOf(id), "succeeded");
    assert.deepEqual(effects.slice(-4), ["reserve", "mail 1", "mail 2", "ship"]);
  });

  it("asks about the mails of items that have succeeded and were undone", async (t) => {
    const { step, start, stateOf, calls, runs } = await aShop(baton, t, ["pay"]);
    const book = step("book", { compensate: step("unbook") });
    const rooms = { each: [1], steps: { book, mail: step("mail", { needs: ["book"] }) } };
    const id = await start({ steps: { rooms, pay: step("pay", { needs: ["rooms"] }) } });
    await stateOf(id);

    await assert.rejects(runs.retry(id), /mail@/);
    await runs.retry(id, deciding({ "mail*": "keep" }));

    assert.equal(await stateOf(id), "succeeded");
    assert.deepEqual(calls, ["book", "mail", "pay", "unbook", "book", "pay"]);
  });

  it("asks an item of an item about the charge if the outermost run has refunded", async (t) => {
    const { step, start, stateOf, runs } = await aShop(baton, t, ["ship"]);
    const parcels = { each: [1], steps: { ship: step("ship") } };
    const orders = { each: [1], needs: ["charge"], steps: { parcels } };
    const refund = step("refund", { needs: ["orders"], when: "failed" });
    const id = await start({ steps: { charge: step("charge"), orders, refund } });
    await stateOf(id);

    await assert.rejects(runs.retry(await childOf(await childOf(id))), /charge@.*refund@/);
  });

  it("asks if it is retried alone, and a graph two levels above it has refunded", async (t) => {
    const { name, step, start, stateOf, runs } = await aShop(baton, t, ["ship"]);
    const { workflows } = baton.client;
    await workflows.put({ name: `${name}-ship`, steps: { ship: step("ship") } });
    await workflows.put({ name, steps: { delivery: { workflow: `${name}-ship` } } });
    const refund = step("refund", { needs: ["order"], when: "failed" });
    const id = await start({ steps: { order: { workflow: name }, refund } });
    await stateOf(id);
    const shipId = await childOf(await childOf(id));

    await assert.rejects(runs.retry(shipId), /refund@/);
    await runs.retry(shipId, deciding({ "refund*": "happened" }));

    assert.equal(await stateOf(shipId), "succeeded");
  });

  it("cannot be retried as an item while a child of its owner is still refunding", async (t) => {
    const { name, step, start, stateOf, calls, gates, runs } = await aShop(
      baton,
      t,
      ["pack"],
      ["ship"],
    );
    const steps = { ship: step("ship") };
    await baton.client.workflows.put({ name, steps, finally: { refund: step("refund") } });
    const refund = Promise.withResolvers<void>();
    t.after(() => refund.resolve());
    gates.set("refund", refund.promise);
    gates.set(
      "pack",
      until(() => calls.includes("ship")),
    );
    const parcels = { each: [1], steps: { pack: step("pack") } };
    const id = await start({ failFast: true, steps: { order: { workflow: name }, parcels } });
    await until(() => calls.includes("refund"));
    const [item] = await Array.fromAsync(runs.list({ parentId: id, states: ["failed"] }));

    await assert.rejects(runs.retry(item?.id ?? ""), /still stopping/);

    refund.resolve();
    assert.equal(await stateOf(id), "failed");
  });

  describe("in the workflow of onFailure", () => {
    async function anOrderWithFollower(t: TestContext, kind: "graph" | "function") {
      const shop = await aShop(baton, t, ["ship"]);
      const { name, step, act } = shop;
      const onFailure = `${name}-refund`;
      await baton.client.workflows.put({ name: onFailure, steps: { refund: step("refund") } });
      const steps = { charge: step("charge"), ship: step("ship", { needs: ["charge"] }) };
      await baton.client.workflows.put({ name, steps, onFailure });
      const order = durable({
        name: `${name}-function`,
        onFailure,
        run: async (_: null, ctx) => {
          await ctx.call("charge", act, "charge");
          await ctx.call("ship", act, "ship");
        },
      });
      await baton.worker({ workflows: [order] });
      const refunded = async (id: string) => {
        await shop.refundEnded();
        return id;
      };
      return { ...shop, refunded, workflow: kind === "graph" ? name : order.name };
    }

    for (const kind of ["graph", "function"] as const) {
      for (const isChild of [false, true])
        it(`is asked about the charge of a ${kind}${isChild ? " below the repaired run" : ""}`, async (t) => {
          const { workflow, start, refunded, stateOf, effects, runs } = await anOrderWithFollower(
            t,
            kind,
          );
          const id = await refunded(
            isChild
              ? await start({ steps: { order: { workflow } } })
              : (await runs.start(workflow, null)).id,
          );
          await stateOf(id);

          await assert.rejects(runs.retry(id), /charge/);
          await runs.retry(id, deciding({ "charge*": "reversed" }));

          assert.deepEqual([await stateOf(id), effects], ["succeeded", PAID]);
        });

      it(`is not started again by a ${kind} that refuses the retry of its parent`, async (t) => {
        const { name, step, start, stateOf, refundEnded, runs } = await aShop(baton, t, []);
        const [workflow, onFailure] = [`${name}-${kind}`, `${name}-refund`];
        const { workflows } = baton.client;
        await workflows.put({ name: onFailure, steps: { refund: step("refund") } });
        const pay = task({
          name: `${name}-pay`,
          idempotent: false,
          run: () => Promise.reject(new Error("Lost.")),
        });
        const child = durable({
          name: workflow,
          onFailure,
          run: (_: null, ctx) => ctx.call("pay", pay, undefined),
        });
        await baton.worker({ tasks: [pay], workflows: kind === "function" ? [child] : [] });
        if (kind === "graph")
          await workflows.put({
            name: workflow,
            onFailure,
            steps: { pay: { task: pay.name, input: null } },
          });
        const id = await start({ steps: { order: { workflow, input: null } } });
        await stateOf(id);
        await refundEnded();

        const childId = await childOf(id);
        // A paused graph refuses in one decision, and ends in a later one.
        await baton.client.holds.pause("workflow", workflow);

        await retryWithoutAnswers(baton, id, { "pay*": "never_happened" });

        await until(async () =>
          /has refused the retry/.test((await runs.get(childId)).warnings.join()),
        );
        await baton.client.holds.resume("workflow", workflow);
        await stateOf(id);
        assert.equal((await Array.fromAsync(runs.list({ workflow: onFailure }))).length, 1);
      });
    }
  });

  describe("under Conductor's rules", () => {
    it("is retried without a question, although the function above it has sent an alert", async (t) => {
      const { name, act, step, stateOf, effects } = await aShop(baton, t, ["ship"]);
      const definition = { name, dialect: "conductor", steps: { ship: step("ship") } };
      await baton.client.workflows.put(definition);
      const id = await startAlerting(`${name}-function`, name, act);
      await stateOf(id);
      const childId = await childOf(id);

      await baton.client.runs.retry(childId);

      assert.deepEqual([await stateOf(childId), effects], ["succeeded", ["alert", "ship"]]);
    });
  });
});
