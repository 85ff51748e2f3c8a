import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { checkDefinition } from "./check-definition.ts";
import { ConductorWorkflow } from "./definition.ts";

const task = (more: object, name = "a"): object => ({ name, taskReferenceName: name, ...more });
const typed = (type: string, inputParameters = {}): object => task({ type, inputParameters });
const inLoop = (inner: object): object =>
  task({ type: "DO_WHILE", loopCondition: "false", loopOver: [inner] }, "loop");
const inFork = (inner: object): object => task({ type: "FORK_JOIN", forkTasks: [[inner]] }, "fork");

/** Conductor 3.32.1 answers 200. */
const ACCEPTED = {
  "a fork without a JOIN": [inFork(task({}))],
  "a JOIN of a task that does not exist": [task({ type: "JOIN", joinOn: ["none", 1, null] })],
  "an incomplete task in a loop": [inLoop(typed("HTTP"))],
  "an HTTP task with only a method": [typed("HTTP", { method: "GET" })],
  "an HTTP task with a registered template": [task({ type: "HTTP" }, "fetch")],
  "a task definition without a name": [task({ taskDefinition: { retryCount: -1 } })],
  "values of other types": [task({ retryCount: "2", optional: "true", expression: true })],
  "a case that is null": [
    task({ type: "DECISION", caseValueParam: "x", decisionCases: { a: null } }),
  ],
  "any JSONPath": [typed("NOOP", { a: "${workflow.input.l[?(@.n in [1, 2])].sum()}" })],
};

/** Conductor answers 400, but a release of Baton took these. */
const STILL_ACCEPTED = {
  "a task without a name": [{ taskReferenceName: "a" }],
  "a reference to a task that does not exist": [typed("NOOP", { a: "${none.output.x}" })],
  "a reference with a space": [typed("NOOP", { a: "${workflow.input.a b}" })],
  "a SWITCH without an evaluator": [
    task({ type: "SWITCH", expression: "1 +", decisionCases: { a: [] } }),
  ],
  "a SUB_WORKFLOW without its parameters": [typed("SUB_WORKFLOW")],
  "a KAFKA_PUBLISH without a request": [typed("KAFKA_PUBLISH")],
  "a loop with items and no condition": [
    task({ type: "DO_WHILE", items: "${workflow.input.l}", loopOver: [task({}, "b")] }),
  ],
  "a fork without branches": [typed("FORK_JOIN"), task({ type: "JOIN" }, "join")],
  "an until in another format": [typed("WAIT", { until: "2030-07-01T12:00:00Z" })],
  "an optional TERMINATE, and anything after it": [
    task({ type: "TERMINATE", optional: true, inputParameters: { terminationStatus: "FAILED" } }),
    task({ type: "EVENT" }, "b"),
  ],
};

/** Conductor answers 400, or 500 if it cannot read the definition. */
const REFUSED = {
  ...Object.fromEntries(
    "EVENT DECISION SWITCH DYNAMIC FORK_JOIN FORK_JOIN_DYNAMIC HTTP TERMINATE DO_WHILE JSON_JQ_TRANSFORM"
      .split(" ")
      .map((type) => [`a ${type} without parameters`, [typed(type)]]),
  ),
  "an incomplete task in a fork": [inFork(typed("HTTP"))],
  "a reference name that a loop has too": [task({}), inLoop(task({}))],
  "an inline workflow that cannot be read": [
    task({
      type: "SUB_WORKFLOW",
      subWorkflowParam: { workflowDefinition: { name: "a", tasks: 1 } },
    }),
  ],
  "a duration without a unit": [typed("WAIT", { duration: 5 })],
  "both duration and until": [typed("WAIT", { duration: "1s", until: "2030-01-01" })],
  "a broken JSONPath": [typed("NOOP", { a: ["x ${workflow.input.l[?(@.a = 1)]}"] })],
};

function problemsOf(tasks: readonly object[]): readonly unknown[] {
  const templates = (name: string): unknown =>
    name === "fetch" ? { http_request: {} } : undefined;
  return checkDefinition(ConductorWorkflow.parse({ name: "w", tasks }), templates);
}

describe("a definition of Conductor", () => {
  for (const [what, tasks] of Object.entries({ ...ACCEPTED, ...STILL_ACCEPTED })) {
    it(`is accepted with ${what}`, () => assert.deepEqual(problemsOf(tasks), []));
  }

  for (const [what, tasks] of Object.entries(REFUSED)) {
    it(`is refused with ${what}`, () => assert.notDeepEqual(problemsOf(tasks), []));
  }
});
