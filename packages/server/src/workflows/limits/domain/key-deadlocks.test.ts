import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { waitsToPass } from "./key-deadlocks.ts";

describe("runs that wait for each other's ordered keys", () => {
  // "ab": run a waits behind a dead job of run b. With "!", that job keeps its key.
  for (const [what, given, passed] of [
    ["no run passes in a chain", "ab bc", ""],
    ["one run passes in a cycle", "ab bc ca", "ab"],
    ["a run that only waits for a cycle does not pass", "xa ab ba", "ab"],
    ["one run passes in each cycle", "ab ba cd dc", "ab cd"],
    ["a kept key is not passed", "ab! ba", "ba"],
    ["no run passes if all keys are kept", "ab! ba!", ""],
  ] as const) {
    it(what, () => {
      const waits = given.split(" ").map((text) => ({
        text,
        runId: text.charAt(0),
        holderId: text.charAt(1),
        isKept: text.endsWith("!"),
      }));

      assert.equal(
        waitsToPass(waits)
          .map(({ text }) => text)
          .join(" "),
        passed,
      );
    });
  }
});
