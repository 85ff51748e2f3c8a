/** The laws of `durable` where they need a real server, worker and PostgreSQL. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { describe, it } from "node:test";

import { durable, Fatal, task, type WorkerOptions, type WorkflowContext } from "@baton/sdk";
import { z } from "zod";

import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

type Code = (ctx: WorkflowContext) => Promise<unknown>;

class Declined extends Error {}

describe("durable on a server", () => {
  const baton = new TestedBaton();
  const deploy = (name: string, code: Code, options: Partial<WorkerOptions> = {}) =>
    baton.worker({ ...options, workflows: [durable({ name, run: (_input, ctx) => code(ctx) })] });
  const start = async (code: Code, options?: Partial<WorkerOptions>) => {
    const name = randomUUID();
    const worker = await deploy(name, code, options);
    return { name, worker, id: (await baton.client.runs.start(name, null)).id };
  };
  const pausedOrEnded = (id: string) =>
    until(async () => {
      const { state, pause } = await baton.client.runs.get(id);
      return state !== "running" || pause !== undefined;
    });
  const lose = () => Promise.reject(new Error("the response was lost"));

  it("cancels the jobs that have not begun when it throws, and lets the others finish", async () => {
    const [begun, release] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const slow = task({ name: "slow", run: () => (begun.resolve(), release.promise) });
    const undone: string[] = [];
    const { id } = await start(
      (ctx) =>
        Promise.all([
          ctx.call("begun", slow, null, { compensate: () => undone.push("begun") }),
          ctx.call("later", slow, null, {
            queue: "unserved",
            compensate: () => undone.push("later"),
          }),
          ctx.step("bad", () => begun.promise.then(lose), { maxAttempts: 1 }),
        ]),
      { tasks: [slow] },
    );

    await until(async () => (await baton.steps(id)).includes("later cancelled"));
    release.resolve();

    const { state, unresolved } = await baton.client.runs.wait(id);
    assert.deepEqual([state, unresolved, undone], ["failed", [], ["begun"]]);
  });

  it("pauses a retry for an undeclared rename behind a new failure, until an operator accepts the path", async () => {
    const { runs } = baton.client;
    const effects: string[] = [];
    const version =
      (step: string): Code =>
      async (ctx) => {
        const hold = () => effects.length > 0 && Promise.reject(new Fatal("sold out"));
        const isHeld = await ctx.step("hold", hold, { compensate: () => 0 }).then(
          () => true,
          () => false,
        );
        if (!isHeld && step === "charge") return ctx.step("mail", () => effects.push("mail"));
        await ctx.step(step, () => effects.push(step), { idempotent: true });
        throw new Fatal("no address");
      };
    const { id, name, worker } = await start(version("charge"), { codeVersion: "1" });
    await runs.wait(id);
    await worker.stop();
    const next = await deploy(name, version("pay"), { codeVersion: "2" });

    await runs.retry(id, { decisions: [{ step: "charge", answer: "happened" }] });
    await pausedOrEnded(id);
    await next.stop();
    await deploy(name, version("charge"), { codeVersion: "1" });
    await runs.retry(id, { decisions: [{ step: "charge", answer: "happened" }] });

    assert.deepEqual([(await runs.wait(id)).state, effects], ["succeeded", ["charge", "mail"]]);
  });

  it("does not repeat a step when its rename is rolled back", async () => {
    const { runs } = baton.client;
    const [name, keys, begun] = [randomUUID(), new Set<string>(), Promise.withResolvers<void>()];
    const version = (step: string, renamed = {}) =>
      durable({
        name,
        renamed,
        run: (_input, ctx) =>
          ctx.step(step, async ({ idempotencyKey, signal }) => {
            if (keys.add(idempotencyKey).size > 1) return;
            begun.resolve();
            await once(signal, "abort").then(lose);
          }),
      });
    const worker = await baton.worker({ workflows: [version("pay", { charge: "pay" })] });
    const { id } = await runs.start(name, null);
    await begun.promise;
    await worker.stop();

    await baton.worker({ workflows: [version("charge")] });

    await pausedOrEnded(id);
    assert.equal(keys.size, 1);
  });

  it("refuses an undo that would repeat a step which is not idempotent", async () => {
    const { id } = await start((ctx) => ctx.step("charge", lose, { compensate: () => 0 }));
    const { unresolved } = await baton.client.runs.wait(id);

    await assert.rejects(baton.client.runs.undo(id, "charge"), /not declared idempotent/);

    assert.equal(unresolved[0]?.canUndo, false);
    assert.doesNotMatch(unresolved[0].advice ?? "", /If Error/);
  });

  it("leaves a step in doubt whose attempt has timed out before a refusal", async () => {
    const { id } = await start((ctx) =>
      ctx.step(
        "charge",
        ({ attempt }) => (attempt > 1 ? Promise.reject(new Fatal("no")) : new Promise(() => 0)),
        { idempotent: true, timeoutMs: 50, retry: { baseMs: 0 }, compensate: () => 0 },
      ),
    );

    const { unresolved } = await baton.client.runs.wait(id);

    assert.equal(unresolved[0]?.reason, "in_doubt");
  });

  it("wakes the runs that wait in a removed step", async () => {
    const { name, worker, id } = await start((ctx) => ctx.approval('review "big" 7'));
    await baton.suspendedAt(id, 'review "big" 7');
    await worker.drain();

    const removed = ['review "big" *'];
    await baton.worker({ workflows: [durable({ name, removed, run: async () => "shipped" })] });

    assert.equal((await baton.client.runs.wait(id)).output, "shipped");
  });

  it("warns when it waits again for a signal that a loser has read", async () => {
    const { id } = await start(async (ctx) => {
      await ctx.race("ready", {
        both: () => Promise.all([ctx.waitFor("paid"), ctx.waitFor("packed")]),
        late: ctx.waitFor("late"),
      });
      await ctx.waitFor("paid", { timeoutMs: 1, onTimeout: null });
    });
    await baton.suspendedAt(id, "signal:late");

    for (const name of ["paid", "late"]) await baton.client.runs.signal(id, { name });

    const { warnings } = await baton.client.runs.wait(id);
    assert.match(warnings.join(), /signal:paid was read by a function that then lost the race/);
  });

  it("waits with a cancel for code that can clean up", async () => {
    const refunds: number[] = [];
    const code: Code = async (ctx) => {
      await ctx.step("charge", () => 5, { compensate: (cents) => refunds.push(cents) });
      await ctx.waitFor("go");
    };
    const { name, worker, id } = await start(code);
    await baton.suspendedAt(id, "signal:go");
    await worker.drain();
    const other = await deploy(name, (ctx) => ctx.step("other", () => assert.fail()));

    await baton.client.runs.cancel(id);
    await until(async () => (await baton.client.runs.get(id)).pause !== undefined);
    await other.drain();
    await deploy(name, code);

    const { state, unresolved } = await baton.client.runs.wait(id);
    assert.deepEqual([state, unresolved, refunds], ["cancelled", [], [5]]);
  });

  it("names a step whose request can still arrive, refuses its retry, and settles it by an undo", async () => {
    const answers = [undefined, { settled: true }];
    const { id } = await start((ctx) =>
      ctx.step("charge", lose, { compensate: { byKey: () => answers.shift() } }),
    );
    const { unresolved, error } = await baton.client.runs.wait(id);

    await assert.rejects(baton.client.runs.retry(id), /Undo or dismiss/);
    await baton.client.runs.undo(id, "charge");

    assert.match(unresolved[0]?.advice ?? "", /settled: true/);
    const after = await baton.client.runs.wait(id);
    assert.deepEqual(
      [error?.code, after.error?.code, after.unresolved, answers],
      ["Error", "Error", [], []],
    );
  });

  it("takes the fatal errors of tasks and workers as refusals, also after an error under one key", async () => {
    const outcomes = [new Error("503"), new Declined("no")];
    const pay = task({
      name: "pay",
      fatal: [Declined],
      retry: { baseMs: 1 },
      run: () => Promise.reject(outcomes.shift() ?? new Error("again")),
    });
    const compensate = () => assert.fail();
    const { id } = await start(
      async (ctx) => {
        const ends = await Promise.allSettled([
          ctx.call("first card", pay, null, { idempotent: true, compensate }),
          ctx.step("second card", () => Promise.reject(new RangeError("no")), { compensate }),
          ctx.step("third card", () => Promise.reject(new Declined("no")), { compensate }),
        ]);
        return ends.map((one) => one.status === "rejected" && one.reason.code);
      },
      { tasks: [pay], fatal: (error) => error instanceof RangeError },
    );

    const { output, unresolved } = await baton.client.runs.wait(id);

    assert.deepEqual(output, ["Declined", "RangeError", "Declined"]);
    assert.deepEqual(
      unresolved.map(({ step }) => step),
      ["third card"],
    );
    assert.match(unresolved[0]?.advice ?? "", /If Declined means.*fatal.*idempotent: true/);
  });

  it("passes each attempt through middleware, which can neither repeat nor hide it", async () => {
    const seen: string[] = [];
    const { id } = await start(
      async (ctx) => {
        await ctx.step("charge", () => seen.push("effect"), { compensate: () => 0 });
        await ctx.sleep("nap", 1);
        await ctx.step("ship", () => Promise.reject(new Fatal("no", { code: "sold_out" })));
      },
      {
        middleware: [
          {
            async step({ name, attempt }, next) {
              seen.push(`${name} ${attempt}`);
              await Promise.allSettled([next(), next()]);
              if (name === "charge") throw new Error("after its effect");
            },
          },
        ],
      },
    );

    const { error } = await baton.client.runs.wait(id);

    assert.deepEqual(
      [error?.code, seen],
      ["sold_out", ["charge 1", "effect", "ship 1", "charge.compensate 1"]],
    );
  });

  it("keeps its input in a retry, and takes a new one from its parent", async () => {
    const seen: string[] = [];
    const input = z.object({ n: z.number(), id: z.string().default(() => randomUUID()) });
    const child = durable({
      name: "child",
      input,
      run: ({ n, id }, ctx) =>
        ctx.step("work", () => seen.push(`${n} ${id}`) < 3 && lose(), { maxAttempts: 1 }),
    });
    await baton.worker({ workflows: [child] });
    let n = 0;
    const { id } = await start(async (ctx) =>
      ctx.call("child", child, { n: await ctx.step("n", () => (n += 1)) }),
    );
    await baton.client.runs.wait(id);

    await baton.client.runs.retry(id);
    await baton.client.runs.wait(id);
    await baton.client.runs.rerun(id, "n", undefined, {
      decisions: [{ step: "work@*", answer: "never_happened" }],
    });

    assert.equal((await baton.client.runs.wait(id)).state, "succeeded");
    assert.deepEqual([seen[0] === seen[1], seen[2]?.[0]], [true, "2"]);
  });
});
