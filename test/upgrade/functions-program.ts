/** The durable functions of the upgrade tests, one for each place to halt. Runs as a copy inside a release too. */
import * as sdk from "@baton/sdk";
import { Fatal, workflow, type StepContext, type WorkflowContext } from "@baton/sdk";

import { perform, step } from "./tasks-program.ts";

/** Releases before 0.3 have only the older form, `workflow({ run })`. */
const isDurable = process.env["BATON_TEST_FORM"] === "durable";
const define: typeof sdk.durable = isDurable ? sdk.durable : Object(sdk.workflow);

/** As in upgrade.ts, which a release cannot load. */
const LATER_MS = 20 * 60_000;
const RETRY = { strategy: "fixed", baseMs: LATER_MS, jitter: "none" } as const;

/** The run's name for its calls, and its steps. */
function stepsOf(of: string, ctx: WorkflowContext) {
  const code =
    (value: unknown) =>
    ({ idempotencyKey: key, signal }: StepContext) =>
      perform({ of, value, key }, signal);
  return {
    of,
    code,
    act: (name: string, value: unknown = name) => ctx.step(name, code(value), { retry: RETRY }),
    undoable: (name: string, undo: string) =>
      ctx.step(name, code(name), { compensate: (_result, own) => code(undo)(own) }),
  };
}

type Main = (ctx: WorkflowContext, steps: ReturnType<typeof stepsOf>) => Promise<unknown>;

const child = define({
  name: "function-child",
  run: async (of: string, ctx) => [
    await stepsOf(of, ctx).act("first", "halt"),
    await stepsOf(of, ctx).act("second"),
  ],
});
const graph = workflow<string>({
  name: "graph-child",
  steps: (flow, { input }) => flow.task("only", step, { of: input, value: "halt" }).output,
});

const MAINS: Readonly<Record<string, Main>> = {
  step: (_ctx, { act }) => act("main", "halt"),
  "step-retry": (_ctx, { act }) => act("main", "fail"),
  failure: (_ctx, { act }) => act("main", "fatal"),
  call: (ctx, { of }) => ctx.call("main", step, { of, value: "halt" }),
  "call-retry": (ctx, { of }) => ctx.call("main", step, { of, value: "fail" }, { retry: RETRY }),
  "child-function": (ctx, { of }) => ctx.call("main", child, of),
  "child-graph": (ctx, { of }) => ctx.call("main", graph, of),
  sleep: (ctx) => ctx.sleep("main", LATER_MS),
  "sleep-until": async (ctx) => ctx.sleep("main", new Date(+(await ctx.now()) + LATER_MS)),
  signal: (ctx) => ctx.waitFor("paid"),
  "signal-timeout": (ctx) => ctx.waitFor("paid", { timeoutMs: LATER_MS }).catch(() => "late"),
  "early-signal": async (ctx, { act }) => [await act("main", "halt"), await ctx.waitFor("paid")],
  approval: async (ctx) => (await ctx.approval("main")).comment,
  race: (ctx) => ctx.race("race", { paid: ctx.waitFor("paid"), late: ctx.sleep("main", "30d") }),
  branches: (ctx, { act }) =>
    Promise.all([act("main", "halt"), ctx.waitFor("paid"), ctx.sleep("pause", LATER_MS)]),
  "repeated-name": async (_ctx, { act }) => [await act("main", 1), await act("main", "halt")],
  "recorded-values": async (ctx) => {
    const values = JSON.stringify([await ctx.now(), await ctx.random(), await ctx.uuid()]);
    const kept = await ctx.step("keep", () => values);
    await ctx.sleep("main", LATER_MS);
    return kept === values;
  },
  pause: (_ctx, { act }) => act("main", "halt"),
  compensation: async (_ctx, { undoable }) => {
    await undoable("reserve", "release");
    await undoable("charge", "halt");
    throw new Fatal("sold out");
  },
  "compensating-call": async (ctx, { of, code, undoable }) => {
    await undoable("reserve", "release");
    const compensate = { call: step, input: () => ({ of, value: "halt" }) };
    await ctx.step("charge", code("charge"), { compensate });
    throw new Fatal("sold out");
  },
  "failed-compensation": async (_ctx, { undoable }) => {
    await undoable("charge", "fatal");
    throw new Fatal("sold out");
  },
  "later-cancel": async (ctx, { undoable }) => {
    await undoable("charge", "refund");
    await ctx.sleep("main", "30d");
  },
  "cancel-in-finally": async (ctx, { act, undoable }) => {
    await undoable("charge", "refund");
    try {
      await ctx.sleep("main", "30d");
    } finally {
      const clean = () => act("clean", "halt");
      await (isDurable ? ctx.cleanup(clean) : clean());
    }
  },
};

const continued = define({
  name: "function-continued",
  run: async (of: string, ctx) => {
    if (ctx.run.generation > 1) return stepsOf(of, ctx).act("main", "halt");
    await stepsOf(of, ctx).act("before");
    return ctx.continueAsNew(of);
  },
});

const halting = Object.entries(MAINS).map(([name, main]) =>
  define({
    name: `function-${name}`,
    run: async (of: string, ctx) => {
      const steps = stepsOf(of, ctx);
      await steps.act("before");
      const output = await main(ctx, steps);
      await steps.act("after");
      return output;
    },
  }),
);

export default [child, graph, continued, ...halting];
