import { describe, it } from "node:test";

import { playWithLimits } from "./model/limit-model.ts";

describe("jobs with limits, whatever happens to them", () => {
  it("never take more permits than there are, and leave none that a job could use", (t) =>
    playWithLimits(t, 3));
});
