import assert from "node:assert/strict";
import { describe, it } from "node:test";

import type { Hold } from "@baton/sdk";

import { pauseWaitReason } from "../../engine/diagnosis/domain/wait-reasons.ts";
import { explanationText } from "./explanation-text.ts";

const NOW = new Date(0);

function textOfRun(summary: string, pause?: { by: string; reason: string }): string {
  const absent = {
    since: undefined,
    until: undefined,
    by: undefined,
    blocker: undefined,
    slots: undefined,
  };
  const holds = (pause === undefined ? [] : [pause]).map((one): Hold => {
    const { kind, message, command } = pauseWaitReason(
      { kind: "run", name: "r", at: NOW, ...one },
      "default",
    );
    return { ...absent, kind, message, command };
  });
  const none = {
    risks: [],
    starter: undefined,
    events: [],
    batches: [],
    forecast: undefined,
    waitingCount: undefined,
    startedPerSecond: undefined,
    arrivedPerSecond: undefined,
  };
  return explanationText({ kind: "run", name: "r", summary, holds, ...none }, NOW);
}

describe("the text of an explanation", () => {
  it("indents the further lines of a message, and escapes other control characters", () => {
    assert.equal(textOfRun("Failed: a\nb\u001b"), "Failed: a\n  b\\x1b");
    assert.match(textOfRun("Waits.", { by: "ops", reason: "a\nb" }), /\(a\n {4}b\)/);
  });

  it("suggests a resume for a run that a person has paused, and a deployment after a mismatch", () => {
    const mismatch = textOfRun("Waits.", { by: "baton", reason: "The code starts b before a." });

    assert.match(textOfRun("Waits.", { by: "ops", reason: "audit" }), /baton resume run r/);
    assert.doesNotMatch(mismatch, /resume run/);
    assert.match(mismatch, /deploy code that fits.*\n +The code starts b before a\./);
  });
});
