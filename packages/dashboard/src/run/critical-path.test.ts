import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { aStep } from "../../test/a-step.ts";
import { criticalPath } from "./critical-path.ts";
import { stepTree } from "./step-tree.ts";

describe("criticalPath", () => {
  it("goes back from the last step, each time to the one that it waited for longest", () => {
    const tree = stepTree([
      aStep("short", { from: 0, to: 5 }),
      aStep("long", { from: 0, to: 50 }),
      aStep("beside", { from: 5, to: 20, needs: ["short"] }),
      aStep("join", { from: 50, to: 60, needs: ["short", "long"] }),
    ]);

    assert.deepEqual([...criticalPath(tree, 60).names], ["join", "long"]);
  });

  it("goes through blocks, and from the steps for the end to the others", () => {
    const tree = stepTree([
      aStep("first", { from: 0, to: 10 }),
      aStep("block", { kind: "group", from: 10, to: 40, needs: ["first"] }),
      aStep("inner", { from: 10, to: 40, block: "block" }),
      aStep("unlock", { from: 40, to: 45, isFinally: true }),
    ]);

    assert.deepEqual([...criticalPath(tree, 45).names], ["unlock", "inner", "first"]);
  });

  it("leads through the compensations in the order in which they ran", () => {
    const tree = stepTree([
      aStep("ship", { from: 0, to: 10 }),
      aStep("unlock", { from: 30, to: 40, isFinally: true }),
      aStep("a.compensate", { from: 20, to: 30, isFinally: true, compensates: "a" }),
      aStep("b.compensate", { from: 10, to: 20, isFinally: true, compensates: "b" }),
    ]);

    const { names } = criticalPath(tree, 40);

    assert.deepEqual([...names], ["unlock", "a.compensate", "b.compensate", "ship"]);
  });

  it("tells waiting from work", () => {
    const jobStartedAt = new Date(30).toISOString();
    const tree = stepTree([
      aStep("approve", { kind: "approval", from: 0, to: 20 }),
      aStep("pay", { from: 20, to: 60, needs: ["approve"], jobId: "j", attempt: 1, jobStartedAt }),
    ]);

    const { waitedMs, queuedMs } = criticalPath(tree, 60);

    assert.deepEqual([waitedMs, queuedMs], [20, 10]);
  });

  it("has no step before anything has started", () => {
    assert.equal(criticalPath(stepTree([aStep("a")]), 0).names.size, 0);
  });
});
