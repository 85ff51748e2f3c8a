import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { z } from "zod";

import { validate } from "../base/schema.ts";
import { integerProblem, readValue, stringifyValue } from "./large-integers.ts";

const ID = "9007199254740993";
const UNCHOSEN = { largeIntegers: undefined, owner: "the task" };

describe("a large integer", () => {
  it("keeps its digits from reading to writing, and is told from strings and decimals", () => {
    const json = `{"é":"\\",${ID}","__proto__":[-${ID},{"a":${ID}}],"b":0.30000000000000004}`;

    assert.equal(stringifyValue(readValue(json)), json);
    assert.equal(readValue(` ${ID} `), BigInt(ID));
    assert.equal(readValue(ID, "round"), Number(ID));
  });

  it("is found at every offset, also behind shorter numbers", () => {
    for (let length = 0; length < 40; length += 1) {
      const json = `["${"x".repeat(length)}",${"7".repeat((length % 15) + 1)},${ID}]`;

      assert.equal(stringifyValue(readValue(json)), json);
    }
  });

  it("is named with its place and the remedy", () => {
    assert.match(
      integerProblem("input", `{"users":[1,{"id":${ID}}]}`, UNCHOSEN) ?? "",
      /^input.users\[1\].id is 9007199254740993, .*give the task the option largeIntegers/,
    );
  });

  it("is no problem if JavaScript has written it", () => {
    const numbers = [2 ** 53, -(2 ** 60), 1e20, 1e21, Number.MAX_VALUE, 1e15 + 0.5];
    const json = JSON.stringify(numbers);

    assert.equal(integerProblem("input", json, UNCHOSEN), undefined);
    assert.deepEqual(readValue(json), numbers);
  });

  it("is always a bigint for code that has chosen that", () => {
    const json = "[9007199254740991,1152921504606847000]";

    assert.deepEqual(readValue(json, "bigint"), [2 ** 53 - 1, 1_152_921_504_606_847_000n]);
  });

  it("fits a validator that expects a bigint, as does a small one", async () => {
    const validation = await validate(z.array(z.int64()), readValue(`[5,${ID}]`, "bigint"));

    assert.deepEqual(validation, { kind: "valid", value: [5n, BigInt(ID)] });
  });
});
