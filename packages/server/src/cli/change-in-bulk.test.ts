import assert from "node:assert/strict";
import { it } from "node:test";

import { skippedText } from "./change-in-bulk.ts";

it("says of a job that a bulk change could not process that it is quarantined", () => {
  assert.equal(skippedText({ jobId: "7", reason: "set_aside" }), "7: quarantined");
});
