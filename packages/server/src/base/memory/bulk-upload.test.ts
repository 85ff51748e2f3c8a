import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate as nextIteration } from "node:timers/promises";

import { BulkUpload } from "./bulk-upload.ts";
import { CallerTurns } from "./caller-turns.ts";

const MIB = 1024 * 1024;

/** The first upload takes all room. */
async function twoUploads(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const turns = new CallerTurns(MIB);
  const first = new BulkUpload("caller", turns);
  await first.awaitTurn(64 * MIB, {});
  let hasStarted = false;
  void new BulkUpload("caller", turns).awaitTurn(MIB, {}).then(() => (hasStarted = true));
  const secondStartsWithin = async (ms: number): Promise<boolean> => {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) t.mock.timers.tick(100);
    await nextIteration();
    return hasStarted;
  };
  return { first, secondStartsWithin };
}

describe("the upload of a large bulk", () => {
  it("holds up the next one for only a second if it is slow", async (t) => {
    const { first, secondStartsWithin } = await twoUploads(t);

    first.progress(MIB);

    assert.equal(await secondStartsWithin(900), false);
    assert.equal(await secondStartsWithin(100), true);
  });

  it("keeps its room while it arrives quickly", async (t) => {
    const { first, secondStartsWithin } = await twoUploads(t);

    for (const mebibytes of [10, 20, 30]) {
      first.progress(mebibytes * MIB);
      assert.equal(await secondStartsWithin(900), false);
    }
  });

  it("keeps its room from its last byte until it is parsed", async (t) => {
    const { first, secondStartsWithin } = await twoUploads(t);

    first.complete(64 * MIB);

    assert.equal(await secondStartsWithin(5_000), false);
    first[Symbol.dispose]();
    assert.equal(await secondStartsWithin(0), true);
  });
});
