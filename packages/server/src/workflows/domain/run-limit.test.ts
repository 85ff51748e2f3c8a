import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { limitOfRun } from "./run-limit.ts";

describe("the limit of a workflow", () => {
  const keyOf = (workflow: string, key?: string): string | undefined =>
    limitOfRun({ limit: { count: 1, key } }, workflow, '{"region":"EU"}')?.limit.key;

  it("is shared by runs with the same value for its key", () => {
    assert.equal(keyOf("order"), "order");
    assert.equal(keyOf("order", "${input.region}"), "order EU");
  });

  it("is not shared with a workflow whose name looks like another name with a value", () => {
    const keys = [
      keyOf("Order", "${input.region}"),
      keyOf("Order EU"),
      keyOf('"Order'),
      keyOf('"Order EU"'),
      keyOf("Order EU", "${input.region}"),
      keyOf("Order EU EU"),
    ];

    assert.equal(new Set(keys).size, keys.length);
  });
});
