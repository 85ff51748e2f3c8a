import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { z } from "zod";

import { task } from "../jobs/task.ts";
import { schedulesOf } from "../schedules/schedule-message.ts";
import { text } from "./reference.ts";
import { workflow, type RunContext } from "./workflow-builder.ts";

interface Order {
  readonly id: string;
  readonly country: "DE" | "FR";
  readonly items: readonly { readonly sku: string; readonly grams?: number }[];
}

const check = task({
  name: "check",
  run: ({ id }: { readonly id: string }) => ({ id, total: 12, lines: [{ sku: "a" }] }),
});
const pay = task({ name: "pay", run: (input: { readonly amount: number }) => input.amount > 0 });
const label = task({ name: "label", run: (input: { readonly sku: string }) => input.sku });
const sweep = task({ name: "sweep", run: () => "clean" });

describe("workflow", () => {
  it("makes the definition that JSON would say", () => {
    const order = workflow({
      name: "order",
      timeoutMs: 60_000,
      steps(flow, { input }: RunContext<Order>) {
        const checked = flow.task("check", check, { id: input.id });
        const paid = flow.task("pay", pay, { amount: checked.output.total }, { maxAttempts: 5 });
        const labels = flow.each("labels", input.items, label, (item) => ({ sku: item.sku }), {
          needs: { paid },
          parallelMax: 3,
        });
        flow.switch("carrier", input.country, {
          DE: (inner) => void inner.task("dhl", "dhl", { sku: checked.output.lines[0]?.sku }),
          default: (inner) => void inner.wait("call", { signal: "called" }),
        });
        return labels.output;
      },
      finally: (flow) => void flow.task("sweep", sweep),
    });

    assert.deepEqual(JSON.parse(JSON.stringify(order)), {
      name: "order",
      timeoutMs: 60_000,
      steps: {
        check: { task: "check", input: { id: "${input.id}" } },
        pay: { task: "pay", input: { amount: "${check.output.total}" }, maxAttempts: 5 },
        labels: {
          task: "label",
          each: "${input.items}",
          input: { sku: "${item.sku}" },
          needs: ["pay"],
          parallelMax: 3,
        },
        carrier: {
          switch: "${input.country}",
          cases: {
            DE: { dhl: { task: "dhl", input: { sku: "${check.output.lines[0].sku}" } } },
            default: { call: { wait: { signal: "called" } } },
          },
        },
      },
      finally: { sweep: { task: "sweep" } },
      output: "${labels.output}",
    });
  });

  it("writes conditions without braces, and texts with them", () => {
    const { steps } = workflow({
      name: "conditions",
      steps(flow, { input }: RunContext<{ readonly n: number; readonly "odd name": string }>) {
        flow.pass("a", text`n is ${input.n}, ${input["odd name"]}`, { if: text`${input.n} > 3` });
        flow.loop("again", (inner) => text`${inner.task<boolean>("ask", "ask").output}`);
      },
    });

    assert.deepEqual(steps, {
      a: { pass: 'n is ${input.n}, ${input["odd name"]}', if: "input.n > 3" },
      again: { loop: { while: "ask.output" }, steps: { ask: { task: "ask" } } },
    });
  });

  it("gives an input function the steps that it needs", () => {
    const { steps } = workflow({
      name: "needs",
      steps(flow) {
        const a = flow.task("a", check, { id: "1" });
        flow.task("b", pay, ({ needs }) => ({ amount: needs.a.output.total }), { needs: { a } });
      },
    });

    assert.deepEqual(steps["b"], {
      task: "pay",
      input: { amount: "${a.output.total}" },
      needs: ["a"],
    });
  });

  it("gives finally the input and the steps", () => {
    const define = (name: string) =>
      workflow({
        name: "last",
        input: z.object({ id: z.string().default("none"), items: z.array(z.number()) }),
        steps: (flow, { input }) => flow.task("pay", pay, { amount: input.items.length }).output,
        finally(flow, { input, step }) {
          flow.task("check", check, { id: input.id }, { if: step<boolean>(name).output });
        },
      });

    assert.deepEqual(define("pay").finally, {
      check: { task: "check", input: { id: "${input.id}" }, if: "pay.output" },
    });
    assert.throws(() => define("paid"), { message: /has no step "paid"/ });
  });

  it("writes compensations, which read the step's output", () => {
    const child = workflow({ name: "child", input: z.string(), steps: () => undefined });
    const { steps } = workflow({
      name: "undo",
      steps(flow, { input }: RunContext<Order>) {
        const a = flow.task("a", check, { id: input.id });
        a.compensate(pay, { amount: a.output.total }, { maxAttempts: 9 });
        flow
          .each("b", input.items, label, (item) => ({ sku: item.sku }))
          .compensate(label, ({ output, item }) => ({ sku: text`${output}/${item.sku}` }));
        flow.task("c", check, { id: "1" }).compensate(child, ({ output }) => output.id);
        flow.http("d", { url: "u" }).compensate(({ output }) => ({ http: { url: output.body } }));
      },
    });

    assert.deepEqual(
      Object.values(steps).map(({ compensate }) => compensate),
      [
        { task: "pay", input: { amount: "${a.output.total}" }, maxAttempts: 9 },
        { task: "label", input: { sku: "${b.output}/${item.sku}" } },
        { workflow: "child", input: "${c.output.id}" },
        { http: { url: "${d.output.body}" } },
      ],
    );
  });

  it("has schedules, which are no part of its definition", () => {
    const nightly = workflow({ name: "nightly", steps: (flow) => flow.pass("a", 1).output });

    nightly.schedule({ cron: "@daily", input: 1 }).schedule({ name: "noon", cron: "0 12 * * *" });

    assert.deepEqual(schedulesOf(nightly), [
      { name: "nightly", task: "workflow:nightly", cron: "@daily", input: 1 },
      { name: "noon", task: "workflow:nightly", cron: "0 12 * * *" },
    ]);
    assert.deepEqual(Object.keys(nightly), ["name", "steps", "output"]);
    assert.throws(() => nightly.schedule({ cron: "@hourly" }), { message: /two schedules/ });
  });

  it("refuses two steps with one name, also in different blocks", () => {
    const twice = () =>
      workflow({
        name: "twice",
        steps(flow) {
          flow.pass("a", 1);
          flow.group("g", (inner) => void inner.pass("a", 2));
        },
      });

    assert.throws(twice, { code: "invalid_argument", message: /two steps have the name "a"/ });
  });

  it("is checked by the compiler", () => {
    const compiled = () =>
      workflow({
        name: "types",
        input: z.object({ id: z.string(), count: z.number() }),
        steps(flow, { input }) {
          const checked = flow.task("a", check, { id: input.id });
          // @ts-expect-error a number in place of a text
          flow.task("b", check, { id: input.count });
          // @ts-expect-error the output has no such member
          flow.task("c", pay, { amount: checked.output.totl });
          // @ts-expect-error the input is missing
          flow.task("d", pay);
          // @ts-expect-error no list
          flow.each("e", input.id, label, () => ({ sku: "a" }));
          // @ts-expect-error a step that is not needed
          flow.task("f", pay, ({ needs }) => ({ amount: needs.b.output.total }), {
            needs: { checked },
          });
          // @ts-expect-error dealyMs is no option
          flow.task("g", pay, { amount: 1 }, { dealyMs: 1 });
          // @ts-expect-error a text in place of a number
          checked.compensate(pay, ({ output }) => ({ amount: output.id }));
          flow.task("h", "known by name", { anything: checked.output });
        },
      });
    assert.equal(typeof compiled, "function");
  });
});
