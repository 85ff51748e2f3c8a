import assert from "node:assert/strict";
import { describe, it } from "node:test";

import shared from "../../../../../test/conformance/step-keys.json" with { type: "json" };
import { formatKey, isShortKey } from "./step-keys.ts";

describe("the idempotency key of a step", () => {
  for (const { name, round, long, short } of shared.cases) {
    it(`is the same in each SDK for ${JSON.stringify(name.slice(0, 30))} in round ${round}`, () => {
      assert.equal(formatKey(shared.prefix, round, name, false), long);
      assert.equal(formatKey(shared.prefix, round, name, true), short);
      assert.equal(isShortKey(short), short !== long);
      assert.equal(new Headers({ key: short }).get("key"), short);
    });
  }
});
