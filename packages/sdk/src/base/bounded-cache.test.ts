import assert from "node:assert/strict";
import { it } from "node:test";

import { boundedCache } from "./bounded-cache.ts";

it("a bounded cache drops the least recently used value, and keeps none that is too large", () => {
  const cached = boundedCache<number>(250, (bytes) => bytes);
  const made: string[] = [];

  for (const key of ["a", "b", "a", "c", "large", "large", "a", "c", "b"]) {
    cached(key, () => (made.push(key), key === "large" ? 300 : 100));
  }

  assert.deepEqual(made, ["a", "b", "c", "large", "large", "b"]);
});
