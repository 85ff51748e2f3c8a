import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { format } from "node:util";
import { runInNewContext } from "node:vm";

import { z } from "zod";

import { task } from "../jobs/task.ts";
import { text } from "./reference.ts";
import { workflow } from "./workflow-builder.ts";

const Order = z.object({
  id: z.string(),
  count: z.number(),
  express: z.boolean(),
  items: z.array(z.object({ sku: z.string(), parts: z.array(z.number()) })),
});
const echo = task({ name: "echo", run: (input: unknown) => input });

/** Builds steps from plain JavaScript: Node runs what the compiler would refuse. */
function build(steps: string) {
  return workflow({ name: "w", input: Order, steps: runInNewContext(steps, { text, echo }) });
}

function inputOf(expression: string): unknown {
  const steps = `(flow, { input }) => {
    const a = flow.task("a", echo, null);
    flow.task("b", echo, ${expression});
  }`;
  return build(steps).steps["b"]?.input;
}

function warningsOf(t: TestContext, work: () => unknown): string {
  const { mock } = t.mock.method(process, "emitWarning", () => undefined);
  work();
  return mock.calls.map(({ arguments: [message] }) => String(message)).join("\n");
}

describe("misuse of a reference", () => {
  for (const [expression, message] of [
    ["{ ...input, x: 1 }", /cannot list the fields of input:/],
    ["Object.keys(a.output)", /cannot list the fields of a.output:/],
    ["Object.assign({}, input)", /cannot list the fields/],
    ["(({ id, ...rest }) => rest)(input)", /cannot list the fields/],
    ["'id' in input", /cannot test for a field of input:/],
    ["Object.hasOwn(input, 'id')", /cannot test for a field/],
    ["[...input.items]", /cannot iterate over input.items:.*flow.each/],
    ["Array.from(input.items)", /cannot iterate/],
    ["a.output.cents * 2", /cannot use a.output.cents as a number:/],
    ["-input.count", /as a number/],
    ["input.items.length > 0", /cannot use input.items.length as a number/],
    ["Math.max(input.count, 1)", /as a number/],
    ["input.count + 1", /steps.b.input adds to a reference/],
    ["a.output.cents + 1", /steps.b.input adds to a reference/],
    ["[`${a.output.net}`, a.output.net + a.output.tax]", /steps.b.input\[1\] adds to a reference/],
    ["{ n: input.count + input.items.length }", /steps.b.input.n adds to a reference/],
    ["input.items.map((item) => item.sku)", /cannot call input.items.map:/],
    ["a.output.toUpperCase()", /cannot call a.output.toUpperCase:/],
    ["input.id.length", /cannot read length of input.id, which is a string/],
    ["input.items[input.count]", /cannot use a reference as a key of input.items/],
    ["({ A: 1 })[input.id]", /input.id was converted to a string that no step uses/],
    ["input.count == 5", /input.count was converted to a string that no step uses/],
    ["{ [input.id]: 1 }", /has a reference as a key/],
    ["(input.id = 'x')", /cannot change input:/],
    ["delete input.id", /cannot change input:/],
    ["'/a?id=' + encodeURIComponent(input.id)", /has a URL-encoded reference/],
    ["{ n: parseInt(input.id) }", /steps.b.input.n must be JSON, got NaN/],
    ["[new Date(input.id)]", /steps.b.input\[0\] must be JSON, got .*invalid Date/i],
    ["{ at: () => 1 }", /must be JSON, got the function at/],
    ["new Map([[1, 2]])", /must be JSON, got Map/],
    ["{ a: new Set([1]) }", /must be JSON, got Set/],
    ["{ a: /x/ }", /must be JSON/],
    ["Promise.resolve(1)", /must be JSON, got Promise/],
    ["1n", /must be JSON/],
    ["text`${undefined}`", /text takes references/],
    ["text`${{ id: input.id }}`", /text takes references/],
    ["1, { if: input.id === 'a' }", /steps.b.if must be a condition.*got false/],
    ['1, { if: text`"${input.id}" != "x"` }', /steps.b.if has a reference inside quotes/],
    ["1, { if: `${input.id} == 'no ${input.count}'` }", /inside quotes/],
    ["1, { if: text`'$${input.count}' == ${input.id}` }", /inside quotes/],
    ['1, { if: text`"${a.output["b c"]}" == "x"` }', /inside quotes/],
    [`1, { if: '"\${input.id}" == "x"' }`, /inside quotes/],
    ["1, { needs: { a: a.output } }", /steps.b.needs must hold steps/],
  ] as const) {
    it(`throws: ${expression}`, () => {
      assert.throws(() => inputOf(expression), { code: "invalid_argument", message });
    });
  }

  for (const [steps, message] of [
    ["async (flow) => flow.pass('a', 1).output", /steps must not be async/],
    ["async (flow) => { await flow.pass('a', 1).output; flow.pass('b', 1); }", /must not be async/],
    [
      "(flow) => { flow.group('g', async (g) => { await g.pass('a', 1); g.pass('b', 1); }); }",
      /the steps of "g" must not be async/,
    ],
    ["(flow, { input }) => { flow.pass(input.id, 1); }", /name of a step must be a string/],
    ["(flow) => { flow.loop('l', (l) => { l.pass('a', 1); }); }", /steps.l.loop.while must be/],
    [
      "(flow, { input }) => { flow.switch('s', input.id, { a: () => flow.pass('a', 1) }); }",
      /cannot add step "a" to an outer flow inside the steps of "s"/,
    ],
    [
      "(flow) => { flow.eachSteps('e', [1], (g) => { g.pass('a', 1); flow.pass('b', 1); }); }",
      /cannot add step "b" to an outer flow inside the steps of "e"/,
    ],
    [
      "(flow) => { flow.group('g', (g) => { g.group('h', (h) => { h.pass('a', 1); g.pass('b', 1); }, { if: 'false' }); }); }",
      /cannot add step "b" to an outer flow inside the steps of "h"/,
    ],
    [
      "(flow) => { let kept; flow.group('g', (g) => { kept = g; g.pass('a', 1); }); kept.pass('b', 1); }",
      /cannot add step "b": the function that received its flow has returned/,
    ],
    [
      "(flow) => { let a; flow.group('g', (g) => { a = g.task('a', echo); }); a.compensate(echo); }",
      /cannot add the compensation of "a": the function/,
    ],
    [
      "(flow) => { const a = flow.task('a', echo); flow.group('g', () => { a.compensate(echo); }, { if: 'false' }); }",
      /cannot add the compensation of "a" to an outer flow/,
    ],
    [
      "(flow) => { flow.loop('l', (l) => text`'${l.pass('a', 1).output}' == 'x'`); }",
      /steps.l.loop.while has a reference inside quotes/,
    ],
    [
      `(flow, { input }) => { flow.eachSteps("outer", input.items, (inner, item) => {
        inner.each("parts", item.parts, echo, (part) => [item.sku, part]);
      }); }`,
      /cannot use item.sku of an outer each/,
    ],
  ] as const) {
    it(`throws: ${message.source}`, () => {
      assert.throws(() => build(steps), { code: "invalid_argument", message });
    });
  }

  it("refuses a step of the outer flow inside a group that has no options", () => {
    assert.throws(
      () => build("(flow) => { flow.group('g', (g) => { g.pass('a', 1); flow.pass('b', 2); }); }"),
      /cannot add step "b" to an outer flow/,
    );
  });

  it("throws when a step is added after workflow() has returned", () => {
    const late: (() => unknown)[] = [];
    workflow({ name: "w", steps: (flow) => void late.push(() => flow.pass("a", 1)) });

    assert.throws(() => late[0]?.(), { message: /cannot add step "a"/ });
  });
});

describe("correct use of a reference", () => {
  it("can be printed as console.log does", () => {
    assert.doesNotThrow(() =>
      workflow({
        name: "w",
        input: Order,
        steps: (flow, { input }) => {
          format("the order", input.id, { input });
          flow.pass("a", 1);
        },
      }),
    );
  });

  for (const [expression, input] of [
    ["`order ${input.id}`", "order ${input.id}"],
    ["'order ' + input.count", "order ${input.count}"],
    ["`${input.count}00`", "${input.count}00"],
    ["input.id + 1", "${input.id}1"],
    ["['n' + a.output, `${a.output}00`]", ["n${a.output}", "${a.output}00"]],
    ["[input.id, input.count].join('/')", "${input.id}/${input.count}"],
    ["input.id.toString()", "${input.id}"],
    ["JSON.parse(JSON.stringify({ id: input.id }))", { id: "${input.id}" }],
    ["(({ id }) => id)(input)", "${input.id}"],
    ["input.items.length", "${input.items.length}"],
    ["[a.output.name, a.output.then]", ["${a.output.name}", "${a.output.then}"]],
    ["{ at: new Date(0), absent: undefined }", { at: "1970-01-01T00:00:00.000Z" }],
    ["new (class { id = input.id; method() {} })()", { id: "${input.id}" }],
    ["text`costs $${input.count}`", "costs ${'$'}${input.count}"],
    ["`$${input.count}`", "${'$'}${input.count}"],
    ["'$$' + input.count", "${'$$'}${input.count}"],
    ["text`${'$'}${input.count}`", "${'$'}${input.count}"],
    ["text`$${text`${input.count}`}`", "${'$'}${input.count}"],
    ["JSON.stringify([`$${input.count}`])", `["\${'$'}\${input.count}"]`],
    [
      "[`${input.id}`, '$${input.id}', '${input.id}']",
      ["${input.id}", "$${input.id}", "${input.id}"],
    ],
    ["a", { name: "a", output: "${a.output}", state: "${a.state}", error: "${a.error}" }],
  ] as const) {
    it(`builds without a warning: ${expression}`, (t) => {
      assert.equal(
        warningsOf(t, () => assert.deepEqual(inputOf(expression), input)),
        "",
      );
    });
  }

  for (const [condition, written] of [
    ["`${input.id} == \"it's\" || ${input.id} == '$'`", `input.id == "it's" || input.id == '$'`],
    ['text`${input["it\'s"]} == ${input["it\'s not"]}`', `input["it's"] == input["it's not"]`],
    ["text`${input.id} == ${JSON.stringify('$${a}')}`", 'input.id == "${a}"'],
    [`'input.id == "\${"'`, 'input.id == "${"'],
  ] as const) {
    it(`keeps quoted text in a condition: ${condition}`, () => {
      const { steps } = build(`(flow, { input }) => { flow.pass("a", 1, { if: ${condition} }); }`);

      assert.equal(steps["a"]?.if, written);
    });
  }

  it("takes an async block that awaits nothing", () => {
    const { steps } = build("(flow) => { flow.group('g', async (g) => { g.pass('a', 1); }); }");

    assert.deepEqual(steps, { g: { steps: { a: { pass: 1 } } } });
  });
});

it("takes no reference for a database transaction, although it has every member", () => {
  for (const input of ["a.output", "{ tx: a.output }", "{ transaction: { query: input.id } }"])
    assert.match(JSON.stringify(inputOf(input)), /\$\{/);
});
