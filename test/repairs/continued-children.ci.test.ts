/** A repair starts a step again whose child has continued as new, and so has lost the input that its parent gave it. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable, Fatal, task } from "@baton/sdk";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { deciding } from "./a-shop.ts";

describe("a child that has continued as new", () => {
  const baton = new TestedBaton();

  /** The child has failed to pay the price of 5, and the step that has found that price runs again. */
  async function aRepricedOrder(name: string, newPrice: number) {
    const [prices, paid] = [[5, newPrice], new Array<number>()];
    let isDown = true;
    const price = task({ name: `${name}-price`, run: () => prices.shift() });
    const pay = durable({
      name: `${name}-pay`,
      run: async ({ cents, isChecked }: { cents: number; isChecked?: boolean }, ctx) => {
        if (!isChecked) return ctx.continueAsNew({ cents, isChecked: true });
        return ctx.step("pay", () => {
          if (isDown) throw new Fatal("Down.");
          paid.push(cents);
        });
      },
    });
    await baton.worker({ tasks: [price], workflows: [pay] });
    const { runs, workflows } = baton.client;
    await workflows.put({
      name,
      steps: {
        price: { task: price.name, input: null },
        pay: { workflow: pay.name, input: { cents: "${price.output}" } },
      },
    });
    const { id } = await runs.start(name, null);
    await runs.wait(id);
    isDown = false;
    const answers = deciding({ price: "reversed", "(earlier generations)@*": "keep" });
    await runs.retry(id, answers);
    return { id, runs, paid, run: await runs.wait(id) };
  }

  it("goes on if its parent gives it the same input", async () => {
    const { run, paid } = await aRepricedOrder("same", 5);

    assert.deepEqual([run.state, paid], ["succeeded", [5]]);
  });

  it("never goes on with the old input in place of a new one", async () => {
    const { id, runs, run, paid } = await aRepricedOrder("other", 7);
    assert.match(run.error?.message ?? "", /continued as new.*Rerun the step/);

    await runs.retry(id, deciding({ "*": "keep" })).catch(() => undefined);
    assert.deepEqual([(await runs.wait(id)).state, paid], ["failed", []]);

    await runs.rerun(id, "pay", undefined, deciding({ price: "keep", "*": "again" }));
    assert.deepEqual([(await runs.wait(id)).state, paid], ["succeeded", [7]]);
  });
});
