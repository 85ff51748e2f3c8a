/** Which work counts as not finished in time. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { scheduleLate, taskLate } from "../../src/notifications/store/expectation.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

describe("finishWithinMs", () => {
  const cleanup = suiteCleanup();
  const expected = { finishWithinMs: 0 };

  it("covers the run of a schedule", async () => {
    const db = await aDatabase(cleanup);
    const { operations } = await anEngine(db, cleanup);
    await operations.workflowPut({ name: "hangs", steps: { a: { wait: { signal: "go" } } } });
    const job = { task: "workflow:hangs", input: "null" };
    await operations.schedulePut({ name: "nightly", rule: { cron: "0 0 29 2 *" }, job });

    await operations.scheduleRun("nightly");

    await until(async () => (await operations.runList({ filter: {} })).items.length === 1);
    assert.partialDeepStrictEqual(await scheduleLate(db, 1, ["nightly"], expected), [
      { finish_late: 1 },
    ]);
  });

  it("covers a job behind a backlog of another task", async () => {
    const db = await aDatabase(cleanup);
    const { operations } = await anEngine(db, cleanup);
    for (const name of ["mail", "charge"]) await operations.taskPut({ name });
    for (let count = 0; count < 10; count += 1)
      await operations.submit(Array.from({ length: 1_000 }, () => ({ task: "mail", input: "1" })));

    await operations.submit([{ task: "charge", input: "1" }]);

    assert.partialDeepStrictEqual(await taskLate(db, 1, ["charge"], expected, new Date()), [
      { finish_late: 1 },
    ]);
  });
});
