/** A loop has failed at its first item, and a repair gives the loop another list. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable, Fatal, task } from "@baton/sdk";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { confirmAtPauses, deciding, heldSteps } from "./a-shop.ts";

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
    return { id, runs, payees: () => [...paid.values()], keepAnn: () => (isStale = true) };
  }

  it("asks about the first item, and pauses before another item gets its result", async () => {
    const { id, runs, payees } = await aFailedPayroll();
    await assert.rejects(runs.rerun(id, "list"), /pay: The step has ended without a result/);

    await runs.rerun(id, "list", undefined, deciding({ pay: "happened" }));

    assert.deepEqual([await heldSteps(runs, id), payees()], [["pay"], ["ann"]]);
    await runs.retry(id, deciding({ pay: "again" }));
    assert.deepEqual([(await runs.wait(id)).state, payees()], ["succeeded", ["ann", "bob"]]);
  });

  it("goes on when an operator confirms that the first item is the same", async () => {
    const { id, runs, payees, keepAnn } = await aFailedPayroll();
    keepAnn();
    await runs.rerun(id, "list", undefined, deciding({ pay: "happened" }));

    await confirmAtPauses(runs, id, "pay*");

    assert.deepEqual([(await runs.wait(id)).state, payees()], ["succeeded", ["ann", "bob", "cy"]]);
  });
});

describe("a rerun of the step that lists the items of an each", () => {
  const baton = new TestedBaton();
  let count = 0;

  /** Of the payees a, b and c, b has failed and c has not started. The list then becomes `next`. */
  async function aRerunPayroll(next: string, padding = "") {
    const name = `each-${(count += 1)}`;
    const [lists, paid] = [["abc", next], new Array<string>()];
    const list = task({
      name: `${name}-list`,
      run: () => Array.from(lists.shift() ?? "", (payee) => ({ payee, padding })),
    });
    const pay = task({
      name: `${name}-pay`,
      run: (payee: string) => {
        if (payee === "b" && lists.length > 0) throw new Fatal("Down.");
        paid.push(payee);
      },
    });
    await baton.worker({ tasks: [list, pay] });
    const { runs, workflows } = baton.client;
    await workflows.put({
      name,
      steps: {
        list: { task: list.name, input: null },
        pay: { each: "${list.output}", parallelMax: 1, task: pay.name, input: "${item.payee}" },
      },
    });
    const { id } = await runs.start(name, null);
    await runs.wait(id);
    await runs.rerun(id, "list", undefined, deciding({ "pay*": "keep" }));
    return { id, runs, paid };
  }

  for (const next of ["abc", "a", "ac", "aBc", "abcd"])
    for (const [size, padding] of Object.entries({ small: "", large: "x".repeat(20_000) }))
      it(`pays exactly the ${size} list ${next}`, async () => {
        const { id, runs, paid } = await aRerunPayroll(next, padding);

        assert.deepEqual([(await runs.wait(id)).state, paid.join("")], ["succeeded", next]);
      });

  it("pauses if a paid item has left its position", async () => {
    const { id, runs, paid } = await aRerunPayroll("ca");

    assert.deepEqual([await heldSteps(runs, id), paid], [["pay"], ["a"]]);
    assert.match((await runs.get(id)).pause?.reason ?? "", /change of its list.*--reversed pay/);
    await assert.rejects(runs.retry(id, deciding({ pay: "happened" })), /only these answers/);
    await runs.retry(id, deciding({ pay: "reversed" }));
    assert.deepEqual([(await runs.wait(id)).state, paid], ["succeeded", ["a", "c", "a"]]);
  });
});
