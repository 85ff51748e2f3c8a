import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { toWireError } from "./job-error.ts";

describe("the error of an attempt", () => {
  it("names the members of an AggregateError", () => {
    const errors = [new Error("connect ECONNREFUSED 127.0.0.1:1"), new Error("connect EINVAL")];

    const { code, message, stack } = toWireError(new AggregateError(errors, ""));

    assert.equal(code, "AggregateError");
    assert.equal(message, "connect ECONNREFUSED 127.0.0.1:1; connect EINVAL");
    assert.match(
      stack,
      /caused by: Error: connect ECONNREFUSED[^]*caused by: Error: connect EINVAL/,
    );
  });

  it("keeps an error's own code, and a cause that is no Error", () => {
    const error = Object.assign(new Error("refused", { cause: { status: 402 } }), { code: "E42" });

    const { code, stack } = toWireError(error);

    assert.equal(code, "Error");
    assert.match(stack, /\n {2}code: E42\ncaused by: \{ status: 402 \}$/);
  });

  it("tells an error once that is its own cause", () => {
    const error = new Error("loop");
    error.cause = error;

    assert.equal(toWireError(error).stack, error.stack);
  });
});
