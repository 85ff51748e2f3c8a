/** Durable functions through the SDK, on a real server with real workers. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { describe, it } from "node:test";

import { Cancelled, durable, Fatal, StepFailed, task, type WorkflowContext } from "@baton/sdk";
import { z } from "zod";

import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

describe("a durable function", () => {
  // On a busy machine, serialising a result of 100 MiB takes longer than the default lease.
  const baton = new TestedBaton({ BATON_CLUSTER_WORKER_LEASE_MS: "60000" });
  const echo = task({ name: "echo", run: (input: unknown) => input });
  const start = async <Output>(
    run: (ctx: WorkflowContext<unknown>, input: unknown) => Promise<Output>,
    input: unknown = null,
    settings = {},
  ) => {
    const made = durable({
      name: randomUUID(),
      ...settings,
      run: (given, ctx) => run(ctx, given),
    });
    await baton.worker({ tasks: [echo], workflows: [made], slots: 1 });
    return baton.client.runs.start(made, input);
  };
  const failureOf = async (run: Parameters<typeof start>[0]) =>
    (await baton.client.runs.wait((await start(run)).id)).error;

  it("branches on real values, validates its input, and shows its steps", async () => {
    const order = durable({
      name: "order",
      input: z.object({
        express: z.boolean(),
        items: z.string().transform((text) => text.split(",")),
      }),
      async run({ express, items }, ctx) {
        for (const item of items) await ctx.step("reserve", () => item);
        if (!express) await ctx.sleep("hold", "3d");
        return { shipped: await ctx.call("ship", echo, items) };
      },
    });
    await baton.worker({ tasks: [echo], workflows: [order] });

    const run = await baton.client.runs.start(order, { express: true, items: "a,b" });

    assert.deepEqual(await run.result(), { shipped: ["a", "b"] });
    const { steps } = await baton.client.runs.get(run.id);
    assert.deepEqual(
      steps.map(({ name, kind, state, needs }) => [name, kind, state, ...needs]),
      [
        ["(function)", "job", "succeeded"],
        ["reserve", "step", "succeeded"],
        ["reserve~2", "step", "succeeded", "reserve"],
        ["ship", "job", "succeeded", "reserve~2"],
      ],
    );
    await assert.rejects(baton.client.runs.start("order", { express: 1 }), {
      code: "invalid_input",
    });
  });

  it("calls graphs, and is called by them", async () => {
    await baton.client.workflows.put({
      name: "inner graph",
      steps: { one: { task: "echo", input: "${input}" } },
    });
    const middle = durable({
      name: "middle",
      run: async (n: number, ctx) =>
        1 + (await ctx.call<number>("inner", { workflow: "inner graph" }, n)),
    });
    await baton.worker({ tasks: [echo], workflows: [middle] });

    const run = await baton.client.runs.start({
      definition: { name: "outer", steps: { one: { workflow: "middle", input: 4 } } },
    });

    assert.equal(await run.result(), 5);
  });

  it("holds no job while it sleeps, so one slot serves its calls too", async () => {
    const run = await start(async (ctx) => {
      await ctx.call("first", echo, 1);
      await ctx.sleep("long", "30d");
    });

    await baton.suspendedAt(run.id, "long");

    assert.deepEqual(
      (await baton.pool.query("select from baton.job where run_id = $1", [run.id])).rows,
      [],
    );
  });

  it("runs its code once across calls, and logs once", async () => {
    let startCount = 0;
    const run = await start(async (ctx) => {
      startCount += 1;
      ctx.log.info("begun");
      for (let n = 0; n < 3; n += 1) await ctx.call("echo", echo, n);
      await ctx.waitFor("go");
      ctx.log.info("ended");
    });
    await baton.suspendedAt(run.id, "signal:go");
    assert.equal(startCount, 1);

    await baton.client.runs.signal(run.id, { name: "go" });

    await run.result();
    const lines = await Array.fromAsync(baton.client.runs.logs(run.id));
    assert.deepEqual([startCount, ...lines.map(({ message }) => message)], [2, "begun", "ended"]);
  });

  it("waits for more calls at once than the server keeps", async () => {
    const many = durable({
      name: "many",
      run: (count: number, ctx) =>
        Promise.all(Array.from({ length: count }, (_, n) => ctx.call(`echo ${n}`, "echo many", n))),
    });
    await baton.worker({
      tasks: [task({ name: "echo many", run: (n) => n })],
      workflows: [many],
      slots: 500,
    });

    const run = await baton.client.runs.start(many, 1_200);

    assert.deepEqual(await run.result(), [...Array.from({ length: 1_200 }).keys()]);
  });

  it("retries a step with one idempotency key, and times its attempts out", async () => {
    const keys = new Set<string>();
    const run = await start((ctx) =>
      ctx.step(
        "slow",
        async ({ attempt, idempotencyKey, signal }) => {
          keys.add(idempotencyKey);
          if (attempt < 3) await once(signal, "abort");
          return attempt;
        },
        { timeout: "5ms", retry: { baseMs: 1 } },
      ),
    );

    assert.deepEqual([await run.result(), keys.size], [3, 1]);
  });

  it("gets a StepFailed with the code of the step's error", async () => {
    const run = await start(async (ctx) => {
      const codeOf = (error: unknown) =>
        error instanceof StepFailed && `${error.step} ${error.code}`;
      return Promise.all([
        ctx.step("card", () => Promise.reject(new Fatal("no", { code: "declined" }))).catch(codeOf),
        ctx.step("map", () => new Map()).catch(codeOf),
        ctx.step("huge", () => "x".repeat(100 * 2 ** 20)).catch(codeOf),
        ctx.call("gone", { workflow: "missing" }).catch(codeOf),
        ctx.call("bad", echo, 1, { priority: 1_000 }).catch(codeOf),
        ctx.waitFor("never", { timeoutMs: 1 }).catch(codeOf),
      ]);
    });

    assert.deepEqual(await run.result(), [
      "card declined",
      "map invalid_result",
      "huge payload_too_large",
      "gone workflow_not_found",
      "bad invalid_argument",
      "signal:never signal_timed_out",
    ]);
  });

  it("fails for a misuse of ctx, even if it catches the error", async () => {
    const twice = await failureOf((ctx) =>
      Promise.allSettled([1, 2].map(async (n) => ctx.step("same", () => n))),
    );
    const nested = await failureOf((ctx) =>
      ctx.step("outer", () => ctx.step("inner", () => 1), { maxAttempts: 1 }).catch(() => 0),
    );
    const forgotten = await failureOf(
      async (ctx) => void ctx.step("lost", () => Promise.reject(new Fatal("unseen"))),
    );

    assert.match(twice?.message ?? "", /two steps named same run at the same time/);
    assert.match(nested?.message ?? "", /the code of step outer creates the step inner/);
    assert.equal(forgotten?.message, "Step lost failed: unseen");
  });

  it("refuses the promise of a step that was not awaited as a value", async () => {
    const error = await failureOf(async (ctx) => ({ total: ctx.step("sum", () => 5) }));

    assert.match(error?.message ?? "", /total must be JSON, got a Promise/);
  });

  it("lets the earlier of two overdue timers win", async () => {
    const run = await start((ctx) =>
      ctx.race("first", { late: ctx.sleep("late", "9d"), early: ctx.sleep("early", "6d") }),
    );
    await baton.suspendedAt(run.id, "early");

    await baton.server.skipTime(10 * 86_400_000);

    assert.equal((await run.result()).winner, "early");
  });

  it("can call a function that its worker has only just brought along", async () => {
    const others = Array.from({ length: 12 }, (_, n) =>
      durable({ name: `new ${n}`, run: async () => n }),
    );
    const parent = durable({
      name: "early parent",
      run: (_input, ctx) => ctx.call("child", { workflow: "new 11" }),
    });
    const run = await baton.client.runs.start(parent, null);

    await baton.worker({ workflows: [parent, ...others] });

    assert.equal(await run.result(), 11);
  });

  it("gives the signal of a race's loser to the next wait", async () => {
    const run = await start(async (ctx) => {
      await ctx.waitFor("go");
      const first = await ctx.race("first", { a: ctx.waitFor("a"), b: ctx.waitFor("b") });
      return [first, await ctx.waitFor("b"), await ctx.waitFor("b")];
    });

    for (const [name, payload] of [
      ["a", 0],
      ["b", 1],
      ["b", 2],
      ["go", 0],
    ] as const)
      await baton.client.runs.signal(run.id, { name, payload });

    assert.deepEqual(await run.result(), [{ winner: "a", value: 0 }, 1, 2]);
  });

  it("aborts a step that loses against a timer", async () => {
    const run = await start((ctx) =>
      ctx.race("limit", {
        work: ctx.step("work", ({ signal }) =>
          once(signal, "abort").then(() => signal.throwIfAborted()),
        ),
        late: ctx.sleep("late", 5),
      }),
    );

    assert.deepEqual(await run.result(), { winner: "late" });
    assert.deepEqual((await baton.steps(run.id)).toSorted(), [
      "late succeeded",
      "limit succeeded",
      "work cancelled",
    ]);
  });

  it("keeps time, random numbers and ids across a replay", async () => {
    const seen: unknown[] = [];
    const run = await start(async (ctx) => {
      seen.push(await Promise.all([ctx.now(), ctx.random(), ctx.random(), ctx.uuid()]));
      await ctx.waitFor("go");
    });
    await baton.suspendedAt(run.id, "signal:go");

    await baton.client.runs.signal(run.id, { name: "go" });

    await run.result();
    assert.deepEqual(seen, [seen[0], seen[0]]);
  });

  it("continues as new with an empty history, and keeps its signals", async () => {
    const run = await start(async (ctx, total) => {
      const next = await ctx.waitFor<number>("add");
      return next === 0
        ? { total, generation: ctx.run.generation }
        : ctx.continueAsNew(Number(total) + next);
    }, 0);

    for (const payload of [1, 2, 3, 0])
      await baton.client.runs.signal(run.id, { name: "add", payload });

    assert.deepEqual(await run.result(), { total: 6, generation: 4 });
    assert.deepEqual(await baton.steps(run.id), ["signal:add succeeded"]);
  });

  it("lists its approval in the inbox, and takes one decision by its link", async () => {
    const run = await start((ctx) =>
      ctx.approval("refund", { title: "Refund 5 €?", details: { order: 7 } }),
    );
    await baton.suspendedAt(run.id, "refund");
    const [asked] = await Array.fromAsync(baton.client.runs.approvals());
    const link = await baton.client.runs.approvalLink(run.id, "refund");
    const url = `http://127.0.0.1:${baton.server.httpPort}${new URL(link).pathname}`;

    const answer = await fetch(url, {
      method: "POST",
      body: new URLSearchParams({ decision: "approve", comment: "fine" }),
    });

    assert.deepEqual(
      [asked?.runId, asked?.step, asked?.title, asked?.details],
      [run.id, "refund", "Refund 5 €?", '{"order":7}'],
    );
    assert.equal(answer.status, 200);
    assert.equal((await run.result()).comment, "fine");
    assert.deepEqual(
      (await baton.client.runs.history(run.id)).items.map(({ kind, title }) => [kind, title]),
      [["approved", "Refund 5 €?"]],
    );
  });

  it("lets no other caller decide or skip an approval with approvers", async () => {
    const run = await start((ctx) => ctx.approval("pay", { approvers: { names: ["ada"] } }));
    await baton.suspendedAt(run.id, "pay");

    await assert.rejects(baton.client.runs.approve(run.id, "pay"), { code: "permission_denied" });
    await assert.rejects(baton.client.runs.skip(run.id, "pay"), { code: "permission_denied" });
    await assert.rejects(baton.client.runs.restart(run.id, "other"), { code: "permission_denied" });
  });

  it("passes references to secrets as text, unless a call says otherwise", async () => {
    const text = "${secret.key} $${secret.key}";
    const run = await start(
      async (ctx, input) => [
        input,
        await ctx.call("plain", echo, input),
        await ctx
          .call("filled", echo, input, { fillSecrets: true, maxAttempts: 1 })
          .catch(() => "looked up"),
      ],
      text,
    );

    assert.deepEqual(await run.result(), [text, text, "looked up"]);
  });

  it("times out, and cleans up", async () => {
    const run = await start(
      (ctx) =>
        ctx.sleep("long", "1d").catch(async (error: unknown) => {
          await ctx.cleanup(() => ctx.step("clean", () => error instanceof Cancelled));
          throw error;
        }),
      null,
      { timeoutMs: 500 },
    );

    const { state, error } = await baton.client.runs.wait(run.id);

    assert.deepEqual(
      [state, error?.code, await baton.steps(run.id)],
      ["failed", "run_timed_out", ["long cancelled", "clean succeeded"]],
    );
  });

  it("leaves a draining worker after the running step, and goes on elsewhere", async () => {
    const ran: string[] = [];
    const gate = Promise.withResolvers<void>();
    const version = (label: string) =>
      durable({
        name: "moving",
        async run(_input, ctx) {
          await ctx.step("one", () => gate.promise.then(() => ran.push(`one ${label}`)), {});
          await ctx.step("two", () => ran.push(`two ${label}`));
        },
      });
    const old = await baton.worker({ workflows: [version("old")] });
    const run = await baton.client.runs.start("moving");
    await until(async () => (await baton.steps(run.id)).includes("one running"));

    const drained = old.drain();
    gate.resolve();
    await drained;
    await baton.worker({ workflows: [version("new")] });

    await run.result();
    assert.deepEqual(ran, ["one old", "two new"]);
  });

  it("runs no code for a job that no run has started", async () => {
    await baton.worker({ workflows: [durable({ name: "direct", run: async () => "ran" })] });

    const job = await baton.client.enqueue("function:direct", {
      input: null,
      epoch: 0,
      generation: 1,
      revision: 1,
    });

    await assert.rejects(job.result(), /Only runs of the workflow direct/);
  });
});
