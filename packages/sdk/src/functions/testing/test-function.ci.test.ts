import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { describe, it } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

import { Fatal } from "../../jobs/control-errors.ts";
import { durable } from "../../workflows/durable.ts";
import type { StepFailed } from "../step-failed.ts";
import type { WorkflowContext } from "../workflow-context.ts";
import { testFunction, type TestRun } from "../../testing.ts";

type Ctx = WorkflowContext<unknown>;
type Code = (ctx: Ctx) => Promise<unknown>;

const define = (code: Code, settings = {}) =>
  durable({ name: "f", ...settings, run: (_input: unknown, ctx) => code(ctx) });
const start = (code: Code, settings = {}) => testFunction(define(code, settings), null);
const act = (ctx: Ctx, name: string) => ctx.step(name, () => ({ id: name }));
const charge = (ctx: Ctx, name = "charge") =>
  ctx.step(name, () => ({ id: 1 }), { compensate: () => 0 });
const refuse = (ctx: Ctx, name: string) => ctx.step(name, () => Promise.reject(new Fatal("no")));
const done = ({ steps }: TestRun) =>
  steps.flatMap(({ name, state }) => (state === "succeeded" ? name : [])).join();

describe("testFunction", () => {
  it("passes sleeps in sequence, with mocks, signals and approvals", async () => {
    const made = define(async (ctx) => {
      for (let day = 0; day < 3; day += 1) await ctx.sleep("day", "1d");
      return [
        await ctx.now(),
        await act(ctx, "load"),
        await ctx.call("ship", "ship", await ctx.waitFor("paid")),
        (await ctx.approval("ok")).comment,
      ];
    });
    const run = await testFunction(made, null, {
      now: new Date(0),
      steps: { load: () => "mock" },
      calls: { ship: (n: number) => n + 1 },
    });

    await run.skipTime("4d");
    await assert.rejects(run.result(), /still waits for signal:paid/);
    await run.signal("paid", 1);
    await run.approve("ok", "fine");

    assert.deepEqual(await run.result(), ["1970-01-04T00:00:00.000Z", "mock", 2, "fine"]);
  });

  let count = 0;
  const FAULTY: Record<string, Code> = {
    name: (ctx) => act(ctx, `step ${Math.random()}`),
    branch: async (ctx) => [(count += 1) % 2 && (await act(ctx, "a")), await act(ctx, "b")],
    duration: (ctx) => ctx.sleep("a", 1e9 * Math.random()),
    result: async () => Math.random(),
  };
  for (const [what, code] of Object.entries(FAULTY))
    it(`rejects a ${what} that differs between replays`, () =>
      assert.rejects(start(code), /not deterministic/));

  it("names a misspelt mock", () =>
    assert.rejects(
      testFunction(define(charge), null, { steps: { chrage: () => 1 } }),
      /charge has no mock/,
    ));

  it("names a call that has no mock", () =>
    assert.rejects(
      start((ctx) => ctx.call("a", "ship").catch(() => 0)),
      /ship, which has no mock/,
    ));
});

describe("a stop", () => {
  const hold = async (ctx: Ctx, n: number) => {
    try {
      await ctx.sleep(`hold ${n}`, "9d");
    } finally {
      await ctx.cleanup(async () => {
        await ctx.sleep(`wait ${n}`, n);
        await act(ctx, `unlock ${n}`);
      });
    }
  };
  const STOPS: Record<string, (run: TestRun) => Promise<unknown>> = {
    "two cancels": (run) => Promise.all([run.cancel(), run.cancel()]),
    "the timeout": (run) => run.skipTime("1d"),
    "a throw": (run) => run.reject("ok"),
  };
  for (const [what, stop] of Object.entries(STOPS))
    it(`by ${what} runs the clean-up of every branch`, async () => {
      const run = await start(
        (ctx) => Promise.all([ctx.approval("ok"), hold(ctx, 1), hold(ctx, 2)]),
        { timeout: "1d" },
      );

      await stop(run);
      await run.skipTime("1s");

      assert.equal(done(run), "wait 1,wait 2,unlock 1,unlock 2");
    });

  it("starts only clean-up, even in a loop that catches everything", async () => {
    const run = await start(async (ctx) => {
      await charge(ctx);
      await ctx.waitFor("objection").catch(() => ctx.cleanup(() => act(ctx, "notify")));
      for (;;) await act(ctx, "delete").catch(() => 0);
    });

    await run.cancel();

    assert.deepEqual([run.state, done(run)], ["cancelled", "charge,notify,charge.compensate"]);
  });

  it("by a throw does not wait for a branch that swallows it", async () => {
    const run = await start(async (ctx) => {
      await charge(ctx);
      await Promise.all([refuse(ctx, "screen"), ctx.waitFor("a").catch(() => ctx.waitFor("b"))]);
    });

    assert.deepEqual([run.state, done(run)], ["failed", "charge,charge.compensate"]);
  });
});

describe("signals", () => {
  it("win a race in their order of arrival", async () => {
    const run = await start(async (ctx) => {
      await ctx.sleep("first", 1);
      const next = async () =>
        (await ctx.race("r", { a: ctx.waitFor("a"), b: ctx.waitFor("b") })).winner;
      return [
        await next(),
        await next(),
        await next(),
        await ctx.waitFor("a", { timeoutMs: 1, onTimeout: null }),
      ];
    });

    for (const name of "bab") await run.signal(name, name);
    await run.skipTime(2);

    assert.deepEqual(await run.result(), ["b", "a", "b", null]);
  });
});

describe("a deployment", () => {
  const PIECES: Record<string, Code> = {
    charge,
    pay: (ctx) => charge(ctx, "pay"),
    go: (ctx) => ctx.waitFor("go"),
    wait: (ctx) => ctx.sleep("wait", "1d"),
    aside: async (ctx) => void ctx.sleep("aside", "1d"),
    check: (ctx) => refuse(ctx, "check"),
    used: async (ctx) => (await act(ctx, "used")).id.length,
    patch: async (ctx) => ctx.patched("p") && refuse(ctx, "check"),
    bug: async () => JSON.parse("null").id,
  };
  const code =
    (text: string): Code =>
    async (ctx) => {
      for (const name of text.split(" ")) await (PIECES[name]?.(ctx) ?? act(ctx, name));
    };
  const OLD = "charge mail ship go";
  const deployed = async (text: string, settings = {}) => {
    const run = await start(code(OLD));
    await run.deploy(define(code(text), settings));
    await run.signal("go");
    return run;
  };

  for (const text of [
    "pay mail ship go",
    "charge post ship go",
    "charge",
    "charge check mail ship go",
    "charge wait mail ship go",
    "charge charge mail ship go",
    "mail ship go",
    `${OLD} bug`,
    "charge used mail ship go last",
    "charge ship go last",
    "ship mail charge go",
    "aside ship mail charge go",
  ])
    it(`of "${text}" pauses the run without an effect, until the old code is back`, async () => {
      const run = await deployed(text);
      assert.equal(run.state, "paused");

      await run.deploy(define(code(OLD)));

      assert.deepEqual([run.state, done(run)], ["succeeded", "charge,mail,ship,signal:go"]);
    });

  for (const [text, added, settings] of [
    ["charge patch mail ship go", ""],
    ["pay mail ship go", "", { renamed: { charge: "pay" } }],
    ["charge ship go last", ",last", { removed: ["m*"] }],
  ] as const)
    it(`of "${text}" lets the run go on`, async () => {
      const run = await deployed(text, settings);

      assert.deepEqual([run.state, done(run)], ["succeeded", `charge,mail,ship,signal:go${added}`]);
    });
});

describe("the code of a function", () => {
  it("gives a step and its compensation the async context of their creation", async () => {
    const [tenant, seen] = [new AsyncLocalStorage<string>(), [] as unknown[]];
    const note = () => seen.push(tenant.getStore());

    await start(async (ctx) => {
      for (const id of "ab") await tenant.run(id, () => ctx.step(id, note, { compensate: note }));
      throw new Fatal("no");
    });

    assert.equal(seen.join(""), "abba");
  });

  it("tells errors apart", async () => {
    class Declined extends Error {}
    const errors = [
      new Declined(),
      Object.assign(new Error(), { code: "23505" }),
      Object.assign(new TypeError(), { code: "x" }),
    ];

    const run = await start((ctx) =>
      Promise.all(
        errors.map((thrown, n) =>
          ctx
            .step(`${n}`, () => Promise.reject(thrown))
            .catch(({ code, causeCode }: StepFailed) => `${code} ${causeCode}`),
        ),
      ),
    );

    assert.deepEqual(await run.result(), ["Declined undefined", "23505 23505", "TypeError x"]);
  });

  it("keeps the code of a pinned run until it continues as new", async () => {
    const version = (number: number) =>
      durable({
        name: "f",
        pin: true,
        run: async (before: number[], ctx) => {
          const seen = [...before, await ctx.step(`step ${number}`, () => number)];
          await ctx.waitFor("go");
          return seen.length === 2 ? seen : ctx.continueAsNew(seen);
        },
      });
    const run = await testFunction(version(1), []);

    await run.deploy(version(2));
    await run.signal("go");
    await run.signal("go");

    assert.deepEqual(await run.result(), [1, 2]);
  });

  it("awaits a timer beside an approval, and keeps the approval across a race", async () => {
    const run = await start(async (ctx) => {
      const approved = ctx.approval("ok");
      await delay(1);
      await ctx.race("r", { approved, remind: ctx.sleep("remind", 0) }, { keep: ["approved"] });
      return (await approved).comment;
    });

    await run.approve("ok", "fine");

    assert.equal(await run.result(), "fine");
  });
});
