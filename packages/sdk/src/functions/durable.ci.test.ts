import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { describe, it } from "node:test";

import { z } from "zod";

import { Fatal, RateLimited } from "../jobs/control-errors.ts";
import { durable } from "../workflows/durable.ts";
import type { DurableSettings } from "./define-function.ts";
import { testFunction } from "./testing/test-function.ts";
import type { FunctionStepOptions, WorkflowContext } from "./workflow-context.ts";

type Code = (ctx: WorkflowContext<unknown>) => Promise<unknown>;

class Declined extends Error {}

const made = (code: Code, more: Partial<DurableSettings> = {}) =>
  durable({ name: "f", ...more, run: (_input: unknown, ctx) => code(ctx) });
const start = (code: Code) => testFunction(made(code), null);

describe("the input of durable", () => {
  it("is validated once, and keeps its computed defaults and its dates", async () => {
    let count = 0;
    const input = z
      .object({ id: z.string().default(() => randomUUID()), at: z.coerce.date() })
      .refine(() => (count += 1) === 1);
    const ids = new Set<string>();
    const run = await testFunction(
      durable({
        name: "f",
        input,
        async run({ id, at }, ctx) {
          ids.add(id);
          await ctx.sleep("nap", "1d");
          return at.getUTCFullYear();
        },
      }),
      { at: "2030-01-01" },
    );

    await run.skipTime("1d");

    assert.deepEqual([await run.result(), ids.size, count], [2030, 1, 1]);
  });

  it("is refused by name if a record would change it", async () => {
    const input = z.object({ tags: z.array(z.string()).transform((tags) => new Set(tags)) });

    const run = await testFunction(durable({ name: "f", input, run: async () => 0 }), { tags: [] });

    assert.equal(run.error?.code, "invalid_input");
    assert.match(run.error.message, /input\.tags is a Set/);
  });
});

describe("changed code", () => {
  const order = (before: Code, more?: Partial<DurableSettings>) =>
    made(async (ctx) => {
      await before(ctx);
      await ctx.step("charge", () => 1, { compensate: () => assert.fail() });
      await ctx.waitFor("shipped");
    }, more);

  it("pauses before an added step, shows both paths, and goes on with the line that it advises", async () => {
    const run = await testFunction(
      order(async () => 0),
      null,
    );
    const fraud: Code = (ctx) => ctx.step("fraud", () => assert.fail());

    await run.deploy(order(fraud));
    const message = run.error?.message ?? "";
    await run.deploy(order(async (ctx) => ctx.patched("fraud") && fraud(ctx)));
    await run.signal("shipped");

    assert.match(
      message,
      /recorded +\| new code\n +charge +\| fraud\n +signal:shipped \|\n.*ctx\.patched\("fraud"\)/,
    );
    assert.equal(run.state, "succeeded");
  });

  it("pauses for a bad option, and refunds nothing", async () => {
    const version = (until: number) =>
      made(async (ctx) => {
        await ctx.step("charge", () => 1, { compensate: () => assert.fail() });
        await ctx.waitFor("go");
        await ctx.sleep("nap", until);
      });
    const run = await testFunction(version(1), null);

    await run.deploy(version(Number.NaN));
    await run.signal("go");

    assert.equal(run.state, "paused");
  });

  it("cannot ship without a lock that faulty code has released", async () => {
    const effects: string[] = [];
    const version = (isFaulty: boolean) =>
      made(async (ctx) => {
        await ctx.step("charge", () => 1, { compensate: () => effects.push("refund") });
        try {
          await ctx.waitFor("go");
          if (isFaulty) throw new TypeError("no owner");
          await ctx.step("ship", () => effects.push("ship"));
        } finally {
          await ctx.cleanup(() => ctx.step("unlock", () => effects.push("unlock")));
        }
      });
    const run = await testFunction(version(false), null);

    await run.deploy(version(true));
    await run.signal("go");
    await run.deploy(version(false));

    assert.deepEqual([run.state, effects], ["paused", ["unlock"]]);
  });
});

describe("after a cancel, the steps that a function asks for while it unwinds", () => {
  const act = (ctx: WorkflowContext, name: string) => ctx.step(name, () => 0);
  const cleanUp = (ctx: WorkflowContext) => ctx.cleanup(() => act(ctx, "log"));
  const finallyDestroy = async (ctx: WorkflowContext, body: Promise<unknown>) => {
    try {
      await body;
    } finally {
      await act(ctx, "destroy");
    }
  };
  const waitAndCleanUp = async (ctx: WorkflowContext) => {
    try {
      await ctx.waitFor("a");
    } finally {
      await cleanUp(ctx);
    }
  };
  /** It succeeds in spite of the cancel. */
  const stubborn = (ctx: WorkflowContext) => ctx.step("busy", () => void cancel());
  let cancel: () => unknown;

  const cases: Record<string, [Code, string[]]> = {
    "are listed from finally": [(ctx) => finallyDestroy(ctx, ctx.waitFor("a")), ["destroy"]],
    "are listed behind clean-up": [(ctx) => finallyDestroy(ctx, waitAndCleanUp(ctx)), ["destroy"]],
    "are listed if the stop has come during clean-up": [
      (ctx) =>
        finallyDestroy(
          ctx,
          ctx.cleanup(() => stubborn(ctx)),
        ),
      ["destroy"],
    ],
    "are listed if the code awaits the cancelled step later": [
      async (ctx) => {
        const wait = ctx.waitFor("a");
        await stubborn(ctx);
        await finallyDestroy(ctx, wait);
      },
      ["destroy"],
    ],
    "are listed once from a loop that catches everything": [
      async (ctx) => {
        await ctx.waitFor("a").catch(() => 0);
        for (;;) await act(ctx, "retry").catch(() => 0);
      },
      ["retry"],
    ],
    "do not include its ordinary next step": [
      (ctx) =>
        finallyDestroy(
          ctx,
          stubborn(ctx).then(() => act(ctx, "ship")),
        ),
      ["destroy"],
    ],
    "do not include the next step of another branch": [
      (ctx) => Promise.allSettled([ctx.waitFor("a"), stubborn(ctx).then(() => act(ctx, "ship"))]),
      [],
    ],
    "do not include clean-up": [waitAndCleanUp, []],
  };
  for (const [title, [code, listed]] of Object.entries(cases))
    it(title, async () => {
      const run = await start((ctx) => ctx.waitFor("go").then(() => code(ctx)));
      let cancelled: Promise<void> | undefined;
      cancel = () => (cancelled ??= run.cancel());

      await run.signal("go");
      await cancel();

      assert.deepEqual([run.state, run.unresolved], ["cancelled", listed]);
    });
});

describe("a finally block around continueAsNew", () => {
  for (const [form, isCleanUp, expected] of [
    ["return", true, ["finally", "unlock", "log"]],
    ["return", false, ["finally"]],
    ["await", true, []],
  ] as const)
    it(`does [${expected.join()}] after ${form}, ${isCleanUp ? "with" : "without"} ctx.cleanup`, async () => {
      const effects = new Set<string>();
      const run = await start(async (ctx) => {
        if (ctx.run.generation > 1) return "done";
        const release = async () => {
          for (const name of ["unlock", "log"]) await ctx.step(name, () => void effects.add(name));
        };
        try {
          // oxlint-disable-next-line typescript/return-await -- The test is about the form without await.
          return form === "await" ? await ctx.continueAsNew(null) : ctx.continueAsNew(null);
        } finally {
          effects.add("finally");
          await (isCleanUp ? ctx.cleanup(release) : release());
        }
      });

      assert.deepEqual([await run.result(), [...effects]], ["done", expected]);
    });
});

describe("a form that could lose a message or a failure", () => {
  const fail = (ctx: WorkflowContext) => ctx.step("mail", () => Promise.reject(new Fatal("no")));
  const forms: Record<string, [Code, RegExp]> = {
    "Promise.race": [(ctx) => Promise.race([ctx.sleep("z", "1d"), ctx.waitFor("a")]), /ctx\.race/],
    "Promise.any": [(ctx) => Promise.any([ctx.approval("a"), ctx.sleep("z", "1d")]), /ctx\.race/],
    "a loop over Promise.race of helpers": [
      async (ctx) => {
        for (;;) await Promise.race([(async () => ctx.waitFor("a"))(), ctx.sleep("z", 1)]);
      },
      /ctx\.race/,
    ],
    "a promise in ctx.race": [
      (ctx) => ctx.race("r", { a: ctx.waitFor("a").then(String), z: ctx.sleep("z", 1) }),
      /pass a function: a: \(\) =>/,
    ],
    "the result of a loser": [
      async (ctx) => {
        const [a, b] = [ctx.step("a", () => 1), ctx.step("b", () => 2)];
        await ctx.sleep("z", 1);
        await ctx.race("r", { a, b });
        return [await b];
      },
      /keep/,
    ],
    "a step that nothing awaits": [async (ctx) => void fail(ctx), /mail failed/],
  };
  for (const [name, [code, message]] of Object.entries(forms))
    it(`fails the run: ${name}`, async () => {
      const run = await start(code);

      await run.skipTime(5);

      assert.equal(run.state, "failed");
      assert.match(run.error?.message ?? "", message);
    });

  it("is neither Promise.all of waits nor a caught step in the background", async () => {
    const run = await start(async (ctx) => {
      const read = [];
      for (let round = 0; round < 2; round += 1)
        read.push(await Promise.all([ctx.waitFor("a"), ctx.waitFor("b")]));
      fail(ctx).catch(() => 0);
      return read;
    });

    for (const [index, name] of ["a", "b", "b", "a"].entries()) await run.signal(name, index);

    assert.deepEqual(await run.result(), [
      [0, 1],
      [3, 2],
    ]);
  });
});

describe("a step with a compensation", () => {
  const [lost, declined, limited] = [new Error("lost"), new Declined("no"), new RateLimited(0)];
  const settled = { byKey: () => ({ settled: true }) };
  const stories: [string, (Error | 1)[], FunctionStepOptions<number>, string][] = [
    ["is not repeated in doubt", [lost], {}, "failed, unresolved"],
    ["is repeated if it is idempotent", [lost, 1], { idempotent: true }, "succeeded"],
    [
      "is repeated in order to be undone",
      [lost, 1],
      { idempotent: true, maxAttempts: 1 },
      "failed, undone",
    ],
    ["has had no effect if it is declined", [declined], { fatal: [Declined] }, "failed"],
    ["also by a predicate", [declined], { fatal: (error) => error === declined }, "failed"],
    ["also after a rate limit", [limited, declined], { fatal: Declined }, "failed"],
    [
      "also after an error, under one key",
      [lost, declined],
      { idempotent: true, fatal: Declined },
      "failed",
    ],
    [
      "also in its recovery",
      [lost, declined],
      { idempotent: true, fatal: Declined, maxAttempts: 1 },
      "failed",
    ],
    ["stays in doubt after a rate limit and an error", [limited, lost], {}, "failed, unresolved"],
    ["is settled by a byKey that says so", [lost], { compensate: settled }, "failed"],
    [
      "stays unresolved after any other",
      [lost],
      { compensate: { byKey: () => true } },
      "failed, unresolved",
    ],
  ];
  for (const [name, outcomes, options, end] of stories)
    it(name, async () => {
      const [left, seen] = [[...outcomes], new Array<string>()];
      const charge = () => {
        const outcome = left.shift() ?? assert.fail();
        return outcome === 1 ? outcome : Promise.reject(outcome);
      };

      const run = await start((ctx) =>
        ctx.step("charge", charge, { compensate: () => seen.push("undone"), ...options }),
      );

      assert.deepEqual(
        [[run.state, ...seen, ...run.unresolved.map(() => "unresolved")].join(", "), left],
        [end, []],
      );
    });
});

it("durable tells a replay from the first time", async () => {
  const firsts: string[] = [];

  await start(async (ctx) => {
    for (const name of ["a", "b"]) {
      if (!ctx.isReplaying) firsts.push(name);
      await ctx.step(name, () => 0);
    }
  });

  assert.deepEqual(firsts, ["a", "b"]);
});

it("durable survives an async callback that nothing awaits", () => {
  const program = `
    const [{ durable, Fatal }, { testFunction }] = [await import("@baton/sdk"), await import("@baton/sdk/testing")];
    const run = async (_, ctx) => [1].forEach(async () => await ctx.step("mail", () => Promise.reject(new Fatal("no"))));
    console.log((await testFunction(durable({ name: "f", run }), null)).error.message);`;

  const output = execFileSync(process.execPath, [
    "--conditions=source",
    "--input-type=module",
    "-e",
    program,
  ]);

  assert.equal(String(output), "Step mail failed: no\n");
});

describe("a patch of durable", () => {
  const book: string[] = [];
  const order = (isEarly: (ctx: WorkflowContext<unknown>) => boolean, removed: string[] = []) =>
    made(
      async (ctx) => {
        const early = isEarly(ctx);
        await ctx.step("open", () => early && book.push("early"));
        await ctx.waitFor("go");
        await ctx.step("close", () => early || book.push("late"));
      },
      { removed },
    );
  const [old, patched] = [order(() => false), order((ctx) => ctx.patched("early"))];
  const retired = order(() => true, ["(patch) early"]);

  for (const [title, codes, state, booked] of [
    ["pauses code from before it", [patched, old], "paused", "early"],
    ["can be retired by a declaration", [patched, retired], "succeeded", "early"],
    ["cannot be retired under a run of the old path", [old, patched, retired], "paused", ""],
    ["lets a run of the old path go back", [old, patched, old], "succeeded", "late"],
  ] as const)
    it(title, async () => {
      book.length = 0;
      const run = await testFunction(codes[0], null);
      for (const code of codes.slice(1)) await run.deploy(code);

      await run.signal("go");

      assert.deepEqual([run.state, book.join()], [state, booked]);
    });

  it("names the whole repair after a rollback, and does not advise another", async () => {
    const billing = (isNew: boolean, removed: string[] = []) =>
      made(
        async (ctx) => {
          if (isNew && ctx.patched("tax")) await ctx.step("tax", () => 19);
          await ctx.step("charge", () => 1);
          await ctx.waitFor("go");
        },
        { removed },
      );
    const run = await testFunction(billing(true), null);
    await run.deploy(billing(false));

    await run.signal("go");

    assert.match(run.error?.message ?? "", /newer code.*removed: \["tax", "\(patch\) tax"\]$/s);
    await run.deploy(billing(false, ["tax", "(patch) tax"]));
    assert.equal(run.state, "succeeded");
  });
});

it("durable blocks the key of a step whose refusal has followed a lost response", async () => {
  const [outcomes, blocked] = [[new Error("reset"), new Declined()], new Array<string>()];

  const run = await start((ctx) =>
    ctx.step("charge", () => Promise.reject(outcomes.shift() ?? assert.fail()), {
      ...{ idempotent: true, fatal: [Declined] },
      compensate: { byKey: (key) => (blocked.push(key), { settled: true }) },
    }),
  );

  assert.deepEqual([run.state, run.unresolved, blocked.length], ["failed", [], 1]);
});

it("durable keeps a message for the next generation that comes while the last steps end", async () => {
  const [begun, release] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const run = await start(async (ctx) => {
    if (ctx.run.generation > 1) return ctx.waitFor("say");
    await ctx.waitFor("go");
    void ctx.step("slow", () => (begun.resolve(), release.promise));
    void ctx.waitFor("say").then((said) => ctx.step("note", () => said));
    return ctx.continueAsNew(null);
  });

  const going = run.signal("go");
  await begun.promise;
  const saying = run.signal("say", "hello");
  release.resolve();
  await Promise.all([going, saying]);

  assert.deepEqual(await run.result(), "hello");
});
