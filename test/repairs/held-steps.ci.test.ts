/** What a repair does with effects that stand: it holds their steps, and asks before it reuses or repeats one. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { durable, Fatal, task, type WorkflowContext } from "@baton/sdk";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { until } from "../../packages/server/test/until.ts";
import { aShop, deciding, heldSteps } from "./a-shop.ts";

describe("a repair of a run whose effects stand", () => {
  const baton = new TestedBaton();
  const REFUNDED = ["charge", "refund", "charge"];

  /** A task that is not idempotent, and whose first response is lost. */
  async function aLostPayment(name: string, effects: string[]) {
    const pay = task({
      name: `${name}-pay`,
      idempotent: false,
      run: () => {
        const isFirst = !effects.includes("pay");
        effects.push("pay");
        if (isFirst) throw new Error("Lost.");
      },
    });
    await baton.worker({ tasks: [pay] });
    return pay;
  }

  for (const kind of ["graph", "function"] as const) {
    /** Defines a workflow by its steps or by its code. @returns its name */
    async function define(
      shop: string,
      steps: object,
      code: (ctx: WorkflowContext) => Promise<unknown>,
    ) {
      const name = `${shop}-${kind}`;
      if (kind === "graph") await baton.client.workflows.put({ name, steps: { ...steps } });
      else
        await baton.worker({ workflows: [durable({ name, run: (_: unknown, ctx) => code(ctx) })] });
      return name;
    }

    async function failed(workflow: string): Promise<string> {
      const { id } = await baton.client.runs.start(workflow, null);
      assert.equal((await baton.client.runs.wait(id)).state, "failed");
      return id;
    }

    /** An order that charges, and refunds if it cannot ship. Shipping fails twice. */
    async function anOrder(t: TestContext) {
      const shop = await aShop(baton, t, ["ship", "ship"]);
      const { name, act, step } = shop;
      const steps = {
        charge: step("charge"),
        ship: step("ship", { needs: ["charge"] }),
        refund: step("refund", { needs: ["ship"], when: "failed" }),
      };
      const workflow = await define(name, steps, async (ctx) => {
        await ctx.call("charge", act, "charge");
        await ctx.call("ship", act, "ship").catch(async (error: unknown) => {
          await ctx.call("refund", act, "refund");
          throw error;
        });
      });
      return { ...shop, workflow };
    }

    for (const answer of ["again", "happened", "keep"] as const)
      it(`pauses a ${kind} at its refund after a second failure, and follows the answer ${answer}`, async (t) => {
        const { workflow, stateOf, effects, runs } = await anOrder(t);
        const id = await failed(workflow);
        await runs.retry(id, deciding({ charge: "reversed", refund: "happened" }));
        assert.deepEqual([await heldSteps(runs, id), effects], [["refund"], REFUNDED]);

        await runs.retry(id, deciding({ refund: answer }));

        const expected = answer === "again" ? [...REFUNDED, "refund"] : REFUNDED;
        assert.deepEqual([await stateOf(id), effects], ["failed", expected]);
      });

    it(`takes the answer for a paused child ${kind} at the root`, async (t) => {
      const { workflow, start, stateOf, effects, runs } = await anOrder(t);
      const id = await start({ steps: { order: { workflow } } });
      await stateOf(id);
      await runs.retry(id, deciding({ "charge*": "reversed", "refund*": "happened" }));
      const [held = ""] = await heldSteps(runs, id);
      assert.match(held, /^refund@/);

      await runs.retry(id, deciding({ [held]: "again" }));

      assert.deepEqual([await stateOf(id), effects], ["failed", [...REFUNDED, "refund"]]);
    });

    it(`is refused until the failure hook of a ${kind}'s job has ended`, async (t) => {
      const { name, act, step, stateOf, effects, runs } = await aShop(baton, t, []);
      const refund = Promise.withResolvers<void>();
      t.after(() => refund.resolve());
      const ship = task({
        name: `${name}-ship`,
        run: () => {
          if (!effects.includes("refund")) throw new Fatal("Down.");
          effects.push("ship");
        },
        onFailure: () => refund.promise.then(() => void effects.push("refund")),
      });
      await baton.worker({ tasks: [ship] });
      const steps = {
        charge: step("charge"),
        ship: { task: ship.name, input: null, needs: ["charge"] },
      };
      const id = await failed(
        await define(name, steps, async (ctx) => {
          await ctx.call("charge", act, "charge");
          await ctx.call("ship", ship, null);
        }),
      );
      const refunded = deciding({ charge: "reversed" });

      await assert.rejects(runs.retry(id, refunded), /failure hook.* has not ended/);

      refund.resolve();
      await until(() => runs.planRetry(id).then(Boolean, () => false));
      await assert.rejects(runs.retry(id), /charge: Baton cannot tell/);
      await runs.retry(id, refunded);
      assert.deepEqual([await stateOf(id), effects], ["succeeded", [...REFUNDED, "ship"]]);
    });

    for (const answer of ["reversed", "happened", undefined] as const)
      it(`retries a ${kind} after the dismissal of its charge with ${answer ?? "no fact"}`, async (t) => {
        const { name, act, step, stateOf, effects, runs } = await aShop(baton, t, [
          "ship",
          "refund",
        ]);
        const steps = {
          charge: step("charge", { compensate: step("refund") }),
          ship: step("ship", { needs: ["charge"] }),
        };
        const id = await failed(
          await define(name, steps, async (ctx) => {
            await ctx.call("charge", act, "charge", {
              compensate: { call: act, input: () => "refund" },
            });
            await ctx.call("ship", act, "ship");
          }),
        );
        await runs.dismiss(id, "charge", { answer });
        await stateOf(id);

        if (answer === undefined) await assert.rejects(runs.retry(id), /charge: /);
        await runs.retry(id, deciding(answer === undefined ? { charge: "happened" } : {}));

        const charges = answer === "reversed" ? ["charge", "charge"] : ["charge"];
        assert.deepEqual([await stateOf(id), effects], ["succeeded", [...charges, "ship"]]);
      });

    it(`asks before it restarts a ${kind}, and drops an unresolved step that was reversed`, async (t) => {
      const { name, act, step, effects, runs } = await aShop(baton, t, []);
      const pay = await aLostPayment(name, effects);
      const steps = {
        mail: step("mail"),
        pay: { task: pay.name, input: null, needs: ["mail"], compensate: step("refund") },
      };
      const id = await failed(
        await define(name, steps, async (ctx) => {
          await ctx.call("mail", act, "mail");
          await ctx.call("pay", pay, null, { compensate: { call: act, input: () => "refund" } });
        }),
      );
      assert.equal((await runs.get(id)).unresolved.length, 1);
      await assert.rejects(runs.restart(id), /mail: .* pay: /);

      await runs.restart(id, undefined, deciding({ mail: "again", pay: "reversed" }));

      const { state, unresolved } = await runs.wait(id);
      assert.deepEqual(
        [state, unresolved, effects],
        ["succeeded", [], ["mail", "pay", "mail", "pay"]],
      );
    });
  }

  it("compensates a graph's step with the result that an operator has given", async (t) => {
    const { name, step, start, effects, runs } = await aShop(baton, t, ["ship"]);
    const { name: lost } = await aLostPayment(name, effects);
    const pay = { task: lost, input: null, compensate: step("refund ${pay.output}") };
    const id = await start({ steps: { pay, ship: step("ship", { needs: ["pay"] }) } });
    assert.equal((await runs.wait(id)).unresolved.length, 1);

    await runs.retry(id, { decisions: [{ step: "pay", answer: "happened", result: "ch_1" }] });

    const { state, unresolved } = await runs.wait(id);
    assert.deepEqual([state, unresolved, effects], ["failed", [], ["pay", "refund ch_1"]]);
  });

  for (const hasAlert of [false, true])
    it(`asks ${hasAlert ? "about the siblings of a failed item if a later step has started" : "nothing about the siblings of a failed item"}`, async (t) => {
      const { step, start, stateOf, effects, runs } = await aShop(baton, t, ["pay 2"]);
      const pay = step("pay ${item}", { each: [1, 2], parallelMax: 1 });
      const alert = step("alert", { needs: ["pay"], when: "failed" });
      const id = await start({ steps: { pay, ...(hasAlert && { alert }) } });
      await stateOf(id);

      const { questions } = await runs.planRetry(id);
      await runs.retry(id, deciding({ "*": "happened" }));

      assert.deepEqual(
        questions.map((one) => one.step),
        hasAlert ? ["pay[0]", "alert"] : [],
      );
      assert.deepEqual(
        [await stateOf(id), effects.filter((one) => one !== "alert")],
        ["succeeded", ["pay 1", "pay 2"]],
      );
    });
});
