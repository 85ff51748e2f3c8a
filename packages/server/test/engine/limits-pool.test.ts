import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { JOB_LIMITS_MAX } from "../../src/base/limits.ts";
import { openDatabase } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { applyLimitsOf } from "../../src/engine/limits/dispatch/apply-limits.ts";
import { Lanes } from "../../src/engine/queues/dispatch/lanes.ts";
import { limitPut } from "../../src/engine/limits/store/job-limit.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase, aDatabaseConnection } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { aLane, aQueuedJob } from "./a-job.ts";

describe("limits that are defined at the same time", () => {
  it("reach the jobs that wait, also when each call takes the last connection of the pool", async (t) => {
    const connection = await aDatabaseConnection(t);
    const options = {
      connection,
      connectionsMax: 1,
      applicationName: "test",
      onError: () => undefined,
    };
    // As in a server, new lanes are made on another pool.
    const [db, reads] = [openDatabase(options), openDatabase(options)];
    t.after(() => Promise.all([db.close(), reads.close()]));
    const lanes = new Lanes(db, reads);
    await aQueuedJob(db, await aLane(db));

    await Promise.all(
      Array.from({ length: 12 }, async (_, number) => {
        await limitPut(db, 1, { name: `limit${number}`, count: 1 }, JOB_LIMITS_MAX);
        await applyLimitsOf(1, db, lanes, () => undefined);
      }),
    );

    const keys = await db.query(sql`select json_object_keys(permits) from baton.job`);
    assert.equal(keys.length, 12);
  });
});

describe("more changes of limits than there are connections", () => {
  const cleanup = suiteCleanup();

  it("all succeed, and hold for the jobs that wait", async () => {
    // Its only pool also makes the lanes, so the changes must leave a connection free.
    const db = await aDatabase(cleanup);
    const { operations } = await anEngine(db, cleanup);
    await operations.taskPut({ name: "t" });
    await operations.submit([{ task: "t", input: "1" }]);

    await Promise.all(
      Array.from({ length: 20 }, (_, number) => [
        operations.limitPut({ name: `limit${number}`, count: 1 }),
        operations.quotaPut({ runningMax: number + 1 }),
        operations.taskPut({ name: `t${number}`, limits: [{ name: "own", count: 1 }] }),
      ]).flat(),
    );

    const keys = await db.query(sql`select json_object_keys(permits) from baton.job`);
    assert.equal(keys.length, 21);
  });
});
