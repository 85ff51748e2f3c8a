import assert from "node:assert/strict";
import { describe, it } from "node:test";

import type { Sample } from "./figures.ts";
import { ratioLines } from "./ratios.ts";

function speedOf(row: string, value: number): Sample {
  const figure = { name: "throughput", unit: "jobs/s" };
  return { scenario: "three-servers", figure, row, durability: "", round: 1, value };
}

describe("ratios", () => {
  it("divides the median of a configuration by that of its reference", () => {
    const three = [70, 82, 300].map((value) => speedOf("three servers", value));

    assert.deepEqual(ratioLines([...three, speedOf("one server", 100)]), [
      "three-servers, throughput: three servers / one server = 0.82 ×",
    ]);
  });

  it("omits a comparison of which one side was not measured", () => {
    assert.deepEqual(ratioLines([speedOf("one server", 100)]), []);
  });
});
