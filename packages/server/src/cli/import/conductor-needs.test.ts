import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { needsOf } from "./conductor-needs.ts";

function messagesOf(type: string | undefined): readonly string[] {
  const body = { tasks: [{ name: "a", taskReferenceName: "a", type }] };
  const present = { secrets: new Set(), variables: new Set(), workflows: [] };
  return needsOf({ kind: "workflow", name: "flow", body }, present).map(({ message }) => message);
}

describe("the preview of an import from Conductor", () => {
  it("names every task type that Baton does not run", () => {
    for (const type of ["LLM_TEXT_COMPLETE", "SENDGRID", "WAIT_FOR_WEBHOOK", "MY_OWN"]) {
      assert.deepEqual(messagesOf(type), [
        `Baton does not run ${type} tasks. Write a worker that polls for ${type}.`,
      ]);
    }
  });

  it("asks nothing for tasks of workers, operators and scripts", () => {
    for (const type of [undefined, "SIMPLE", "SWITCH", "DO_WHILE", "INLINE", "WAIT"])
      assert.deepEqual(messagesOf(type), []);
  });
});
