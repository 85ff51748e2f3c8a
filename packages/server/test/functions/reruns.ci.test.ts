import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { durable, Fatal } from "@baton/sdk";

import { aNamespace } from "../deployments/a-namespace.ts";
import { TestedBaton } from "./a-baton.ts";

describe("the rerun of a function that has refunded its charge", () => {
  const baton = new TestedBaton();

  async function aRefundedOrder(t: TestContext) {
    const { deploy, client } = aNamespace(baton, t);
    const effects: string[] = [];
    const act = (what: string) => () => {
      if (what === "ship" && !effects.includes("refund")) throw new Fatal("The carrier is down.");
      effects.push(what);
    };
    const order = durable({
      name: "order",
      run: async (_: null, ctx) => {
        await ctx.step("charge", act("charge"));
        try {
          await ctx.step("ship", act("ship"));
        } catch (error) {
          await ctx.step("refund", act("refund"));
          throw error;
        }
      },
    });
    await deploy({ workflows: [order] });
    const { id } = await client.runs.start(order, null);
    await client.runs.wait(id);
    return { client, id, effects };
  }

  it("asks about the charge, and charges again if it was reversed", async (t) => {
    const { client, id, effects } = await aRefundedOrder(t);
    const undecided = { decisions: [{ step: "other*", answer: "happened" }] } as const;
    const { steps } = await client.runs.planRerun(id, "ship", undecided);
    assert.deepEqual(
      steps.flatMap(({ step, danger }) => (danger ? `${step}: ${danger}` : [])),
      ["charge: maybe_reversed", "refund: reaction"],
    );
    await assert.rejects(client.runs.rerun(id, "ship", undefined, undecided), {
      code: "change_refused",
    });

    const decisions = [
      { step: "charge", answer: "reversed" },
      { step: "refund", answer: "happened" },
    ] as const;
    await client.runs.rerun(id, "ship", undefined, { decisions });

    assert.equal((await client.runs.wait(id)).state, "succeeded");
    assert.deepEqual(effects, ["charge", "refund", "charge", "ship"]);
  });
});
