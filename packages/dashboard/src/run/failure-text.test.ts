import assert from "node:assert/strict";
import { it } from "node:test";

import { failureText } from "./failure-text.ts";

it("says in plain words why a Conductor workflow has failed", () => {
  const messages = [
    "Task 01a2_w1 failed with status: FAILED and reason: 'null'",
    "Task 01a2_w1 failed with status: TIMED_OUT and reason: 'no answer in '60' s'",
    "Step pay failed: Card declined",
  ];

  assert.deepEqual(messages.map(failureText), [
    "A task failed without a reason",
    "A task timed out: no answer in '60' s",
    "Step pay failed: Card declined",
  ]);
});
