import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { positionsOf } from "./fair-share.ts";

/** The keys in the order of their places. */
function order(keys: readonly string[], places: readonly number[]): readonly string[] {
  return keys
    .map((key, index) => ({ key, place: places[index] ?? 0 }))
    .sort((a, b) => a.place - b.place)
    .map(({ key }) => key);
}

describe("placesOf", () => {
  it("gives keys their shares by weight, whichever came first", () => {
    const weights = { a: 1, b: 2, c: 4 };
    const keys = Object.keys(weights).flatMap((key) => Array.from({ length: 1_000 }, () => key));
    const shares = keys.map((key) => ({ key, weight: key === "a" ? 1 : key === "b" ? 2 : 4 }));

    const first = order(keys, positionsOf(shares, 0, new Map())).slice(0, 700);

    const counts = Map.groupBy(first, (key) => key);
    assert.deepEqual(
      ["a", "b", "c"].map((key) => Math.round((counts.get(key)?.length ?? 0) / 10)),
      [10, 20, 40],
    );
  });

  it("lets a key that arrives late begin where the line is", () => {
    const nextOf = new Map<string, number>();
    positionsOf(
      Array.from({ length: 1_000 }, () => ({ key: "a", weight: 1 })),
      0,
      nextOf,
    );

    assert.deepEqual(positionsOf([{ key: "b", weight: 1 }], 50_000, nextOf), [50_000]);
  });
});
