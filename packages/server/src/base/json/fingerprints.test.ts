import assert from "node:assert/strict";
import { describe, it } from "node:test";

import * as fc from "fast-check";

import { isSameJson, readJson } from "./exact-json.ts";
import { fingerprintsOf } from "./fingerprints.ts";

describe("the unordered fingerprint", () => {
  it("is the same exactly for inputs with the same value", async () => {
    const { json } = fc.letrec<{ json: string }>((tie) => ({
      json: fc.oneof(
        { maxDepth: 2 },
        fc.constantFrom("1", "1.0", '"1"', "9007199254740993", "9007199254740992"),
        fc.array(tie("json"), { maxLength: 2 }).map((items) => `[${items.join()}]`),
        fc
          .tuple(fc.shuffledSubarray(["a", "__proto__", "toJSON"], { minLength: 2 }), tie("json"))
          .map(([names, value]) => `{${names.map((name) => `"${name}":${value}`).join()}}`),
      ),
    }));
    await fc.assert(
      fc.property(json, json, (a, b) => {
        const [left, right] = [a, b].map(
          (text) => fingerprintsOf((input) => [input], text).unordered,
        );

        assert.equal(left === right, isSameJson(readJson(a), readJson(b)));
      }),
      { numRuns: 3_000 },
    );
  });
});
