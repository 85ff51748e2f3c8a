/** Retries in which the records of one run do not show what has reacted to its failure. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable, Fatal, task, type RetryDecision, type WorkflowContext } from "@baton/sdk";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { confirmAtPauses, deciding, heldSteps } from "./a-shop.ts";

type Code = (ctx: WorkflowContext) => Promise<unknown>;

describe("a retry after a refund", () => {
  const baton = new TestedBaton();
  let [effects, isDown, count] = [new Array<string>(), true, 0];
  const act = (ctx: WorkflowContext, name: string, options: object = { idempotent: true }) =>
    ctx.step(name, () => void effects.push(name), options);
  const undoable = (name: string) => ({ compensate: () => void effects.push(`undo ${name}`) });
  const ship: Code = (ctx) =>
    ctx.step("ship", () =>
      isDown ? Promise.reject(new Fatal("down")) : void effects.push("ship"),
    );
  const orRefund = (ctx: WorkflowContext, work: Promise<unknown>) =>
    work.catch(async (error: unknown) => {
      await act(ctx, "refund");
      throw error;
    });
  const callChild: Code = (ctx) => ctx.call("child", { workflow: `child-${count}` }, null);
  const refund = task({
    name: "refund",
    idempotent: false,
    run: () => Promise.reject(new Error(`lost ${effects.push("refund")}`)),
  });
  const post = task({
    name: "post",
    limits: [{ ordered: true }],
    run: (fate: string) =>
      fate === "lost" ? Promise.reject(new Error(fate)) : Promise.resolve(fate),
  });

  async function failed(parent: Code, child: Code = parent): Promise<string> {
    [effects, isDown, count] = [[], true, count + 1];
    const workflows = Object.entries({ parent, child }).map(([name, code]) =>
      durable({ name: `${name}-${count}`, run: (_: unknown, ctx) => code(ctx) }),
    );
    await baton.worker({ workflows, tasks: [refund, post] });
    const { id } = await baton.client.runs.wait(
      (await baton.client.runs.start(`parent-${count}`, null)).id,
    );
    isDown = false;
    return id;
  }

  const book: Code = async (ctx) => {
    if (await ctx.step("book", () => isDown, { compensate: () => 0 })) throw new Error("sold out");
    await ship(ctx);
  };
  const shapes = {
    "by its parent": [
      (ctx) => orRefund(ctx, callChild(ctx)),
      (ctx) => act(ctx, "pay").then(() => ship(ctx)),
    ],
    "by its child": [
      (ctx) => act(ctx, "pay").then(() => callChild(ctx)),
      (ctx) => orRefund(ctx, ship(ctx)),
    ],
    "for an error of the function's own": [
      (ctx) => act(ctx, "pay").then(() => orRefund(ctx, book(ctx))),
    ],
  } satisfies Record<string, [Code, Code?]>;
  for (const [title, codes] of Object.entries<[Code, Code?]>(shapes))
    it(`asks about a payment that was refunded ${title}`, async () => {
      const [{ runs }, id] = [baton.client, await failed(...codes)];
      const decisions: RetryDecision[] = [
        { step: "pay*", answer: "reversed" },
        { step: "refund*", answer: "again" },
      ];

      await runs.retry(id, { decisions });

      assert.deepEqual(
        [(await runs.wait(id)).state, effects.join()],
        ["succeeded", "pay,refund,pay,ship"],
      );
    });

  it("asks the same when the child is skipped, given a result, rerun, or retried by itself", async () => {
    const { runs } = baton.client;
    const ASKS = /pay: Baton cannot tell/;
    const id = await failed(...shapes["by its child"]);
    await assert.rejects(runs.skip(id, "child"), ASKS);
    await assert.rejects(
      runs.retry(id, { decisions: [{ step: "child", answer: "happened" }] }),
      ASKS,
    );
    await assert.rejects(runs.rerun(id, "child"), ASKS);

    const { steps } = await runs.get(await failed(...shapes["by its parent"]));
    const childId = steps.find(({ name }) => name === "child")?.childId ?? "";

    await assert.rejects(runs.retry(childId), ASKS);
  });

  it("finishes its compensations although a child needs a decision", async () => {
    const compensate = () => (isDown ? Promise.reject(new Fatal("down")) : effects.push("undone"));
    const id = await failed(
      (ctx) => act(ctx, "hold", { compensate }).then(() => callChild(ctx)),
      (ctx) => orRefund(ctx, ship(ctx)),
    );

    await baton.client.runs.retry(id);

    await baton.client.runs.wait(id);
    assert.deepEqual(effects, ["hold", "refund", "undone"]);
  });

  it("ignores no decision about the step of a child", async () => {
    const { runs } = baton.client;
    const id = await failed(callChild, (ctx) =>
      act(ctx, "pay", undoable("pay")).then(() => ship(ctx)),
    );
    const { childId } = (await runs.get(id)).steps.find(({ name }) => name === "child") ?? {};
    const happened = (name: string) =>
      runs.retry(id, { decisions: [{ step: `${name}@${childId}`, answer: "happened" }] });

    await assert.rejects(happened("pay"), /was undone/);
    await assert.rejects(happened("pai"), /no decision about "pai@/);
  });

  it("asks about a message behind an undone step", async () => {
    const id = await failed(
      async (ctx) => {
        const payload = await ctx.step("pay", () => isDown, undoable("pay"));
        const to = { workflow: `child-${count}`, key: "books", start: { input: null } };
        await ctx.send("tell", to, { name: "receipt", payload });
        await ship(ctx);
      },
      (ctx) => ctx.waitFor("never"),
    );

    await assert.rejects(baton.client.runs.retry(id), /tell: The step has succeeded/);
  });

  it("frees the ordered key of a call that has happened, and takes a corrected result", async () => {
    const { runs } = baton.client;
    const id = await failed(async (ctx) => {
      const receipt = await ctx.call("pay", post, "lost", { idempotent: false });
      await ctx.call("book", post, "fine");
      return receipt;
    });
    const happened = (runId: string, result: unknown) =>
      runs
        .retry(runId, { decisions: [{ step: "pay", answer: "happened", result }] })
        .then(() => runs.wait(runId, { timeout: "60s" }));
    assert.equal((await happened(id, "r1")).output, "r1");

    const other = await failed(async (ctx) => {
      const receipt: string = await ctx.call("pay", refund, null);
      return ctx.step("print", () => receipt.trim(), { maxAttempts: 1 });
    });
    assert.equal((await happened(other, 2)).state, "failed");
    assert.equal((await happened(other, "r2")).output, "r2");
  });

  it("asks about idempotent steps around an undone one", async () => {
    const id = await failed(async (ctx) => {
      await act(ctx, "lock");
      await ctx.step("pack", () => "box", undoable("pack"));
      await act(ctx, "unlock");
      await ship(ctx);
    });
    await assert.rejects(baton.client.runs.retry(id), /\block: .* unlock: /);

    await baton.client.runs.retry(id, deciding({ lock: "reversed", unlock: "again" }));

    await baton.client.runs.wait(id);
    assert.equal(effects.join(), "lock,unlock,undo pack,lock,unlock,ship");
  });

  it("reruns exactly what follows a step in the code, whatever a retry has kept", async () => {
    const { runs } = baton.client;
    const names = ["hold", "pay", "mail", "pack", "insure", "wire"];
    for (const [index, from] of names.entries()) {
      const id = await failed(async (ctx) => {
        for (const name of names)
          await act(ctx, name, ["mail", "wire"].includes(name) ? {} : undoable(name));
        await ship(ctx);
      });
      await runs.retry(id, deciding({ "*": "keep" }));
      await runs.wait(id);
      effects = [];
      const earlier = Object.fromEntries(
        names.slice(0, index).map((one) => [one, "keep"] as const),
      );

      await runs.rerun(id, from, undefined, deciding({ ...earlier, "*": "again" }));

      await runs.wait(id);
      assert.deepEqual(effects, [...names.slice(index), "ship"]);
    }
  });

  it("pauses a loop over another list until an operator accepts its keys", async () => {
    const { runs } = baton.client;
    const id = await failed(async (ctx) => {
      const claim = () => (isDown ? ["ann"] : ["ann", "bob"]);
      for (const payee of await ctx.step("claim", claim, { compensate: () => 0 }))
        await ctx.step("pay", () => void effects.push(payee), { idempotent: true });
      await ship(ctx);
    });
    await runs.retry(id, deciding({ pay: "happened" }));
    assert.deepEqual([await heldSteps(runs, id), effects], [["pay"], ["ann"]]);

    await confirmAtPauses(runs, id, "pay*");

    assert.deepEqual(
      [(await runs.wait(id)).state, effects.slice(-2)],
      ["succeeded", ["bob", "ship"]],
    );
  });

  it("gives the results of later items to no item that had failed", async () => {
    const id = await failed(async (ctx) => {
      const errors: unknown[] = [];
      for (const isDeclined of [true, false])
        await ctx
          .step("pay", () => isDeclined && Promise.reject(new Fatal("declined")))
          .then(
            () => act(ctx, "mail"),
            (error: unknown) => errors.push(error),
          );
      throw new AggregateError(errors);
    });

    await assert.rejects(
      baton.client.runs.retry(id, { decisions: [{ step: "*", answer: "happened" }] }),
      /only their positions/,
    );
  });

  it("repeats no refund in doubt that is not idempotent", async () => {
    const compensate = { call: refund, input: () => null };
    const [{ runs }, id] = [
      baton.client,
      await failed((ctx) => act(ctx, "pay", { compensate }).then(() => ship(ctx))),
    ];

    await assert.rejects(runs.retry(id), /pay.compensate may have taken effect/);
    await assert.rejects(runs.undo(id, "pay"), /pay.compensate may have taken effect/);
    await runs.skip(id, "pay.compensate");

    assert.deepEqual([(await runs.wait(id)).unresolved, effects], [[], ["pay", "refund"]]);
  });

  it("undoes a step that an operator has decided about before the steps that precede it", async () => {
    const { runs } = baton.client;
    const id = await failed(async (ctx) => {
      await act(ctx, "hold", undoable("hold"));
      await ctx.step("pay", () => Promise.reject(new Error("lost")), undoable("pay"));
      throw new Fatal("sold out");
    });
    const decision = { step: "pay", answer: "happened" } as const;
    await assert.rejects(runs.retry(id, { decisions: [decision] }), /needs its result/);

    await runs.retry(id, { decisions: [{ ...decision, result: 1 }] });

    await confirmAtPauses(runs, id, "pay");
    assert.equal(effects.join(), "hold,undo hold,hold,undo pay,undo hold");
  });
});
