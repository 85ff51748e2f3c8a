import assert from "node:assert/strict";
import { describe, it } from "node:test";

import * as fc from "fast-check";

import { SLOW_POLL_MS } from "../limits.ts";
import { Idleness } from "./idleness.ts";

const EVENTS = ["pending", "changed", "written", "hanging look", "failed look"] as const;

/** @returns for each round of a look and a pass, whether the pass ran */
async function play(rounds: readonly string[], dueInMs = SLOW_POLL_MS, passMs = 0) {
  let [nowMs, version, passCount] = [0, 0, 0];
  const idleness = new Idleness(() => nowMs);
  const pass = idleness.restingDue(async () => {
    passCount += 1;
    nowMs += passMs;
    return dueInMs;
  });
  const ran = [];
  for (const event of rounds) {
    if (event === "changed") version += 1;
    if (event === "written") idleness.wake();
    const read = async () => ({ isPending: event === "pending", version: String(version) });
    if (event === "failed look")
      await idleness.lookOnce(() => Promise.reject(new Error())).catch(String);
    else if (event !== "hanging look") await idleness.lookOnce(read);
    nowMs += SLOW_POLL_MS;
    const before = passCount;
    await pass();
    ran.push(passCount > before);
  }
  return ran;
}

const quiet = (length: number) => Array.from({ length }, () => "quiet");

describe("a resting loop", () => {
  it("runs in each round that has work, or whose look has no answer", async () => {
    const stretch = fc.tuple(fc.nat(5), fc.constantFrom(...EVENTS));
    await fc.assert(
      fc.property(fc.array(stretch), async (stretches) => {
        const rounds = stretches.flatMap(([length, event]) => [...quiet(length), event]);
        const ran = await play(rounds);
        assert.deepEqual(
          rounds.filter((event, at) => event !== "quiet" && !ran[at]),
          [],
        );
      }),
      { seed: 1 },
    );
  });

  it("rests for one to three minutes after a last pass, unless that has left work", async () => {
    const ran = await play(quiet(93));

    assert.equal(ran.slice(0, 30).lastIndexOf(true), 1);
    assert.ok(ran.includes(true, 30));
    assert.equal((await play(quiet(10), 0)).includes(false), false);
  });

  it("rests longer after a slow pass", async () => {
    assert.equal((await play(quiet(200), SLOW_POLL_MS, 500)).lastIndexOf(true), 1);
  });

  it("runs again within 45 minutes after a pass that has stalled", async () => {
    const ran = await play(quiet(3 + (45 * 60_000) / SLOW_POLL_MS), SLOW_POLL_MS, 10_000);

    assert.ok(ran.includes(true, 2));
  });
});
