import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { pauseReason } from "./retry-hint.ts";

describe("the reason of a pause", () => {
  const command = "baton runs retry 7 --happened 'pay $1' --repair-count 2 --namespace eu";
  const run = { runId: "7", namespace: "eu", repairCount: 2 };

  it("ends with a command for the step that the worker names, in whatever words", () => {
    const pause = { reason: "Other words.", accept: { text: "To go on: ", step: "pay $1" } };

    assert.equal(pauseReason(pause, run), `To go on: ${command}`);
  });

  it("keeps the command when the text before it is cut", () => {
    const pause = { reason: "", accept: { text: "x".repeat(5_000), step: "pay $1" } };

    const reason = pauseReason(pause, run);

    assert.ok(reason.length < 2_000 && reason.endsWith(` ${command}`));
  });
});
