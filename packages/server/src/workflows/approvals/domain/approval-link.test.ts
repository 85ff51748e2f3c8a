import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { openApproval, sealApproval } from "./approval-link.ts";

const APPROVAL = {
  runId: "01a20136-0000-7000-8000-000000000001",
  step: "approve",
  executions: 3,
  expiresMs: 5,
};

describe("a link for an approval", () => {
  it("says what it was made for", () => {
    assert.deepEqual(openApproval("key", sealApproval("key", APPROVAL)), APPROVAL);
  });

  it("is worth nothing with another key, or when it was changed", () => {
    const token = sealApproval("key", APPROVAL);
    const [said = "", signature = ""] = token.split(".");
    const other = Buffer.from(JSON.stringify(["another run", "approve", 5])).toString("base64url");
    for (const bad of [`${other}.${signature}`, said, `${said}.`, "", "..", `${token}x`]) {
      assert.equal(openApproval("key", bad), undefined, bad);
    }
    assert.equal(openApproval("another key", token), undefined);
  });
});
