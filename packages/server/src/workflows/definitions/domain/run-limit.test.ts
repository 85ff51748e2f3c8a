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

it("keys that are too long or that PostgreSQL cannot store stay different", () => {
  const long = "x".repeat(300);
  const values = ["ab", "a\0b", "a\ud800b", "a\ud801b", "a\ufffdb", `${long}1`, `${long}2`];
  const limit = { count: 1, key: "${input}" };

  const keys = values.map(
    (value) => limitOfRun({ limit }, "w", JSON.stringify(value))?.limit.key ?? "",
  );

  assert.equal(new Set(keys).size, values.length);
  assert.equal(keys[0], "w ab");
  assert.ok(keys.every((key) => key.length <= 255 && key.isWellFormed() && !key.includes("\0")));
});
