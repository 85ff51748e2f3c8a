import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { judgeWorkflows, type ConductorHistory, type WorkflowEnd } from "./judge-workflows.ts";

/** The first task ran twice, and the second was given the token of the later execution. */
function aHistory(end: Partial<WorkflowEnd> = {}): ConductorHistory {
  return {
    accepted: new Map([["w", "in"]]),
    executions: [
      { token: "late", workflowId: "w", task: "first", given: "in" },
      { token: "a", workflowId: "w", task: "first", given: "in" },
      { token: "b", workflowId: "w", task: "second", given: "a" },
    ],
    ends: new Map([["w", { status: "COMPLETED", input: "in", first: "a", second: "b", ...end }]]),
  };
}

describe("judgeWorkflows", () => {
  it("accepts a workflow whose outputs came from its own executions", () => {
    assert.deepEqual(judgeWorkflows(aHistory()), []);
  });

  const cases: readonly (readonly [string, ConductorHistory, RegExp])[] = [
    ["is unknown", { ...aHistory(), ends: new Map() }, /is lost/],
    ["still runs", aHistory({ status: "RUNNING" }), /abandoned as RUNNING/],
    [
      "was never acknowledged, and still runs",
      { ...aHistory({ status: "RUNNING" }), accepted: new Map() },
      /abandoned/,
    ],
    ["has another input", aHistory({ input: "other" }), /input of another start/],
    [
      "completed without an execution",
      aHistory({ second: undefined }),
      /no execution of its second/,
    ],
    ["has the output of another task", aHistory({ second: "a" }), /no execution of its second/],
    [
      "changed an output after it was used",
      aHistory({ first: "late" }),
      /second task with a wrong input/,
    ],
  ];
  for (const [what, history, expected] of cases) {
    it(`reports a workflow that ${what}`, () => {
      assert.match(judgeWorkflows(history).join(), expected);
    });
  }
});
