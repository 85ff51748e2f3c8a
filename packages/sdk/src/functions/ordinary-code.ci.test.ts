import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { StepRecord } from "../gen/baton/v1/function.ts";
import { Fatal } from "../jobs/control-errors.ts";
import { durable } from "../workflows/durable.ts";
import { WORKFLOW } from "../workflows/typed-workflow.ts";
import { checkRun, codeOf } from "./function-task.ts";
import { testFunction } from "./testing/test-function.ts";
import type { WorkflowContext } from "./workflow-context.ts";

type Context = WorkflowContext<unknown>;
type Code = (ctx: Context) => Promise<unknown>;

const made = (code: Code) => durable({ name: "f", run: (_input: unknown, ctx) => code(ctx) });
const fail = (ctx: Context, name: string) => ctx.step(name, () => Promise.reject(new Fatal("no")));

describe("a step that fails after its function has returned", () => {
  const forms: Record<string, Code> = {
    "Promise.all": (ctx) => Promise.all([fail(ctx, "a"), fail(ctx, "b")]).catch(() => 0),
    "Promise.all of helpers": (ctx) =>
      Promise.all(["a", "b"].map(async (name) => [await fail(ctx, name)])).catch(() => 0),
    "Promise.any": (ctx) => Promise.any([ctx.step("a", () => 1), fail(ctx, "b")]),
    "Promise.allSettled": async (ctx) => void Promise.allSettled([fail(ctx, "a")]),
    "a chain": async (ctx) => void fail(ctx, "a").then(String).catch(String),
  };
  for (const [name, code] of Object.entries(forms))
    it(`does not fail the run if ${name} handles it`, async () => {
      const run = await testFunction(made(code), null);

      assert.equal(run.state, "succeeded");
    });
});

describe("a deployment that changes compensate", () => {
  const order = (undone?: unknown[]) =>
    made(async (ctx) => {
      await ctx.step("hold", () => "seat", undone && { compensate: (seat) => undone.push(seat) });
      await ctx.waitFor("go");
    });

  it("undoes a step that has got one", async () => {
    const undone: unknown[] = [];
    const run = await testFunction(order(), null);

    await run.deploy(order(undone));
    await run.cancel();

    assert.deepEqual([undone, run.unresolved], [["seat"], []]);
  });

  it("lists a step that has lost it", async () => {
    const run = await testFunction(order([]), null);

    await run.deploy(order());
    await run.cancel();

    assert.deepEqual(run.unresolved, ["hold"]);
  });

  it("undoes the loser of an earlier race", async () => {
    const undone: unknown[] = [];
    const version = (isNew: boolean) =>
      made(async (ctx) => {
        const options = isNew ? { compensate: () => undone.push("seat") } : {};
        const slow = () => ctx.step("hold", () => 1, options).then(() => ctx.waitFor("never"));
        await ctx.race("first", { slow, fast: ctx.waitFor("fast") });
        await ctx.waitFor("go");
      });
    const run = await testFunction(version(false), null);
    await run.signal("fast");

    await run.deploy(version(true));
    await run.signal("go");

    assert.deepEqual([run.state, undone], ["succeeded", ["seat"]]);
  });

  for (const isUndoable of [true, false])
    it(`is reported by a check if it is ${isUndoable ? "dropped" : "added"}`, async () => {
      const code = codeOf(order(isUndoable ? undefined : [])[WORKFLOW]?.function?.task);
      const hold = { number: 1, name: "hold", kind: "step", state: "succeeded", rules: "durable" };

      const check = await checkRun(code ?? assert.fail(), { id: "r", generation: 1, input: null }, [
        StepRecord.fromPartial({ ...hold, isUndoable }),
      ]);

      assert.match(String(check.warnings), isUndoable ? /drops .* hold/ : /adds .* hold/);
    });
});

describe("a limiter outside of a function", { concurrency: true, timeout: 50_000 }, () => {
  /** @param isPoisoned a rejection reaches all later callers */
  function limited(isPoisoned: boolean) {
    let last: Promise<unknown> = Promise.resolve();
    const limit = (code: () => unknown) => (last = last.then(code, isPoisoned ? undefined : code));
    return made((ctx) => Promise.all(["a", "b"].map((name) => limit(() => ctx.waitFor(name)))));
  }

  it("gets its permits back from abandoned replays", async () => {
    const run = await testFunction(limited(false), null);

    await run.signal("a", 1);
    await run.signal("b", 2);

    assert.deepEqual(await run.result(), [1, 2]);
  });

  it("fails the run with the right form if it cannot recover", async () => {
    const run = await testFunction(limited(true), null);

    assert.equal(run.state, "failed");
    assert.match(run.error?.message ?? "", /inside the function/);
  });
});
