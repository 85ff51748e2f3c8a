import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { runInNewContext } from "node:vm";

import * as v from "valibot";
import { z } from "zod";

import { task } from "../jobs/task.ts";
import { text } from "./reference.ts";
import { workflow } from "./workflow-builder.ts";
import { validatedInput } from "./workflow-input.ts";

const Payment = z.object({
  id: z.string().refine((id) => id !== "A1"),
  amount: z.number().transform((euros) => euros * 100),
});
const check = task({ name: "check", input: Payment, run: (payment) => payment });
const CHECK = `const c = flow.task("c", check, input);`;

function build(body: string, input: z.ZodType = Payment) {
  const steps = runInNewContext(`(flow, { input }) => { ${body} }`, { text, check });
  return workflow({ name: "w", input, steps });
}

describe("a graph whose first task has its validator", () => {
  for (const body of [
    `${CHECK} flow.task("pay", "pay", c.output.amount)`,
    `${CHECK} flow.task("pay", "pay", { id: input.id, cents: c.output.amount })`,
    `${CHECK} flow.group("g", (g) => g.pass("a", input.id), { needs: { c } })`,
    `${CHECK} c.compensate(check, input); flow.pass("independent", 1)`,
    `flow.task("c", check, { id: input.id, amount: input.amount })`,
  ])
    it(`takes every start: ${body}`, async () => {
      const graph = build(body);
      const input = '{"id":"A2","amount":5}';

      assert.equal(graph.needsValidator, undefined);
      assert.equal(await validatedInput(graph, input), input);
    });

  for (const body of [
    `${CHECK} flow.pass("early", input.id)`,
    `const c = flow.task("c", check, input, { optional: true }); flow.pass("a", c.output)`,
    `${CHECK} flow.pass("a", input.amount, { needs: { c } })`,
    `${CHECK} flow.pass("a", c.output, { if: text\`\${input.amount} > 100\` })`,
    `${CHECK} return input`,
  ])
    it(`still needs the validator at the start: ${body}`, () => {
      assert.equal(build(body).needsValidator, true);
    });
});

describe("a graph that reads its input directly", () => {
  for (const [what, input] of [
    ["a refinement", z.object({ id: z.string().refine((id) => id !== "a") })],
    ["trim", z.object({ ids: z.array(z.string().trim()).optional() })],
    ["a lazy refinement", z.lazy(() => z.string().refine(Boolean))],
    ["no JSON Schema", z.object({ at: z.date() })],
    ["a computed default", z.object({ id: z.string().default(() => crypto.randomUUID()) })],
  ] as const)
    it(`needs a validator with ${what}`, () => {
      const graph = build(`flow.pass("a", input)`, input);

      assert.equal(graph.needsValidator, true);
      assert.doesNotMatch(JSON.stringify(graph), /default/);
    });

  it("needs a validator of a library that gives no JSON Schema", () => {
    const graph = workflow({ name: "w", input: v.string(), steps: () => undefined });

    assert.equal(graph.needsValidator, true);
  });

  it("needs no validator for bounds, formats and constant defaults", () => {
    const input = z.object({ to: z.email(), n: z.int().min(1).default(1), type: z.enum(["pipe"]) });

    assert.equal(build(`flow.pass("a", input)`, input).needsValidator, undefined);
  });

  it("refuses an input whose transform a step would miss", async () => {
    const graph = build(`flow.task("pay", "pay", input.amount)`);

    await assert.rejects(validatedInput(graph, '{"id":"A2","amount":5}'), {
      code: "invalid_input",
      message: /input.amount/,
    });
  });

  it("refuses an input without a field that only the validator adds", async () => {
    const input = z.object({ n: z.number() }).transform(({ n }) => ({ n, cents: n * 100 }));

    await assert.rejects(validatedInput(build(`flow.pass("a", input.cents)`, input), '{"n":5}'), {
      message: /input.cents/,
    });
  });

  it("gets no schedule and no event that could never start it", () => {
    const options = { name: "w", input: z.string().trim(), steps: () => undefined };

    assert.throws(() => workflow(options).schedule({ cron: "@daily", input: "a" }), /validator/);
    assert.throws(() => workflow({ ...options, on: "order.placed" }), /validator/);
  });
});
