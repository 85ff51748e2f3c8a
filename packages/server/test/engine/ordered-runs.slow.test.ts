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

  async function ended(
    { book }: ReturnType<typeof anAccount>,
    parent: Code,
    child = parent,
    define = durable,
  ) {
    const workflows = Object.entries({ parent, child }).map(([name, code]) =>
      define({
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
      assert.equal(
        (await account.holdOfStranger())?.command,
        `baton runs retry ${id} --repair-count 0`,
      );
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

  for (const where of ["task", "child"]) {
    it(`is free during further work after a caught failure of a ${where} with release`, async () => {
      const account = anAccount();
      const { book } = account;
      const options = { keyOnFailure: "release" } as const;
      const child = { workflow: `child-${book.name}` };
      let runId = "";
      const end = ended(
        account,
        async (ctx) => {
          runId = ctx.run.id;
          await ctx
            .call("fee", where === "task" ? book.name : child, "fee", options)
            .catch(() => null);
          await ctx.call("later", book, "later", { queue: "without-workers" });
        },
        (ctx) => account.call(ctx, "fee"),
      );

      assert.equal(await account.all(), "stranger");
      await baton.client.runs.cancel(runId);
      await end;
    });
  }

  it("stays blocked if a failure with release is not caught", async () => {
    const account = anAccount();

    await ended(account, (ctx) =>
      ctx.call("fee", account.book, "fee", { keyOnFailure: "release" }),
    );

    assert.equal((await account.holdOfStranger())?.kind, "key_blocked");
  });

  for (const [why, define, options] of [
    ["keep", durable, { keyOnFailure: "keep" }],
    ["no option", durable, {}],
  ] as const) {
    it(`waits for a run that sleeps and tries again, with ${why}`, async () => {
      const account = anAccount();
      let runId = "";
      const code: Code = async (ctx) => {
        runId = ctx.run.id;
        await ctx.call("fee", account.book, "fee", options).catch(async () => {
          await ctx.waitFor("funded");
          await account.call(ctx, "fee");
        });
      };
      const end = ended(account, code, code, define);
      await until(() => runId !== "");
      await baton.suspendedAt(runId, "signal:funded");
      account.isFunded = true;

      await baton.client.runs.signal(runId, { name: "funded" });

      await end;
      assert.equal(await account.all(), "fee,stranger");
    });
  }

  async function graphOf({ book }: ReturnType<typeof anAccount>, steps: object) {
    await baton.worker({ tasks: [book] });
    const definition = JSON.parse(JSON.stringify({ name: `graph-${book.name}`, steps }));
    await baton.client.workflows.put(definition);
    return (await baton.client.runs.start(`graph-${book.name}`, null)).id;
  }

  it("is free after a step of a graph with release has failed its run", async () => {
    const account = anAccount();

    await graphOf(account, {
      fee: { task: account.book.name, input: "fee", keyOnFailure: "release" },
    });

    assert.equal(await account.all(), "stranger");
  });

  it("waits for the end of a graph whose optional step has keep", async () => {
    const account = anAccount();
    const { name } = account.book;

    await graphOf(account, {
      fee: { task: name, input: "fee", optional: true, keyOnFailure: "keep" },
      notice: { needs: "fee", task: name, input: "notice" },
    });

    assert.equal(await account.all(), "notice,stranger");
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

describe("runs that react to their dead jobs on each other's ordered keys", () => {
  const baton = new TestedBaton();

  /** Transfers between A and B are declined together. Each then books a note on the other account, one through a child run. */
  async function declinedTransfers(keptFrom: string, name: string = randomUUID()) {
    const notes = new Array<string>();
    let debitCount = 0;
    const book = task({
      name,
      limits: [{ key: "${input.account}", ordered: true }],
      async run({ account, isDebit }: { account: string; isDebit: boolean }) {
        if (!isDebit) return void notes.push(account);
        debitCount += 1;
        await until(() => debitCount === 2);
        throw new Fatal("no funds");
      },
    });
    const note = durable({
      name: `note-${name}`,
      run: (account: string, ctx) => ctx.call("note", book, { account, isDebit: false }),
    });
    const transfer = durable({
      name: `transfer-${name}`,
      async run(from: string, ctx) {
        const keyOnFailure = from === keptFrom ? "keep" : undefined;
        try {
          await ctx.call("debit", book, { account: from, isDebit: true }, { keyOnFailure });
        } catch {
          if (from === "A") await ctx.call("note", note, "B");
          else await ctx.call("note", book, { account: "A", isDebit: false });
        }
      },
    });
    await baton.worker({ tasks: [book], workflows: [note, transfer] });
    const runs = await baton.client.runs.startMany(transfer, ["A", "B"]);
    return { notes, ends: await Promise.all(runs.map(({ id }) => baton.client.runs.wait(id))) };
  }

  it("both end with a warning, and pass only the key that is not kept", async () => {
    const [plain, keptA, keptB] = await Promise.all(
      ["", "A", "B"].map((one) => declinedTransfers(one)),
    );

    assert.deepEqual(plain?.notes.toSorted(), ["A", "B"]);
    assert.deepEqual(keptA?.notes, ["B", "A"]);
    assert.deepEqual(keptB?.notes, ["A", "B"]);
    for (const { state, warnings } of plain?.ends ?? []) {
      assert.equal(state, "succeeded");
      assert.match(String(warnings), /To end the deadlock, run \S+ has passed the dead job/);
    }
  });

  it("end although the write that would end an earlier deadlock fails", async () => {
    const setAside = async () => (await baton.client.diagnose()).setAside;
    await baton.pool.query(`
      create function public.refuse() returns trigger language plpgsql as $$
      begin
        if new.passed_by in (select id from baton.run where workflow = 'transfer-bad') then raise 'trapped'; end if;
        return new;
      end $$;
      create trigger trap before update on baton.job_turn for each row when (new.is_lent) execute function public.refuse()`);
    const bad = declinedTransfers("", "bad");
    await until(async () => (await setAside()).length > 0);

    const good = await declinedTransfers("");

    assert.deepEqual(good.notes.toSorted(), ["A", "B"]);
    assert.deepEqual(
      (await setAside()).map(({ loop, reason }) => [loop, reason]),
      [["end_key_deadlocks", "trapped"]],
    );
    await baton.pool.query("drop trigger trap on baton.job_turn");
    assert.deepEqual((await bad).notes.toSorted(), ["A", "B"]);
    await until(async () => (await setAside()).length === 0);
  });
});

describe("a run that has caught a failure, and waits for a run behind its ordered key", () => {
  const baton = new TestedBaton();

  for (const how of ["reply", "signal"]) {
    it(`is listed as a risk whose command ends the wait for the ${how}`, async () => {
      const { client } = baton;
      const book = task({
        name: `book-${how}`,
        limits: [{ ordered: true }],
        run: (entry: string) => (entry === "debit" ? Promise.reject(new Fatal("no funds")) : null),
      });
      const helper = durable({
        name: `helper-${how}`,
        async run(_: null, ctx) {
          const { payload: askerId, reply } = await ctx.receive<string>("help");
          await ctx.call("note", book, "note");
          await (how === "reply" ? reply("done") : ctx.send("tell", askerId, { name: "done" }));
        },
      });
      const asker = durable({
        name: `asker-${how}`,
        async run(helperId: string, ctx) {
          await ctx.call("debit", book, "debit").catch(() => null);
          const message = { name: "help", payload: ctx.run.id };
          if (how === "reply") return void (await ctx.ask("ask", helperId, message));
          await ctx.send("ask", helperId, message);
          await ctx.waitFor("done");
        },
      });
      await baton.worker({ tasks: [book], workflows: [helper, asker] });
      const { id: helperId } = await client.runs.start(helper, null);
      const { id } = await client.runs.start(asker, helperId);
      await baton.suspendedAt(helperId, "note");

      const risk = (await client.risks()).find(({ kind }) => kind === "key_blocked");

      const [subject] = risk?.subjects ?? [];
      assert.equal(subject?.runId, id);
      assert.equal(
        subject.repairs[0]?.command,
        `baton dlq skip ${subject.jobId} --namespace default`,
      );
      await client.limits.skip(subject.jobId ?? "");
      assert.equal((await client.runs.wait(id)).state, "succeeded");
    });
  }
});
