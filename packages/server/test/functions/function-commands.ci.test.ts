/** What operators do to the runs of durable functions, and what deployments do to them. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it } from "node:test";

import { durable, Fatal, task, type StepContext, type WorkflowContext } from "@baton/sdk";

import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

type Code = (ctx: WorkflowContext) => Promise<unknown>;

const RELEASE_AGAIN = {
  decisions: [
    { step: "release", answer: "again" },
    { step: "*", answer: "keep" },
  ],
} as const;

describe("the run of a durable function", () => {
  const baton = new TestedBaton();

  /** Steps that note their effects as `name round`, and fail while their names are broken. */
  const aWorld = (...names: string[]) => {
    const [effects, broken] = [[] as string[], new Set(names)];
    const act = (name: string) => (step: StepContext) => {
      if (broken.has(name)) throw new Fatal(`${name} is broken`);
      return effects.push(`${name} ${step.idempotencyKey.split(":")[2]}`);
    };
    const step = (ctx: WorkflowContext, name: string) => ctx.step(name, act(name));
    const undoable = (ctx: WorkflowContext, name: string) =>
      ctx.step(name, act(name), { compensate: (_result, undo) => act(`undo ${name}`)(undo) });
    return { effects, broken, step, undoable };
  };
  const deploy = async (name: string, code: Code) => {
    const made = durable({ name, run: (_input, ctx) => code(ctx) });
    return { made, worker: await baton.worker({ workflows: [made] }) };
  };
  const start = async (code: Code) => {
    const name = randomUUID();
    const { worker } = await deploy(name, code);
    return { name, worker, id: (await baton.client.runs.start(name)).id };
  };
  const endOf = async (id: string) => {
    const { state, error } = await baton.client.runs.wait(id);
    return error === undefined ? state : `${state} ${error.code}`;
  };

  it("runs clean-up and compensations when it is cancelled, and all again on a retry", async () => {
    const { effects, step, undoable } = aWorld();
    const { id } = await start(async (ctx) => {
      await step(ctx, "look");
      await undoable(ctx, "reserve");
      await undoable(ctx, "charge");
      try {
        await ctx.waitFor("go");
      } finally {
        await ctx.cleanup(() => step(ctx, "release"));
      }
    });
    await baton.suspendedAt(id, "signal:go");

    await baton.client.runs.cancel(id);

    assert.equal(await endOf(id), "cancelled run_cancelled");
    assert.deepEqual(effects.splice(0), [
      "look 0",
      "reserve 0",
      "charge 0",
      "release 0",
      "undo charge 0",
      "undo reserve 0",
    ]);
    await baton.client.runs.retry(id, RELEASE_AGAIN);
    await baton.client.runs.signal(id, { name: "go" });
    assert.equal(await endOf(id), "succeeded");
    assert.deepEqual(effects, ["reserve 1", "charge 1", "release 1"]);
  });

  it("compensates a step and a call that succeed after the cancellation, and starts nothing further", async () => {
    const gate = Promise.withResolvers<string>();
    const [undone, started] = [[] as unknown[], new Set<string>()];
    const pay = (name: string) => (started.add(name), gate.promise);
    const refund = task({ name: "refund", run: (input: string) => undone.push(input) });
    await baton.worker({ tasks: [refund, task({ name: "pay", run: () => pay("call") })] });
    const { id } = await start((ctx) =>
      Promise.all([
        ctx
          .step("step", () => pay("step"), {
            compensate: (result) => undone.push(`step ${result}`),
          })
          .then(() => ctx.step("next", () => undone.push("next"))),
        ctx.call<string>("call", "pay", null, {
          compensate: { call: refund.name, input: (result) => `call ${result}` },
        }),
      ]),
    );
    await until(() => started.size === 2);

    await baton.client.runs.cancel(id);
    gate.resolve("paid");

    assert.equal(await endOf(id), "cancelled run_cancelled");
    assert.deepEqual(
      undone.toSorted((a, b) => String(a).localeCompare(String(b))),
      ["call paid", "step paid"],
    );
  });

  it("ends without a worker if it has not begun, and when it is forced", async () => {
    const { id, name, worker } = await start((ctx) => ctx.sleep("long", "1d"));
    await baton.suspendedAt(id, "long");
    await worker.drain();
    const fresh = await baton.client.runs.start(name);

    await baton.client.runs.cancel(fresh.id);
    await baton.client.runs.cancel(id, { force: true });

    assert.deepEqual(
      [await endOf(fresh.id), await endOf(id)],
      ["cancelled run_cancelled", "cancelled run_cancelled"],
    );
  });

  it("repeats on a retry only the failures that it has not handled, and what reacted to them", async () => {
    const { effects, broken, step } = aWorld("card", "mail", "print");
    const { id } = await start(async (ctx) => {
      await step(ctx, "card").catch(() => step(ctx, "invoice"));
      try {
        await Promise.all([
          step(ctx, "mail"),
          step(ctx, "print"),
          step(ctx, "pack").then(() => step(ctx, "ship")),
        ]);
      } finally {
        await step(ctx, "release");
      }
    });
    assert.equal(await endOf(id), "failed Fatal");
    assert.deepEqual(effects.splice(0).toSorted(), ["invoice 0", "pack 0", "release 0", "ship 0"]);
    broken.clear();

    await baton.client.runs.retry(id, RELEASE_AGAIN);

    assert.equal(await endOf(id), "succeeded");
    assert.deepEqual(effects, ["mail 0", "print 0", "release 1"]);
  });

  it("finishes its compensations before a retry runs any step again", async () => {
    const { effects, broken, step, undoable } = aWorld("ship", "undo charge");
    const { id } = await start(async (ctx) => [
      await undoable(ctx, "reserve"),
      await undoable(ctx, "charge"),
      await step(ctx, "ship"),
    ]);
    assert.equal(await endOf(id), "failed compensation_failed");
    assert.deepEqual(effects.splice(0), ["reserve 0", "charge 0", "undo reserve 0"]);
    await assert.rejects(baton.client.runs.rerun(id, "charge"), { code: "change_refused" });
    broken.clear();

    await baton.client.runs.retry(id);
    assert.deepEqual([await endOf(id), effects.splice(0)], ["failed Fatal", ["undo charge 0"]]);
    await baton.client.runs.retry(id);

    assert.deepEqual(
      [await endOf(id), effects],
      ["succeeded", ["reserve 1", "charge 1", "ship 0"]],
    );
  });

  it("finishes a compensation that a forced cancel has cut off", async () => {
    const effects: string[] = [];
    const { id } = await start(async (ctx) => {
      const compensate = async (_result: unknown, { signal }: StepContext) => {
        if (effects.push("refund") > 2) return;
        await baton.client.runs.cancel(ctx.run.id, { force: true });
        await until(() => signal.aborted);
      };
      await ctx.step("charge", () => effects.push("charge"), { compensate });
      await ctx.waitFor("go");
    });
    await baton.suspendedAt(id, "signal:go");
    await baton.client.runs.cancel(id);
    await endOf(id);

    await baton.client.runs.retry(id);

    await until(
      async () => effects.length === 3 || (await baton.steps(id)).includes("signal:go running"),
    );
    assert.deepEqual(effects, ["charge", "refund", "refund"]);
    assert.equal(await endOf(id), "cancelled run_cancelled");
  });

  it("refuses a retry that would give the result of one branch to another", async () => {
    const { step } = aWorld("card");
    const { id } = await start(async (ctx) => {
      const failing = step(ctx, "card").catch(async (error: unknown) => {
        await step(ctx, "mail");
        throw error;
      });
      await Promise.allSettled([failing, ctx.waitFor("go").then(() => step(ctx, "mail"))]);
      await failing;
    });
    await until(async () => (await baton.steps(id)).includes("mail succeeded"));
    await baton.client.runs.signal(id, { name: "go" });
    await endOf(id);
    const decisions = [
      { step: "mail", answer: "again" },
      { step: "mail~2", answer: "happened" },
    ] as const;

    await assert.rejects(baton.client.runs.retry(id, { decisions }), /only their positions/);
  });

  it("continues a failed child on a retry", async () => {
    const { effects, broken, step } = aWorld("second");
    await deploy("continued child", async (ctx) => [
      await step(ctx, "first"),
      await step(ctx, "second"),
    ]);
    const { id } = await start((ctx) => ctx.call("child", { workflow: "continued child" }));
    assert.equal(await endOf(id), "failed Fatal");
    broken.clear();

    await baton.client.runs.retry(id);

    assert.deepEqual([await endOf(id), effects], ["succeeded", ["first 0", "second 0"]]);
  });

  const OUTCOMES_OF_CHILD: Record<
    string,
    (ctx: WorkflowContext, child: Promise<unknown>) => Promise<unknown>
  > = {
    fails: (_ctx, child) => child,
    "is cancelled with it": (_ctx, child) => child,
    "loses a race": (ctx, child) => ctx.race("first", { child, other: ctx.waitFor("other") }),
  };
  for (const [what, use] of Object.entries(OUTCOMES_OF_CHILD)) {
    it(`fails, and refuses a retry, while a child that ${what} has not undone its charge`, async () => {
      const { effects, broken, undoable } = aWorld("undo charge");
      await deploy(`child that ${what}`, async (ctx) => {
        await undoable(ctx, "charge");
        await ctx.waitFor("fail");
        throw new Fatal("out of stock");
      });
      const { id } = await start(async (ctx) => {
        await undoable(ctx, "reserve");
        return use(ctx, ctx.call("child", { workflow: `child that ${what}` }));
      });
      await baton.suspendedAt(id, "child");
      const childId =
        (await baton.client.runs.get(id)).steps.find(({ name }) => name === "child")?.childId ?? "";
      await baton.suspendedAt(childId, "signal:fail");

      if (what === "fails") await baton.client.runs.signal(childId, { name: "fail" });
      else if (what === "loses a race") await baton.client.runs.signal(id, { name: "other" });
      else await baton.client.runs.cancel(id);

      assert.equal(await endOf(id), "failed child_compensation_failed");
      await assert.rejects(baton.client.runs.retry(id), /has unfinished compensations/);
      broken.clear();
      await baton.client.runs.retry(childId);
      await endOf(childId);
      await baton.client.runs.retry(id);
      // The signals come again, so the run may get further.
      await until(() => effects.length >= 5);
      assert.deepEqual(effects.slice(0, 5), [
        "reserve 0",
        "charge 0",
        "undo reserve 0",
        "undo charge 0",
        "reserve 1",
      ]);
      assert.equal(effects.lastIndexOf("charge 0"), 1);
    });
  }

  it("skips a wait and a failed step, reruns from a step, and restarts", async () => {
    const { effects, step } = aWorld("broken");
    const { id } = await start(async (ctx) => {
      for (const name of ["a", "b"]) await step(ctx, name);
      await ctx.sleep("long", "1d");
      await step(ctx, "broken");
    });
    await baton.suspendedAt(id, "long");
    await assert.rejects(baton.client.runs.skip(id, "unknown"), { code: "step_not_found" });
    await assert.rejects(baton.client.runs.rerun(id, "a"), { code: "change_refused" });

    await baton.client.runs.skip(id, "long");
    assert.equal(await endOf(id), "failed Fatal");
    await baton.client.runs.skip(id, "broken");
    assert.equal(await endOf(id), "succeeded");
    await baton.client.runs.rerun(id, "b", undefined, {
      decisions: [
        { step: "a", answer: "happened" },
        { step: "*", answer: "again" },
      ],
    });
    await baton.suspendedAt(id, "long");
    await baton.client.runs.restart(id, undefined, { decisions: [{ step: "*", answer: "again" }] });
    await until(() => effects.length === 5);

    assert.deepEqual(effects, ["a 0", "b 0", "b 1", "a 0", "b 0"]);
  });

  it("starts no step while it is paused", async () => {
    const { effects, step } = aWorld();
    const gate = Promise.withResolvers<void>();
    let isRunning = false;
    const { id } = await start(async (ctx) => {
      await ctx.step("first", () => ((isRunning = true), gate.promise));
      await step(ctx, "second");
    });
    await until(() => isRunning);

    await baton.client.runs.pause(id);
    gate.resolve();

    await until(async () => (await baton.client.runs.get(id)).steps[0]?.state === "pending");
    assert.deepEqual([await baton.steps(id), effects], [["first succeeded"], []]);
    await baton.client.runs.resume(id);
    assert.deepEqual([await endOf(id), effects], ["succeeded", ["second 0"]]);
  });

  const MISFITS: Record<string, [Code, RegExp]> = {
    "changes the kind of a step": [
      (ctx) => ctx.sleep("charge", 1),
      /Step charge is recorded as "step", but the code makes it "sleep"/,
    ],
    "throws on a recorded result": [
      async (ctx) => (await ctx.step("charge", () => ({ payment: { id: 1 } }))).payment.id,
      /does not reach the recorded step signal:go.*throws: Cannot read properties of undefined/s,
    ],
    "fails without a step that must be compensated": [
      (ctx) => ctx.step("other", () => Promise.reject(new Fatal("no"))),
      /starts other before the recorded step charge/,
    ],
  };
  for (const [what, [code, reason]] of Object.entries(MISFITS)) {
    it(`pauses for code that ${what}, and goes on with the old code`, async () => {
      const { effects, undoable } = aWorld();
      const good: Code = async (ctx) => [await undoable(ctx, "charge"), await ctx.waitFor("go")];
      const { id, name, worker } = await start(good);
      await baton.suspendedAt(id, "signal:go");
      await worker.drain();
      const bad = await deploy(name, code);

      await baton.client.runs.signal(id, { name: "go" });

      await until(async () => (await baton.client.runs.get(id)).pause !== undefined);
      assert.match((await baton.client.runs.get(id)).pause?.reason ?? "", reason);
      const [check] = await Array.fromAsync(baton.client.workflows.check(bad.made));
      assert.match(check?.mismatch ?? "", reason);
      await bad.worker.drain();
      await deploy(name, good);
      assert.deepEqual([await endOf(id), effects], ["succeeded", ["charge 0"]]);
    });
  }

  it("compensates at the limit of its history, and refuses a retry", async () => {
    const { id } = await start(async (ctx) => {
      await ctx.step("first", () => 1, { compensate: () => 0 });
      await ctx.waitFor("go");
      await ctx.step("next", () => 2);
    });
    await baton.suspendedAt(id, "signal:go");
    await baton.pool.query(
      "update baton.function_record set total_bytes = total_bytes + 64 * 1024 * 1024 where run_id = $1",
      [id],
    );

    await baton.client.runs.signal(id, { name: "go" });

    assert.equal(await endOf(id), "failed history_too_large");
    assert.ok((await baton.steps(id)).includes("first.compensate succeeded"));
    await assert.rejects(baton.client.runs.retry(id), /history of the run is full/);
  });
});
