import { describe, it } from "node:test";

import { playWithLimits } from "./model/limit-model.ts";

describe("jobs with limits, after thousands of random operations", () => {
  it("have never taken more permits than there are, and left none that a job could use", (t) =>
    playWithLimits(t, 60));
});
