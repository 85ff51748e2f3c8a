/** A loop has failed at its first item, and a repair gives the loop another list. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable } from "@baton/sdk";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { until } from "../../packages/server/test/until.ts";

describe("a rerun of the step that lists the items of a loop", () => {
  const baton = new TestedBaton();
  let count = 0;

  /** The payment of Ann has worked, and its response was lost. The provider acts once for each key. */
  async function aFailedPayroll() {
    const paid = new Map<string, string>();
    const payroll = durable({
      name: `payroll-${(count += 1)}`,
      run: async (_: null, ctx) => {
        const unpaid = () => ["ann", "bob"].filter((one) => !paid.values().toArray().includes(one));
        for (const payee of await ctx.step("list", () =>
          isStale ? ["ann", "bob", "cy"] : unpaid(),
        ))
          await ctx.step(
            "pay",
            ({ idempotencyKey }) => {
              if (paid.has(idempotencyKey)) return;
              paid.set(idempotencyKey, payee);
              if (payee === "ann") throw new Error("lost");
            },
            { maxAttempts: 1 },
          );
      },
    });
    let isStale = false;
    await baton.worker({ workflows: [payroll] });
    const { runs } = baton.client;
    const { id } = await runs.start(payroll.name, null);
    await runs.wait(id);
    const settled = async () => {
      await until(async () => {
        const { state, pause } = await runs.get(id);
        return state !== "running" || pause !== undefined;
      });
      return runs.get(id);
    };
    return { id, runs, settled, payees: () => [...paid.values()], keepAnn: () => (isStale = true) };
  }

  it("pauses the function before another item gets the first item's key", async () => {
    const { id, runs, settled, payees } = await aFailedPayroll();

    await runs.rerun(id, "list");

    assert.match((await settled()).pause?.reason ?? "succeeded", /list has returned another list/);
    assert.deepEqual(payees(), ["ann"]);
  });

  it("goes on when an operator confirms that the first item is the same", async () => {
    const { id, runs, settled, payees, keepAnn } = await aFailedPayroll();
    keepAnn();
    await runs.rerun(id, "list");
    await settled();

    await runs.retry(id, { decisions: [{ step: "pay*", answer: "happened" }] });

    assert.equal((await runs.wait(id)).state, "succeeded");
    assert.deepEqual(payees(), ["ann", "bob", "cy"]);
  });

  it("has a warning in its dry run", async () => {
    const { id, runs } = await aFailedPayroll();

    const { warnings } = await runs.planRerun(id, "list");

    assert.match(warnings.join(), /list may give another result, but pay keeps its key/);
  });
});
