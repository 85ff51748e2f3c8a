import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { failedStepOf } from "./failed-step.ts";

describe("the step that the error of a function is about", () => {
  const failed = (name: string, code: string, compensates: string | null = null) =>
    ({ name, state: "failed", kind: "step", compensates, error: { code, message: "no" } }) as const;
  const own = [failed("(function)", "lost"), failed("handled", "busy"), failed("ship", "lost")];
  const undone = [...own, failed("pay.compensate", "stuck", "pay")];
  const cases = [
    [own, "lost", "In other words: no", "ship"],
    [own, "busy", "In other words: no", "handled"],
    [own, "TypeError", "A bug", "(function)"],
    [own, "lost", "An error of its own", "(function)"],
    [undone, "compensation_failed", "In other words: no", "pay.compensate"],
    [own, "compensation_failed", "Its compensation is not among the listed steps", "pay"],
  ] as const;

  for (const [steps, code, message, step] of cases)
    it(`is ${step} for ${code}: ${message}`, () => {
      const run = { steps, stepCount: steps.length, unresolved: [{ step: "pay" }] };

      assert.equal(failedStepOf(run, { code, message }), step);
    });
});
