import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";

import { evaluateExpression } from "../expression/evaluate-expression.ts";
import { COMPARISONS, parseExpression } from "../expression/parse-expression.ts";
import { canonicalJson, readJson } from "./exact-json.ts";

const SCALE = 40;

/** A number's text, and its value times 10^SCALE. */
function spell(units: bigint, zeros: number, places: number, exponent: number) {
  const digits = String((units < 0n ? -units : units) * 10n ** BigInt(zeros));
  const padded = digits.padStart(places + 1, "0");
  const point = padded.length - places;
  const fraction = places === 0 ? "" : `.${padded.slice(point)}`;
  return {
    text: `${units < 0n ? "-" : ""}${padded.slice(0, point)}${fraction}${exponent === 0 ? "" : `e${exponent}`}`,
    value: units * 10n ** BigInt(SCALE + zeros - places + exponent),
  };
}

/** Two numbers that are often equal, or too close for doubles to tell apart. */
const pairs = fc
  .record({
    units: fc.oneof(fc.bigInt(-20n, 20n), fc.bigInt(-(2n ** 80n), 2n ** 80n)),
    distance: fc.bigInt(-1n, 1n),
    places: fc.nat(20),
    zeros: fc.nat(3),
    shift: fc.nat(3),
    exponent: fc.constantFrom(0, 0, -9, 7, 400),
  })
  .map(({ units, distance, places, zeros, shift, exponent }) => ({
    a: spell(units, 0, places, exponent),
    b: spell(units + distance, zeros, places + zeros + shift, exponent + shift),
  }));

function evaluate(expression: string, json: string): unknown {
  return evaluateExpression(parseExpression(expression), { v: readJson(json) });
}

describe("exact numbers", () => {
  it("are written as they were read, and compare by value", async () => {
    await fc.assert(
      fc.property(pairs, fc.string({ unit: "binary" }), ({ a, b }, note) => {
        const json = `{"note":${JSON.stringify(note)},"a":[${a.text}],"b":[${b.text}]}`;
        const [x, y] = [a.value, b.value];
        const truth = {
          "==": x === y,
          "!=": x !== y,
          "<": x < y,
          "<=": x <= y,
          ">": x > y,
          ">=": x >= y,
        };

        assert.equal(JSON.stringify(readJson(json)), json);
        assert.equal(JSON.stringify(readJson(` ${a.text}`)), a.text);
        for (const operator of COMPARISONS) {
          assert.equal(evaluate(`v.a[0] ${operator} v.b[0]`, json), truth[operator]);
          assert.equal(evaluate(`v.a[0] ${operator} ${b.text}`, json), truth[operator]);
        }
        assert.equal(evaluate("v.a == v.b", json), x === y);
        assert.equal(canonicalJson(readJson(a.text)) === canonicalJson(readJson(b.text)), x === y);
        assert.equal(evaluate(`v == ${canonicalJson(readJson(b.text))}`, b.text), true);
      }),
      { seed: 27, numRuns: 2_000 },
    );
  });

  for (const [expression, json, expected] of [
    ["v == 0", "-0.0", true],
    ["v == 007", "7.0", true],
    ["v > 0", "1e-999999999999999999999", true],
    ["v < 1e999999999999999999999", "1e999999999999999999998", true],
    ["v == 10e999999999999999999998", "1e999999999999999999999", true],
    ["v.rawJSON", "1.0", null],
    ["v[0] == v[1]", '[1.0,{"rawJSON":"1.0"}]', false],
    ["v[0] == v[1]", '[{"a":1.0,"constructor":2},{"constructor":2,"a":1}]', true],
    ["v[0] == v[1]", '[{"toString":null},{"valueOf":null}]', false],
    ["v[0] == v[1]", "[[],{}]", false],
  ] as const) {
    it(`make ${expression} ${expected} for ${json}`, () => {
      assert.equal(evaluate(expression, json), expected);
    });
  }
});
