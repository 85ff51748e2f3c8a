import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { rawItems, rawMembers } from "./raw-members.ts";

describe("rawMembers", () => {
  it("cuts members out as they were written", () => {
    const members = rawMembers(
      '{"a": 12345678901234567890, "b\\"": [1.10, "}]"] ,"c":{"d":"\\\\"}}',
    );

    assert.deepEqual(
      [...members],
      [
        ["a", "12345678901234567890"],
        ['b"', '[1.10, "}]"]'],
        ["c", '{"d":"\\\\"}'],
      ],
    );
  });

  it("finds the members of any object", async () => {
    const object = fc.dictionary(fc.string(), fc.jsonValue(), { noNullPrototype: true });
    await fc.assert(
      fc.property(object, fc.boolean(), (value, isSpaced) => {
        const members = rawMembers(JSON.stringify(value, null, isSpaced ? 2 : 0));

        const parsed = Object.fromEntries(
          [...members].map(([name, text]) => [name, JSON.parse(text)]),
        );
        assert.equal(JSON.stringify(parsed), JSON.stringify(value));
      }),
    );
  });
});

describe("rawItems", () => {
  it("finds the items of any array", async () => {
    await fc.assert(
      fc.property(fc.array(fc.jsonValue()), fc.boolean(), (value, isSpaced) => {
        const items = rawItems(JSON.stringify(value, null, isSpaced ? 2 : 0));

        assert.equal(JSON.stringify(items.map((text) => JSON.parse(text))), JSON.stringify(value));
      }),
    );
  });
});
