import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { checkWorkflow } from "./check-workflow.ts";

const pass = { pass: 1 };

function problemsOf(workflow: unknown): readonly string[] {
  const checked = checkWorkflow(workflow);
  return checked.kind === "problems" ? checked.problems.map(({ message }) => message) : [];
}

/** A chain, each of whose steps needs the one before it. */
function chain(length: number, first: object = {}): Record<string, object> {
  return Object.fromEntries(
    Array.from({ length }, (_, number) => [
      `s${number}`,
      number === 0 ? { ...pass, ...first } : { ...pass, needs: `s${number - 1}` },
    ]),
  );
}

describe("checkWorkflow", () => {
  const wrong: readonly (readonly [what: string, steps: object, problem: string])[] = [
    [
      "an empty label",
      { a: { task: "t", requires: { gpu: "" } } },
      'steps.a.requires must have names and values of 1 to 128 plain characters, got ""',
    ],
    [
      "a misspelt field",
      { a: { taks: "t" } },
      "steps.a.taks is not a known field: did you mean task?",
    ],
    [
      "a step without an action",
      { a: {} },
      "steps.a must have exactly one action: task, script, jq, http, container, workflow, steps, switch, loop, wait, approval, set, end, pass; got none",
    ],
    [
      "two actions",
      { a: { task: "t", pass: null } },
      "steps.a must have exactly one action: task, script, jq, http, container, workflow, steps, switch, loop, wait, approval, set, end, pass; got task and pass",
    ],
    [
      "an option that would do nothing",
      { a: { pass: 1, queue: "q" } },
      "steps.a.queue is only for steps with task or script or jq or http or container",
    ],
    [
      "a step whose name means a value",
      { null: pass },
      "steps.null needs another name: null is reserved in templates",
    ],
    [
      "a name that no template can say",
      { "a b": pass, b: pass },
      'steps.a b needs a name of letters, digits, _ and -, beginning with a letter or _, got "a b"',
    ],
    [
      "a task that no worker can have",
      { a: { task: "a*" } },
      'steps.a.task must be 1 to 128 characters with a letter or digit, without * and ${, a dash at its beginning and spaces at its ends, got "a*"',
    ],
    [
      "a step that needs one that does not exist",
      { pack: pass, ship: { ...pass, needs: ["pakc"] } },
      "steps.ship.needs[0] names pakc, which does not exist: did you mean pack?",
    ],
    [
      "a step that needs one inside of a unit",
      { block: { optional: true, steps: { inner: pass } }, b: { ...pass, needs: "inner" } },
      "steps.b.needs names inner, which is on the other side of block, which is no plain group",
    ],
    [
      "a step that needs the group around it",
      { block: { steps: { inner: { ...pass, needs: "block" } } } },
      "steps.block.steps.inner.needs names block, which is around or inside this step",
    ],
    [
      "a step that needs itself",
      { a: { ...pass, needs: "a" } },
      "steps.a.needs names a, which is around or inside this step",
    ],
    [
      "a loop that reads a step after it",
      {
        l: { loop: { items: [1] }, steps: { a: { pass: "${b.output}" } } },
        b: { ...pass, needs: "l" },
      },
      "steps.l.needs is a cycle, in which no step can start: l needs b needs l",
    ],
    [
      "a compensation that does nothing",
      { a: { ...pass, compensate: { input: 1 } } },
      "steps.a.compensate must have one action: task, script, jq, http, container or workflow; got none",
    ],
    [
      "a compensation that reads a later step",
      {
        a: { ...pass, compensate: { task: "t", input: "${b.output}" } },
        b: { ...pass, needs: "a" },
      },
      "steps.a.needs is a cycle, in which no step can start: a needs b needs a",
    ],
    [
      "a broken reference in an item, once",
      { all: { each: [1], steps: { a: { pass: "${b.id}" } } }, b: pass },
      "steps.all.steps.a.pass refers to b.id, which steps do not have: did you mean b.output.id?",
    ],
    [
      "a reference to a step that does not exist",
      { order: pass, b: { pass: { x: ["${odrer.output}"] } } },
      "steps.b.pass.x[0] refers to odrer, which does not exist: did you mean order?",
    ],
    [
      "a reference past the output",
      { a: pass, b: { pass: "${a.id}" } },
      "steps.b.pass refers to a.id, which steps do not have: did you mean a.output.id?",
    ],
    [
      "a broken reference in a request",
      { a: { http: { url: "${b." } } },
      "steps.a.http.url is not a valid template: expected a name at character 5, got the end",
    ],
    [
      "a condition in braces",
      { a: { pass: 1, if: "${input.x}" } },
      "steps.a.if is not a valid condition: write it without ${ and }",
    ],
    [
      "a cycle, as its path",
      {
        a: { ...pass, needs: "c" },
        b: { ...pass, needs: "a" },
        c: { ...pass, needs: "b" },
        d: pass,
      },
      "steps.a.needs is a cycle, in which no step can start: a needs c needs b needs a",
    ],
    [
      "a cycle of references",
      { a: { pass: "${b.output}" }, b: { pass: "${a.output}" } },
      "steps.a.needs is a cycle, in which no step can start: a needs b needs a",
    ],
    [
      "a step behind the end of the run",
      { a: { end: { state: "failed" } }, b: { ...pass, needs: "a" } },
      "steps.b can never run: it comes after a, which ends the run",
    ],
    [
      "a need that is no name",
      { a: pass, b: { ...pass, needs: [1, "a"] } },
      "steps.b.needs[0] must be text, got 1",
    ],
    [
      "a step that is no object, but not those that need it",
      { a: null, b: { ...pass, needs: "a" } },
      "steps.a must be an object, got null",
    ],
    [
      "a duration without a unit, once",
      { a: { wait: { for: JSON.rawJSON("5.0") } } },
      "steps.a.wait.for must be a duration such as 90s, 1h30m or 2d, got 5; for milliseconds, use forMs",
    ],
    ["10,001 steps", chain(10_001), "steps must be at most 10000 steps, got 10001"],
  ];
  it("refuses a step that reads itself, and variables that an item would lose", () => {
    const steps = {
      a: { pass: "${a.output}" },
      all: { each: [1], steps: { b: { set: { x: 1 } } } },
    };

    const checked = checkWorkflow({ name: "w", steps });

    assert.deepEqual(checked.kind === "problems" && checked.problems.map((one) => one.message), [
      "steps.all.steps.b.set has no effect inside each: items share no variables. Use the outputs of the items",
      "steps.a refers to a, which cannot have ended when this step starts",
    ]);
  });

  for (const [what, steps, problem] of wrong) {
    it(`refuses ${what}`, () => {
      assert.deepEqual(problemsOf({ name: "w", steps }), [problem]);
    });
  }

  it("tells problems of shape and meaning at once", () => {
    const steps = { a: { task: "t", maxAttempts: "many" }, b: { pass: "${c.output}" } };

    assert.deepEqual(problemsOf({ steps }), [
      "name is missing",
      'steps.a.maxAttempts must be a whole number from 1 to 1000, got "many"',
      "steps.b.pass refers to c, which does not exist",
    ]);
  });

  it("tells no more than 100 problems", () => {
    const steps = Object.fromEntries(
      Array.from({ length: 10_000 }, (_, n) => [`s${n}`, { no: 1 }]),
    );

    assert.equal(problemsOf({ name: "w", steps }).length, 100);
  });

  it("takes a chain of 10,000 steps, and finds the cycle when it is closed", () => {
    assert.deepEqual(problemsOf({ name: "w", steps: chain(10_000) }), []);
    const [cycle = ""] = problemsOf({ name: "w", steps: chain(10_000, { needs: "s9999" }) });
    assert.match(
      cycle,
      /^steps\.s0\.needs is a cycle, .*: s0 needs s9999 needs s9998 .* needs … needs s0$/,
    );
  });

  it("takes the options of jobs for every step that runs one", () => {
    const steps = {
      a: { script: "input.n", input: { n: 1 }, maxAttempts: 2 },
      b: { jq: ".n", input: { n: 1 }, each: "${input}" },
      c: { http: { url: "http://localhost" }, queue: "q" },
    };

    assert.deepEqual(problemsOf({ name: "w", steps }), []);
  });

  it("takes null as the output of a step that does nothing", () => {
    assert.deepEqual(problemsOf({ name: "w", steps: { a: { pass: null } } }), []);
  });
});
