/** test/upgrade has real runs of the older form. These are the histories that it does not make. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { z } from "zod";

import { StepRecord } from "../../gen/baton/v1/function.ts";
import { durable } from "../../workflows/durable.ts";
import { WORKFLOW } from "../../workflows/typed-workflow.ts";
import { checkRun, codeOf } from "../function-task.ts";
import type { WorkflowContext } from "../workflow-context.ts";
import { NOT_ADOPTED } from "./adoption.ts";

type Code = (ctx: WorkflowContext) => Promise<unknown>;

const CHARGE = { name: "charge", kind: "step", state: "succeeded", rules: "lenient" };
const WAIT = { name: "signal:go", kind: "signal", target: "go", state: "waiting", after: 1 };
const STOP = { name: "(stop)", kind: "stop", state: "succeeded" };
const INPUT = { name: "(input)", kind: "step", state: "succeeded", output: Buffer.from("{}") };
const RUNNING = { ...CHARGE, state: "running", attempts: 1, isUndoable: true };

const order: Code = (ctx) => ctx.step("charge", () => 1).then(() => ctx.waitFor("go"));
const undoable =
  (idempotent?: boolean): Code =>
  (ctx) =>
    ctx.step("charge", () => 1, { compensate: () => 0, idempotent });

async function mismatchOf(code: Code, records: Partial<StepRecord>[], input: z.ZodType = z.any()) {
  const made = durable({ name: "f", input, run: (_input, ctx) => code(ctx) });
  const { mismatch } = await checkRun(
    codeOf(made[WORKFLOW].function?.task) ?? assert.fail(),
    { id: "r", generation: 1, input: {} },
    records.map((one, at) => StepRecord.fromPartial({ ...one, number: at + 1 })),
  );
  return mismatch;
}

describe("a stored run of the older form", () => {
  const adopted: Record<string, Parameters<typeof mismatchOf>> = {
    "a stop to which no code has reacted": [order, [CHARGE, WAIT, STOP]],
    "a lost attempt of an idempotent step": [undoable(true), [RUNNING]],
    "an open race": [
      (ctx) => ctx.step("charge", () => 1).then(() => ctx.race("r", { go: ctx.waitFor("go") })),
      [CHARGE, WAIT],
    ],
  };
  for (const [title, given] of Object.entries(adopted))
    it(`goes on after ${title}`, async () => assert.equal(await mismatchOf(...given), undefined));

  const received = { ...WAIT, state: "succeeded", arrival: 7 };
  const paused: Record<string, [RegExp, ...Parameters<typeof mismatchOf>]> = {
    "a step that follows its stop": [/clean up/, order, [CHARGE, STOP, { ...WAIT, after: 2 }]],
    "an added step": [/changed code/, order, [{ ...CHARGE, isAdded: true }]],
    "an inferred removal": [/changed code/, order, [CHARGE, { ...INPUT, name: "(removed) mail" }]],
    "a signal that two waits have got": [
      /passed a signal/,
      order,
      [CHARGE, received, { ...received, name: "signal:go~2" }],
    ],
    "a lost attempt of a step with a compensation": [/another attempt/, undoable(), [RUNNING]],
    "Promise.race over a signal": [
      /ctx\.race/,
      (ctx) =>
        ctx
          .step("charge", () => 1)
          .then(() => Promise.race([ctx.waitFor("go"), ctx.sleep("z", 1)])),
      [CHARGE, WAIT],
    ],
    "an input that the validator refuses": [/input/, order, [CHARGE], z.object({ id: z.string() })],
    "an input to which the validator adds more than it has recorded": [
      /input/,
      order,
      [CHARGE, INPUT],
      z.object({ currency: z.string().default("EUR") }),
    ],
  };
  for (const [title, [cause, ...given]] of Object.entries(paused))
    it(`pauses for ${title}`, async () => {
      const [before, after = ""] = (await mismatchOf(...given))?.split(NOT_ADOPTED) ?? [];

      assert.equal(before, "");
      assert.match(after, cause);
    });
});
