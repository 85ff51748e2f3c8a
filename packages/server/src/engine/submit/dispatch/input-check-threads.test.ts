import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { describe, it, type TestContext } from "node:test";

import { checkInThread } from "./input-check-threads.ts";

const ORDINARY = { schema: '{"type":"string"}', input: '"a"' };
const SLOW = { schema: '{"pattern":"^(a+)+$"}', input: `"${"a".repeat(50)}!"` };

/** An ordinary check that waits for ten seconds behind another one of its namespace. */
async function checkBehind(t: TestContext, first: typeof ORDINARY) {
  // Other test files share this process, and with it what is known of each namespace.
  const namespaceId = randomInt(1_000_000, 2_000_000);
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const ahead = checkInThread(namespaceId, [first]);
  const behind = checkInThread(namespaceId, [ORDINARY]);
  await Promise.resolve();
  nowMs = 10_000;
  return (await Promise.all([ahead, behind]))[1];
}

describe("a check that waits long for its thread", () => {
  it("runs when the machine was merely busy", async (t) => {
    const verdicts = await checkBehind(t, ORDINARY);

    assert.deepEqual(
      verdicts.map(({ kind }) => kind),
      ["fits"],
    );
  });

  it("is refused behind a check that timed out", async (t) => {
    await assert.rejects(checkBehind(t, SLOW), { code: "resource_exhausted" });
  });
});
