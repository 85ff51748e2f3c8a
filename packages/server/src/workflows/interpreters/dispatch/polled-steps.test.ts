import assert from "node:assert/strict";
import { it } from "node:test";

import { PolledSteps } from "./polled-steps.ts";

it("a run that cannot be read fails no other call of the same moment", async () => {
  const places = new PolledSteps(async (ids) =>
    ids.includes("bad") ? Promise.reject(new Error("damaged")) : [],
  );

  const answers = await Promise.allSettled(
    ["a", "bad", "b"].map((runId) => places.find([{ runId, step: 0 }])),
  );

  assert.deepEqual(
    answers.map(({ status }) => status),
    ["fulfilled", "rejected", "fulfilled"],
  );
});
