/** A run never waits behind its own dead job, and no other job passes that while the failure is not handled. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it } from "node:test";

import { durable, Fatal, task, type WorkflowContext } from "@baton/sdk";

import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";

describe("an ordered key whose job of a run has died", () => {
  const baton = new TestedBaton();

  /** The entry "fee" fails until the account is funded. A stranger's job is right behind it. */
  function anAccount() {
    const name = randomUUID();
    const account = { booked: new Array<string>(), isFunded: false, strangerId: "" };
    const book = task({
      name,
      limits: [{ ordered: true }],
      async run(entry: string) {
        if (entry !== "fee" || account.isFunded) return void account.booked.push(entry);
        account.strangerId ||= (await baton.client.enqueue(name, "stranger")).id;
        throw new Fatal("no funds");
      },
    });
    const call = (ctx: WorkflowContext, entry: string) => ctx.call(entry, book, entry);
    const holdOfStranger = async () => (await baton.client.getJob(account.strangerId)).holds?.[0];
    const all = async () => {
      await until(() => account.booked.includes("stranger"));
      return account.booked.join();
    };
    return Object.assign(account, { book, call, holdOfStranger, all });
  }

  type Code = (ctx: WorkflowContext, callChild: () => Promise<unknown>) => Promise<unknown>;

  async function ended({ book }: ReturnType<typeof anAccount>, parent: Code, child = parent) {
    const workflows = Object.entries({ parent, child }).map(([name, code]) =>
      durable({
        name: `${name}-${book.name}`,
        run: (_: unknown, ctx) =>
          code(ctx, () => ctx.call("child", { workflow: `child-${book.name}` }, null)),
      }),
    );
    await baton.worker({ tasks: [book], workflows });
    const { runs } = baton.client;
    return runs.wait((await runs.start(`parent-${book.name}`, null)).id);
  }

  for (const where of ["itself", "its child"]) {
    it(`lets the run undo, and retry as advised, after a failure of ${where}`, async () => {
      const account = anAccount();
      const { book, call } = account;
      const { id } = await ended(
        account,
        async (ctx, callChild) => {
          await ctx.call("debit", book, "debit", {
            compensate: { call: book, input: () => "refund" },
          });
          await (where === "itself" ? call(ctx, "fee") : callChild());
        },
        (ctx) => call(ctx, "fee"),
      );
      assert.equal((await account.holdOfStranger())?.command, `baton runs retry ${id}`);
      account.isFunded = true;

      await baton.client.runs.retry(id);

      assert.equal(await account.all(), "debit,refund,debit,fee,stranger");
    });
  }

  it("is free after the run has caught the failure", async () => {
    const account = anAccount();
    await ended(
      account,
      (ctx, callChild) => account.call(ctx, "fee").catch(callChild),
      (ctx) => account.call(ctx, "notice"),
    );
    assert.equal(await account.all(), "notice,stranger");
  });

  it("is free while the run that has caught the failure waits for a signal", async () => {
    const account = anAccount();
    let runId = "";
    const end = ended(account, async (ctx) => {
      runId = ctx.run.id;
      await account.call(ctx, "fee").catch(() => account.call(ctx, "notice"));
      await ctx.waitFor("go");
    });

    assert.equal(await account.all(), "notice,stranger");
    await baton.client.runs.signal(runId, { name: "go" });
    await end;
  });

  for (const where of ["a step", "a branch", "a finally"]) {
    it(`stays blocked while the failure is still in ${where}`, async (t) => {
      // The test runner would take the rejection of a branch that is awaited later for its own.
      for (const listener of process.listeners("unhandledRejection")) {
        process.off("unhandledRejection", listener);
        t.after(() => process.on("unhandledRejection", listener));
      }
      const account = anAccount();
      await ended(account, async (ctx) => {
        const fee = account.call(ctx, "fee");
        const later = where === "a branch" ? fee.then(() => null) : fee;
        try {
          if (where === "a finally") await fee;
        } finally {
          await account.call(ctx, "next");
        }
        await ctx.sleep("rest", "300ms");
        await later;
      });
      assert.deepEqual(
        [account.booked, (await account.holdOfStranger())?.kind],
        [["next"], "key_blocked"],
      );
    });
  }

  it("runs a later call that the run still awaits", async () => {
    const account = anAccount();
    await ended(
      account,
      async (ctx) =>
        void (await Promise.allSettled([account.call(ctx, "fee"), account.call(ctx, "next")])),
    );
    assert.equal(await account.all(), "next,stranger");
  });

  it("does not run a later call that fails with it", async () => {
    const account = anAccount();
    await ended(account, (ctx) =>
      Promise.all([account.call(ctx, "fee"), account.call(ctx, "next")]),
    );
    assert.deepEqual([account.booked, (await account.holdOfStranger())?.kind], [[], "key_blocked"]);
  });
});
