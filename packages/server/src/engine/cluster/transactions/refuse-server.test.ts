import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import { requireRightClock } from "./refuse-server.ts";

const MINUTE_MS = 60_000;

describe("requireRightClock", () => {
  it("lets servers in whose clock is about right", async (t) => {
    const db = await aDatabase(t);
    await requireRightClock(db, MINUTE_MS, () => Date.now() + MINUTE_MS / 2);
    await requireRightClock(db, MINUTE_MS, () => Date.now() - MINUTE_MS / 2);
  });

  for (const [aheadMs, text] of [
    [5 * MINUTE_MS, /300 s ahead of that of the database; the limit is 60 s/],
    [-5 * MINUTE_MS, /300 s behind that of the database/],
  ] as const) {
    it(`refuses a server whose clock is ${aheadMs / MINUTE_MS} minutes ahead`, async (t) => {
      const db = await aDatabase(t);
      const joining = requireRightClock(db, MINUTE_MS, () => Date.now() + aheadMs);
      await assert.rejects(joining, { code: "clock_wrong", message: text });
    });
  }
});
