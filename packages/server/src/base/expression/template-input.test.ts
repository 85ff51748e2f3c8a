import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";

import { tickContext } from "../../schedules/domain/tick-context.ts";
import { readJson } from "../json/exact-json.ts";
import { JSON_DEPTH_MAX } from "../limits.ts";
import { fillSecrets } from "../secret-text.ts";
import { checkTemplate, templateInput } from "./template-input.ts";

const CONTEXT = {
  ...tickContext(
    {
      jobId: "job",
      nominalMs: Date.UTC(2026, 2, 23, 9),
      previousMs: undefined,
      lastSuccessMs: undefined,
    },
    Date.UTC(2026, 2, 23, 9, 1),
    () => Date.UTC(2026, 2, 20, 9),
  ),
  step: { output: { items: [{ id: 7 }] } },
};

describe("templateInput", () => {
  for (const [input, expected] of [
    ["${tick.nominalTime}", "2026-03-23T09:00:00.000Z"],
    [
      "from ${tick.intervalStart} to ${tick.intervalEnd}",
      "from 2026-03-20T09:00:00.000Z to 2026-03-23T09:00:00.000Z",
    ],
    ["${step.output.items[0].id}", 7],
    ["${step.output.items}", [{ id: 7 }]],
    ["item ${step.output.items[0].id}", "item 7"],
    ["items: ${step.output.items}", 'items: [{"id":7}]'],
    ["${tick.previousTime}", null],
    ["${tick.firedMs}", Date.UTC(2026, 2, 23, 9, 1)],
    ["${tick.previousTime == null}", true],
    ["${'a }'}", "a }"],
    ["$${tick.nominalTime} costs $5", "${tick.nominalTime} costs $5"],
    [
      { a: ["${step.output.items[0].id}", 1, null], "${b}": true },
      { a: [7, 1, null], "${b}": true },
    ],
  ] as const) {
    it(`makes ${JSON.stringify(expected)} of ${JSON.stringify(input)}`, () => {
      assert.deepEqual(templateInput(input, CONTEXT), { kind: "input", input: expected });
    });
  }

  it("leaves references to secrets to the lease, and lets no inserted value make one", () => {
    const context = { input: { text: "${secret.a}", items: ["${secret.b}"], half: "${sec" } };
    const filled = (input: unknown) => templateInput(input, context);

    assert.deepEqual(filled("Bearer ${secret.token} $${secret.x}"), {
      kind: "input",
      input: "Bearer ${secret.token} $${secret.x}",
    });
    assert.deepEqual(filled(["${input.text}", "my ${input.text}", "${input.items}"]), {
      kind: "input",
      input: ["$${secret.a}", "my $${secret.a}", ["$${secret.b}"]],
    });
    assert.deepEqual(filled("${input.half}ret.a}"), { kind: "input", input: "$${secret.a}" });
    assert.equal(filled("${secret.${input.items.length}}").kind, "problem");
  });

  it("delivers inserted text unchanged, whatever it looks like", async () => {
    const parts = fc.constantFrom(
      "$",
      "{",
      "}",
      "${secret.",
      "${secret.pay}",
      "pay",
      '"',
      "\u0001",
    );
    const texts = fc.array(parts, { maxLength: 5 }).map((some) => some.join(""));
    const template = ["${a}", "${a}${b}} ${secret.key}", "${object}"];
    await fc.assert(
      fc.property(texts, texts, (a, b) => {
        const context = { a, b, object: { [a]: b } };
        const job = templateInput(template, context);
        const data = templateInput(template, context, { isPlainData: true });

        assert.deepEqual(
          fillSecrets(JSON.stringify(job), new Map([["key", { value: "K", tasks: [] }]]), {
            task: "t",
          }),
          {
            kind: "filled",
            input: JSON.stringify({ kind: "input", input: [a, `${a}${b}} K`, { [a]: b }] }),
            given: [{ name: "key", value: "K" }],
          },
        );
        assert.deepEqual(data, {
          kind: "input",
          input: [a, `${a}${b}} \${secret.key}`, { [a]: b }],
        });
      }),
      { seed: 27, numRuns: 2_000 },
    );
  });

  it("keeps all digits of numbers in the template and in inserted values", () => {
    const input = readJson('{"id":9007199254740993,"note":"${secret.a}"}');
    const template = readJson('[1.10,"${input.id}","/users/${input.id}","${input}"]');

    assert.equal(
      JSON.stringify(templateInput(template, { input })),
      '{"kind":"input","input":[1.10,9007199254740993,"/users/9007199254740993",' +
        '{"id":9007199254740993,"note":"$${secret.a}"}]}',
    );
  });

  it("omits a member that refers to an absent field, unless null is asked for", () => {
    const context = { input: { none: null, items: [] } };
    const absent = { a: "${input.x}", b: "${input.toString.y}", c: "${input.items[0]}" };
    const template = { ...absent, d: "${input.none.x}", e: ["${input.x}"], f: "is ${input.x}" };
    const rest = { d: null, e: [null], f: "is null" };

    assert.deepEqual(templateInput(template, context), { kind: "input", input: rest });
    assert.deepEqual(templateInput("${input.x}", context), { kind: "input", input: null });
    assert.deepEqual(templateInput(template, context, { isAbsentNull: true }), {
      kind: "input",
      input: { a: null, b: null, c: null, ...rest },
    });
  });

  for (const [template, depth, kind] of [
    [["${deep}"], JSON_DEPTH_MAX - 1, "input"],
    [["${deep}"], JSON_DEPTH_MAX, "problem"],
    ["as text: ${deep}", 100_000, "problem"],
    ["${deep == other}", 100_000, "input"],
  ] as const) {
    it(`gives ${kind} for ${JSON.stringify(template)} with ${depth} levels`, () => {
      const text = "[".repeat(depth) + "]".repeat(depth);

      const result = templateInput(template, { deep: readJson(text), other: readJson(text) });

      assert.equal(result.kind, kind);
    });
  }

  it("reads only the properties on the path, and lets their errors pass", () => {
    const step = {
      state: "failed",
      get output(): never {
        throw new RangeError("not loaded");
      },
    };

    assert.deepEqual(templateInput("${step.state}", { step }), { kind: "input", input: "failed" });
    assert.throws(() => templateInput("${step.output.id}", { step }), /not loaded/);
  });

  it("names the place of a reference that is wrong", () => {
    const result = templateInput({ files: ["a", "b ${tock.nominalTime}"] }, CONTEXT);

    assert.deepEqual(result, {
      kind: "problem",
      problem: {
        field: "input.files[1]",
        message: "input.files[1]: expected one of the names tick, step at character 5, got tock",
      },
    });
  });

  it("refuses few references that make a huge input", () => {
    const context = { big: "x".repeat(10_000) };

    const result = templateInput(
      Array.from({ length: 200 }, () => "${big}"),
      context,
    );

    assert.equal(result.kind === "problem" && result.problem.field, "input[104]");
  });

  it("leaves every JSON value without references as it is", async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), (value) => {
        fc.pre(!JSON.stringify(value).includes("${"));
        assert.deepEqual(templateInput(value, CONTEXT), { kind: "input", input: value });
      }),
    );
  });

  it("gives back any text that is escaped", async () => {
    const texts = fc.array(fc.constantFrom("$", "{", "}", "${", "a", "${a}"), { maxLength: 8 });
    await fc.assert(
      fc.property(texts, (parts) => {
        const text = parts.join("");

        const result = templateInput(
          text.replaceAll("${", () => "$${"),
          CONTEXT,
        );

        assert.deepEqual(result, { kind: "input", input: text });
      }),
      { numRuns: 1_000 },
    );
  });
});

describe("checkTemplate", () => {
  it("accepts references whose values are not known yet", () => {
    const input = { a: "${tick.nominalTime > step.output.time && step.output.isReady}" };

    assert.equal(checkTemplate(input, ["tick", "step"]), undefined);
  });

  it("refuses a property that a name never has", () => {
    const properties = { tick: ["nominalTime", "previousTime"] };

    const problem = checkTemplate("at ${tick.time}", ["tick"], properties);

    assert.equal(
      problem?.message,
      "input: expected one of tick.nominalTime, tick.previousTime at character 6, got tick.time",
    );
  });

  for (const [input, message] of [
    ["${tock}", "input: expected one of the names tick at character 3, got tock"],
    ["a ${tick.nominalTime", 'input: expected "}" at character 21, got the end'],
  ] as const) {
    it(`refuses ${input}`, () => assert.equal(checkTemplate(input, ["tick"])?.message, message));
  }
});
