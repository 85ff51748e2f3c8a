import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { failedStepOf } from "./failed-step.ts";

describe("the step that the error of a function is about", () => {
  const steps = ["(function)", "handled", "ship", "undo pay"].map(
    (name) => ({ name, state: "failed", kind: "step" }) as const,
  );
  const run = { steps, stepCount: steps.length, unresolved: [{ step: "pay" }] };
  const cases = [
    ["Step ship failed: no", "ship"],
    ["A bug", "(function)"],
    ["Unresolved steps: pay. The run ended because: Step ship failed: no", "ship"],
    [
      "Unresolved steps: pay. Step undo pay failed: x The run ended because: Step ship failed",
      "undo pay",
    ],
    ["Unresolved steps: pay. The run ended because: A bug", "pay"],
  ] as const;

  for (const [message, step] of cases)
    it(`is ${step} for "${message}"`, () => assert.equal(failedStepOf(run, message), step));
});
