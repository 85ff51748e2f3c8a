import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { anEngine } from "../../../../test/an-engine.ts";
import { aDatabase } from "../../../../test/database.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { jobMinuteAdd, laneBacklogs } from "../store/job-minute.ts";
import { BacklogSampler } from "./backlog-sampler.ts";

describe("the figures of charts", () => {
  const cleanup = suiteCleanup();

  it("have the backlog, the wait and the durations of each queue and task", async () => {
    const db = await aDatabase(cleanup);
    const { operations, skipTime } = await anEngine(db, cleanup);
    await operations.taskPut({ name: "t" });
    await operations.submit(["a", "a", "b"].map((queue) => ({ task: "t", queue, input: "1" })));
    await skipTime(120_000);

    await new BacklogSampler().passOnce(db, true);
    await new BacklogSampler().passOnce(db, true);
    const lanes = await laneBacklogs(db, 10);
    await jobMinuteAdd(
      db,
      lanes.map(({ laneId, backlog }) => ({
        laneId,
        attemptCount: backlog,
        durationMsSum: 30,
        durationMsMax: 25,
      })),
    );

    const latest = async (of?: { queue: string } | { task: string }) => {
      const { items } = await operations.jobHistory(new Date(Date.now() - 3_600_000), of);
      const most = (name: "backlog" | "waitMs" | "durationMs") =>
        Math.max(...items.map((item) => item[name] ?? 0));
      return [most("backlog"), most("waitMs") >= 120_000, most("durationMs")];
    };
    assert.deepEqual(
      [await latest({ queue: "a" }), await latest({ task: "t" }), await latest()],
      [
        [2, true, 15],
        [3, true, 20],
        [3, true, 20],
      ],
    );
  });
});
