import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { checkInThread } from "./input-check-threads.ts";

const ORDINARY = { schema: '{"type":"string"}', input: '"a"' };
const SLOW = { schema: '{"pattern":"^(a+)+$"}', input: `"${"a".repeat(50)}!"` };

/** An ordinary check that waits for ten seconds behind another one of its namespace. */
async function checkBehind(t: TestContext, first: typeof ORDINARY) {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const ahead = checkInThread(1, [first]);
  const behind = checkInThread(1, [ORDINARY]);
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
