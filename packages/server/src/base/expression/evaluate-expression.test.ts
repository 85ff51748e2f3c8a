import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";

import { evaluateExpression } from "./evaluate-expression.ts";
import { COMPARISONS, ExpressionError, parseExpression } from "./parse-expression.ts";

const CONTEXT = {
  step: {
    output: { items: [{ id: 7 }, { id: 8 }], "odd name": true, none: null },
    state: "failed",
  },
  count: 3,
};

function evaluate(text: string): unknown {
  return evaluateExpression(parseExpression(text), CONTEXT);
}

/** An expression with the value that JavaScript gives it. */
interface Sample {
  readonly text: string;
  readonly value: boolean;
}

const numbers = fc.integer({ min: -5, max: 5 });
const { sample } = fc.letrec<{ sample: Sample }>((tie) => ({
  sample: fc.oneof(
    { maxDepth: 6, withCrossShrink: true },
    fc.tuple(numbers, fc.constantFrom(...COMPARISONS), numbers).map(([a, operator, b]) => ({
      text: `${a} ${operator} ${b}`,
      value: { "==": a === b, "!=": a !== b, "<": a < b, "<=": a <= b, ">": a > b, ">=": a >= b }[
        operator
      ],
    })),
    fc.boolean().map((value) => ({ text: String(value), value })),
    tie("sample").map(({ text, value }) => ({ text: `!(${text})`, value: !value })),
    fc
      .tuple(tie("sample"), tie("sample"))
      .map(([a, b]) => ({ text: `(${a.text}) && (${b.text})`, value: a.value && b.value })),
    fc.tuple(tie("sample"), tie("sample"), tie("sample")).map(([a, b, c]) => ({
      // Without parentheses && binds more closely, and comparisons more closely than both.
      text: `(${a.text}) || (${b.text}) && (${c.text})`,
      value: a.value || (b.value && c.value),
    })),
  ),
}));

describe("expressions", () => {
  for (const [text, value] of [
    ["step.output.items[0].id", 7],
    ["step.output.items", [{ id: 7 }, { id: 8 }]],
    ["step.output.items.length", 2],
    ['step.output["odd name"]', true],
    ["step.output.items[2].id.more", null],
    ["step.output.none == null", true],
    ["step.constructor", null],
    ["step.__proto__.polluted", null],
    ["count >= 3 && step.state == 'failed'", true],
    ["1 == 2 || 1 < 2", true],
    ["!step.output.missing", true],
    ['"b" > "a"', true],
    ['1 == "1"', false],
    ["step.output.items[0] == step.output.items[1]", false],
    [String.raw`"say \"hi\""`, 'say "hi"'],
    ["-1.5e2", -150],
  ] as const) {
    it(`${text} is ${JSON.stringify(value)}`, () => assert.deepEqual(evaluate(text), value));
  }

  for (const [text, position, message] of [
    ["", 0, "expected a reference, a value or ( at character 1, got the end"],
    ["count ==", 8, "expected a reference, a value or ( at character 9, got the end"],
    ["count + 1", 6, 'expected a reference, a value or an operator at character 7, got "+"'],
    ["count 1", 6, 'expected an operator or the end at character 7, got "1"'],
    ["(count", 6, 'expected ")" at character 7, got the end'],
    ["step.output[-1]", 12, 'expected an index or a name in quotes at character 13, got "-"'],
    ["1 < 2 < 3", 6, 'expected an operator or the end at character 7, got "<"'],
    ["'open", 0, 'expected a reference, a value or an operator at character 1, got "\'"'],
    ["step.f()", 6, 'expected an operator or the end at character 7, got "("'],
    ["stop.state", 0, "expected one of the names step, count at character 1, got stop"],
    [
      "count < '4'",
      6,
      "expected two numbers or two strings around < at character 7, got a number and text",
    ],
    ["true && count", 5, "expected true or false for the operator at character 6, got a number"],
    [
      `${"(".repeat(40)}1${")".repeat(40)}`,
      33,
      'expected at most 32 nested parentheses and negations at character 34, got "("',
    ],
    [
      `${" ".repeat(1_001)}1`,
      0,
      'expected an expression of at most 1000 characters at character 1, got " "',
    ],
  ] as const) {
    it(`refuses ${text.trim().slice(0, 40) || "nothing"}: ${message}`, () => {
      assert.throws(
        () => evaluate(text),
        (error) =>
          error instanceof ExpressionError &&
          error.position === position &&
          error.message === message,
      );
    });
  }

  it("compare and combine as JavaScript does", async () => {
    await fc.assert(
      fc.property(
        sample.filter(({ text }) => text.length <= 1_000),
        ({ text, value }) => {
          assert.equal(evaluate(text), value);
        },
      ),
      { numRuns: 1_000 },
    );
  });

  it("have a value or an error with a position, whatever the text", async () => {
    const tokens = fc.constantFrom(
      ..."step . output [ ] 0 ( ) ! && || == < 'a' \" count null -1 } ${ é".split(" "),
      " ",
    );
    const texts = fc.oneof(
      fc.string(),
      fc.array(tokens, { maxLength: 12 }).map((parts) => parts.join("")),
    );
    await fc.assert(
      fc.property(texts, (text) => {
        let position = 0;
        try {
          evaluate(text);
        } catch (error) {
          position = error instanceof ExpressionError ? error.position : Number.NaN;
        }
        assert.ok(position >= 0 && position <= text.length);
      }),
      { numRuns: 3_000 },
    );
  });
});
