import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { originalMessageOf, StepFailed } from "../functions/step-failed.ts";
import { RetryAfter } from "../jobs/control-errors.ts";
import { toWireError } from "../worker/job-error.ts";
import { isUnavailable, unavailableTool } from "./unavailable-tool.ts";

describe("a tool call whose prepare has failed", () => {
  const isRecognised = (thrown: Error, message = thrown.message): boolean => {
    const failed = new StepFailed("tool", { ...toWireError(thrown), message });
    const { code, causeCode } = failed;
    return isUnavailable({ code, causeCode, message: originalMessageOf(failed) });
  };

  it("is recognised from its record, whatever its message says", () => {
    assert.ok(isRecognised(unavailableTool(1, new Error("reset")), "Other words."));
  });

  it("is recognised from the record of an older release", () => {
    assert.ok(isRecognised(new RetryAfter(1, "The tool is not available: reset")));
  });

  it("is not confused with a tool that asks for a retry", () => {
    assert.ok(!isRecognised(new RetryAfter(1, "Too many requests.")));
  });
});
