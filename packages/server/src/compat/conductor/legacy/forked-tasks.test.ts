import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { joinForked, planFork } from "./forked-tasks.ts";

const inline = { evaluatorType: "javascript", expression: "$.n" };

describe("a dynamic fork", () => {
  it("runs tasks with the inputs that stand under their reference names", () => {
    const tasks = [
      { name: "resize", taskReferenceName: "one", inputParameters: { width: 1, height: 2 } },
      {
        name: "child",
        taskReferenceName: "two",
        type: "SUB_WORKFLOW",
        subWorkflowParam: { name: "w", version: 3 },
      },
      { name: "calc", taskReferenceName: "three", type: "INLINE", inputParameters: inline },
    ];
    const plan = planFork({ tasks, inputs: { one: { width: 5 }, three: { n: 4 } } });
    assert.deepEqual(plan.tasks, [
      { ref: "one", type: "SIMPLE", name: "resize", input: { width: 5, height: 2 } },
    ]);
    assert.deepEqual(plan.workflows, [
      { ref: "two", type: "SUB_WORKFLOW", name: "w", version: 3, input: {} },
    ]);
    assert.deepEqual(
      plan.system.map(({ ref, name }) => [ref, name]),
      [["three", "script"]],
    );
  });

  it("runs one task or workflow for each of many inputs", () => {
    const given = { reference: "fork", forkTaskInputs: [{ a: 1 }, "text"] };
    assert.deepEqual(planFork({ ...given, forkTaskName: "resize" }).tasks, [
      { ref: "_resize_0", type: "SIMPLE", name: "resize", input: { a: 1, __index: 0 } },
      { ref: "_resize_1", type: "SIMPLE", name: "resize", input: { input: "text", __index: 1 } },
    ]);
    const { workflows } = planFork({
      ...given,
      forkTaskWorkflow: "child",
      forkTaskWorkflowVersion: 2,
    });
    assert.deepEqual(
      workflows.map(({ name, version }) => [name, version]),
      [
        ["child", 2],
        ["child", 2],
      ],
    );
  });

  it("takes the list in which each task has its own input", () => {
    const dynamicTasks = [{ taskName: "resize", referenceName: "one", input: { a: 1 } }];
    assert.deepEqual(planFork({ joinTasks: { dynamicTasks } }).tasks, [
      { ref: "one", type: "SIMPLE", name: "resize", input: { a: 1 } },
    ]);
  });

  for (const [what, tasks, message] of [
    ["what is no list", { a: 1 }, /must be a list, got {"a":1}/],
    ["a task without a reference name", [{ name: "x" }], /reference names, got {"name":"x"}/],
    [
      "a task that is more than one job",
      [{ taskReferenceName: "s", type: "FORK_JOIN" }],
      /cannot run the FORK_JOIN s/,
    ],
  ] as const) {
    it(`refuses ${what}`, () => {
      assert.throws(() => planFork({ tasks }), { code: "invalid_fork", message });
    });
  }

  it("gives the outputs by reference names, as their types have them", () => {
    const tasks = [
      { name: "resize", taskReferenceName: "one" },
      { name: "calc", taskReferenceName: "two", type: "INLINE", inputParameters: inline },
    ];
    const joined = joinForked({
      forked: planFork({ tasks }),
      tasks: [{ ok: true }],
      system: [7],
      workflows: [],
    });
    assert.deepEqual(joined, { one: { ok: true }, two: { result: 7 } });
  });
});
