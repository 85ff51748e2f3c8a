import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { warn, withdrawWarnings, type RunNotices } from "./unresolved.ts";

describe("the warnings of a run about a topic", () => {
  const topic = { name: "unread", releasedPrefix: "Unread:" };

  it("are withdrawn whatever their words, also those that an earlier release has stored", () => {
    const state: RunNotices = { warnings: ["Unread: 1"] };
    warn(state, "Two messages are left.", topic);
    warn(state, "Something else.");

    assert.equal(withdrawWarnings(state, topic), true);

    assert.deepEqual(state.warnings, ["Something else."]);
    assert.equal(withdrawWarnings(state, topic), false);
  });
});
