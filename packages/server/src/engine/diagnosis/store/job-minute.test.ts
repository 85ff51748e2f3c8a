import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { aDatabase } from "../../../../test/database.ts";
import { aLane } from "../../../../test/engine/a-job.ts";
import { sql } from "../../../db/sql.ts";
import { jobMinuteAdd, jobMinuteList, jobMinutePrune, type MinutesOf } from "./job-minute.ts";

const STEP_MS = 60_000;
const after = new Date(0);

describe("counts of jobs by minute", () => {
  it("are added up over lanes, servers and steps, and kept apart by queue and by task", async (t) => {
    const db = await aDatabase(t);
    const lanes = [await aLane(db, "a", "x"), await aLane(db, "a", "y"), await aLane(db, "b", "x")];
    const flows = lanes.map((laneId) => {
      return { laneId, submitted: 5, succeeded: 3, dead: 1, cancelled: 0 };
    });

    await jobMinuteAdd(db, flows);
    await jobMinuteAdd(db, flows);

    const sum = async (of?: MinutesOf) => {
      const steps = await jobMinuteList(db, 1, { after, stepMs: STEP_MS, of });
      return steps.reduce((total, { submitted }) => total + submitted, 0);
    };
    assert.deepEqual(
      [await sum(), await sum({ queue: "a" }), await sum({ queue: "b" })],
      [30, 20, 10],
    );
    assert.deepEqual([await sum({ task: "x" }), await sum({ task: "y" })], [20, 10]);
    assert.deepEqual(await jobMinuteList(db, 2, { after, stepMs: STEP_MS }), []);
  });

  it("are removed after their days", async (t) => {
    const db = await aDatabase(t);
    await db.query(sql`
      insert into baton.job_minute
      select 1, baton.clock() - n * interval '1 day', 'a', 1, 0, 0, 0 from generate_series(0, 9) as n`);

    const removed = await jobMinutePrune(db, 7, 100);

    assert.equal(removed, 3);
  });
});
