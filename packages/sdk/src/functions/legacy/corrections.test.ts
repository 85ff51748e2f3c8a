import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { describe, it } from "node:test";

import { z } from "zod";

import { Fatal } from "../../jobs/control-errors.ts";
import { workflow } from "../../workflows/workflow-builder.ts";
import { testFunction } from "../testing/test-function.ts";
import type { WorkflowContext } from "../workflow-context.ts";

describe("a deployment of workflow({ run })", () => {
  const deployed = async (
    code: (ctx: WorkflowContext, isNew: boolean, effects: string[]) => Promise<unknown>,
  ) => {
    const effects: string[] = [];
    const version = (isNew: boolean) =>
      workflow({ name: "f", strict: true, run: (_input, ctx) => code(ctx, isNew, effects) });
    const run = await testFunction(version(false), null);
    await run.deploy(version(true));
    await run.signal("go");
    return { run, effects, rollBack: () => run.deploy(version(false)) };
  };
  const charge = (ctx: WorkflowContext, effects: string[]) =>
    ctx.step("charge", () => 1, { compensate: () => effects.push("refund") });

  it("pauses for a misuse of ctx, and refunds nothing", async () => {
    const { run, effects } = await deployed(async (ctx, _isNew, own) => {
      await charge(ctx, own);
      await ctx.waitFor("go");
      await Promise.all([1, 2].map((one) => ctx.step("mail", () => one)));
    });

    assert.deepEqual([run.state, effects], ["paused", []]);
  });

  for (const [form, end, expected] of [
    ["ctx.cleanup", "succeeded", ["ship", "unlock"]],
    ["a plain step", "paused", ["unlock"]],
  ] as const)
    it(`does not ship without its lock after a rollback, with ${form} in finally`, async () => {
      const { run, effects, rollBack } = await deployed(async (ctx, isNew, own) => {
        const unlock = () => ctx.step("unlock", () => own.push("unlock"));
        await charge(ctx, own);
        try {
          await ctx.waitFor("go");
          if (isNew) throw new TypeError("no owner");
          await ctx.step("ship", () => own.push("ship"));
        } finally {
          await (form === "ctx.cleanup" ? ctx.cleanup(unlock) : unlock());
        }
      });

      await rollBack();

      assert.deepEqual([run.state, effects], [end, expected]);
    });

  it("adds no step before one that has reacted to an error", async () => {
    const { run, effects } = await deployed(async (ctx, isNew, own) => {
      await ctx.step("review", () => Promise.reject(new Fatal("no"))).catch(() => 0);
      if (isNew) await ctx.step("pay", () => own.push("pay"));
      await ctx.step("tell", () => 0);
      await ctx.waitFor("go");
    });

    assert.deepEqual([run.state, effects], ["paused", []]);
  });

  it("advises patched for an added step whose result is tested", async () => {
    const { run } = await deployed(async (ctx, isNew, own) => {
      if (isNew && (await ctx.step("fraud", () => "ok")) !== "ok") throw new Fatal("fraud");
      await charge(ctx, own);
      await ctx.waitFor("go");
    });

    assert.match(run.error?.message ?? "", /depends on the result.*ctx\.patched/);
    assert.doesNotMatch(run.error?.message ?? "", /renamed: /);
  });
});

describe("workflow({ run })", () => {
  it("keeps the computed defaults of its input", async () => {
    const input = z.object({ order: z.object({ id: z.string().default(() => randomUUID()) }) });
    const ids = new Set<string>();

    await testFunction(
      workflow({
        name: "f",
        input,
        run: ({ order }, ctx) => ctx.step("a", String.bind(0, ids.add(order.id))),
      }),
      { order: {} },
    );

    assert.equal(ids.size, 1);
  });

  it("depends on no format of stacks, and lets no rejection of a look-ahead reach the application", () => {
    const program = `
      import { workflow } from "@baton/sdk";
      import { testFunction } from "@baton/sdk/testing";
      Error.prepareStackTrace = () => "";
      process.on("unhandledRejection", (reason) => console.log(reason));
      const version = (isNew) => workflow({ name: "f", async run(_, ctx) {
        const rate = isNew && (async () => (await ctx.step("rate", () => ({ percent: 19 }))).percent)();
        if (isNew) await ctx.step("audit", () => 1);
        for (let day = 0; day < 3; day += 1) await Promise.race([ctx.waitFor("paid"), ctx.sleep("day", "1d")]);
        return await rate;
      } });
      const run = await testFunction(version(false), null);
      await run.deploy(version(true));
      await run.skipTime("4d");
      console.log(await run.result());`;

    const output = execFileSync(process.execPath, [
      "--conditions=source",
      "--input-type=module",
      "-e",
      program,
    ]);

    assert.equal(String(output), "19\n");
  });
});
