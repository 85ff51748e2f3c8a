import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { RETRY_MAX_MS_MAX } from "../../../base/limits.ts";
import { checkWorkflow } from "../../../workflows/domain/check-workflow.ts";
import type { StepDefinition, WorkflowDefinition } from "../../../workflows/domain/definition.ts";
import { ConductorWorkflow } from "./definition.ts";
import { translateWorkflow } from "./translate-workflow.ts";

type Task = Readonly<Record<string, unknown>>;

const task = (type: string, taskReferenceName: string, more: object = {}): Task => ({
  ...{ name: taskReferenceName, taskReferenceName, type },
  ...more,
});

const translated = (tasks: readonly Task[], more: object = {}) =>
  translateWorkflow(ConductorWorkflow.parse({ name: "w", version: 2, tasks, ...more }), undefined);

/** The definition, which Baton accepts. */
function definition(tasks: readonly Task[], more: object = {}): WorkflowDefinition {
  const result = translated(tasks, more);
  assert.ok(result.kind === "definition", JSON.stringify(result));
  const checked = checkWorkflow(result.definition);
  assert.ok(checked.kind === "definition", JSON.stringify(checked));
  return result.definition;
}

function problems(tasks: readonly Task[], more: object = {}): readonly string[] {
  const result = translated(tasks, more);
  return result.kind === "problems" ? result.problems.map(({ message }) => message) : [];
}

/** The input of the second of two tasks whose first has an output. */
function inputOf(value: unknown): unknown {
  const { steps } = definition([
    task("SIMPLE", "first", { inputParameters: { id: "${workflow.input.id}", count: 3 } }),
    task("SIMPLE", "second", { inputParameters: { value } }),
  ]);
  return steps["second"]?.input;
}

describe("references of Conductor", () => {
  for (const [given, expected] of [
    ["${workflow.input.user.name}", "${input.user.name}"],
    ["${workflow.input['first name']}", '${input["first name"]}'],
    ["${workflow.variables.total}", "${variables.total}"],
    ["${workflow.workflowId}", "${run.id}"],
    ["${workflow.correlationId}", "${run.correlationId}"],
    ["${workflow.workflowType} ${workflow.version}", "w 2"],
    ["${first.output.items[0].id}", "${first.output.items[0].id}"],
    ["no ${first.output.n} of ${workflow.input.m}", "no ${first.output.n} of ${input.m}"],
    ["${first.input.id}", "${input.id}"],
    ["${first.input.count}", 3],
    ["${nothing.output.x}", null],
    ["${workflow.secrets.KEY}", "${secret.KEY}"],
    ["$${literal}", "$${literal}"],
    ["${first.output.a", "$${first.output.a"],
    ["${first.status}", "${path__1.output}"],
    ["${first.output.${workflow.input.key}.a}", "${path__1.output}"],
  ] as const) {
    it(`translates ${given}`, () => {
      assert.deepEqual(inputOf(given), { value: expected });
    });
  }

  it("searches with a step of its own where a reference is more than names", () => {
    const { steps } = definition([
      task("SIMPLE", "first"),
      task("SIMPLE", "second", { inputParameters: { ids: "${first.output.items[*].id}" } }),
    ]);
    assert.deepEqual(steps["second"]?.input, { ids: "${path__1.output}" });
    assert.deepEqual(steps["path__1"]?.needs, ["first"]);
  });

  for (const [given, reason] of [
    ["${first.output.items.sum()}", "uses unsupported JSONPath syntax"],
    ["${first.retryCount}", "first.retryCount is neither output nor input"],
  ] as const) {
    it(`refuses ${given}`, () => {
      const tasks = [
        task("SIMPLE", "first"),
        task("SIMPLE", "second", { inputParameters: { value: given } }),
      ];
      const [problem = ""] = problems(tasks);
      assert.ok(problem.includes(reason), problem);
    });
  }
});

describe("tasks of Conductor", () => {
  const step = (one: Task): StepDefinition | undefined =>
    definition([one]).steps[String(one["taskReferenceName"])];

  it("become steps that need the one before", () => {
    const { steps } = definition([task("SIMPLE", "a"), task("SIMPLE", "b"), task("SIMPLE", "c")]);
    assert.deepEqual(
      Object.entries(steps).map(([name, { needs }]) => [name, needs]),
      [
        ["a", undefined],
        ["b", ["a"]],
        ["c", ["b"]],
      ],
    );
  });

  it("have the retries of their own definition", () => {
    const taskDefinition = { name: "a", retryCount: 4, retryLogic: "LINEAR_BACKOFF" };
    const { maxAttempts, retry } = step(task("SIMPLE", "a", { taskDefinition })) ?? {};
    assert.deepEqual(
      [maxAttempts, retry],
      [
        5,
        {
          strategy: "linear",
          baseMs: 60_000,
          maxMs: RETRY_MAX_MS_MAX,
          jitter: "none",
          isTimeoutFatal: true,
        },
      ],
    );
  });

  it("are tried again after a minute when they have only a retryCount", () => {
    assert.equal(
      step(task("SUB_WORKFLOW", "a", { retryCount: 1 }))?.attempts?.retry.baseMs,
      60_000,
    );
  });

  it("wait for a duration, for an instant, or for a person", () => {
    const wait = (inputParameters: object) => step(task("WAIT", "w", { inputParameters }))?.wait;
    assert.deepEqual(wait({ duration: "1 hour 2 m 3s" }), { forMs: 3_723_000, signal: "w" });
    assert.deepEqual(wait({ until: "2030-01-31 12:00" }), {
      until: "2030-01-31T12:00:00Z",
      signal: "w",
    });
    assert.deepEqual(wait({}), { signal: "w" });
  });

  it("repeat by a condition of Baton where it is simple, else by a script", () => {
    const loop = (loopCondition: string) =>
      step(task("DO_WHILE", "loop", { loopCondition, loopOver: [task("SIMPLE", "body")] }));
    assert.equal(loop("$.loop['iteration'] < 3")?.loop?.while, "loop.iteration < 3");
    const scripted = loop("$.body.done !== true");
    assert.equal(scripted?.loop?.while, "loop__condition.output == true");
    assert.equal(scripted?.steps?.["loop__condition"]?.task, "script");
  });

  it("keep template literals in their scripts", () => {
    const expression = "`${$.a}`";
    const more = {
      evaluatorType: "javascript",
      expression,
      decisionCases: { b: [task("NOOP", "n")] },
    };
    const { steps } = definition([task("SWITCH", "a", { inputParameters: { a: "b" }, ...more })]);
    const input = { code: "const $ = input; `$${$.a}`", input: { a: "b" }, timeoutMs: 4_000 };
    assert.deepEqual(steps["a__case"]?.input, input);
  });

  it("may have reference names that Baton's templates do not allow", () => {
    const { steps } = definition([
      task("SIMPLE", "1st-task"),
      task("SIMPLE", "input", { inputParameters: { a: "${1st-task.output.a}" } }),
    ]);
    assert.deepEqual(steps["input_2"]?.input, { a: "${_1st-task.output.a}" });
  });

  for (const [tasks, expected] of [
    [[task("EVENT", "e"), task("NOOP", "n")], "e needs a sink such as conductor"],
    [
      [task("SIMPLE", "a"), task("SIMPLE", "a")],
      "a must be the reference name of one task, got several",
    ],
    [[task("FORK_JOIN", "f", { forkTasks: [] })], "f must be followed by a JOIN"],
    [
      [task("WAIT", "w", { inputParameters: { duration: "soon" } })],
      'w needs a duration such as 1 h 30 m, got "soon"',
    ],
    [[task("TERMINATE", "t")], "t needs a terminationStatus of COMPLETED, FAILED, TERMINATED"],
  ] as const) {
    it(`are refused when ${expected}`, () => {
      assert.deepEqual(problems(tasks), [expected]);
    });
  }
});
