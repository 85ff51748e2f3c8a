import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { aDatabase } from "../../test/database.ts";
import { aLane, aRunningJob, aWorker } from "../../test/engine/a-job.ts";
import { partitionEnsure } from "../engine/jobs/store/event.ts";
import { jobRedrive } from "../engine/jobs/store/job-change.ts";
import { jobFinish, jobSucceed } from "../engine/outcomes/store/job-finish.ts";
import { leaseBatchTidy } from "../engine/jobs/store/lease-batch.ts";
import { sql, Statement } from "./sql.ts";

describe("a database whose tables are all published", () => {
  it("allows updates and deletes in every table and partition, new ones too", async (t) => {
    const db = await aDatabase(t, { partitions: "all" });
    await db.query(sql`create publication everything for all tables`);
    await partitionEnsure(db, 20);
    // The check needs no rows. With generated columns it needs more than a replica identity.
    const tables = await db.query<{ name: string; column: string }>(sql`
      select oid::regclass::text as name, (select quote_ident(attname) from pg_attribute where attrelid = oid and attnum > 0 and not attisdropped limit 1) as column
        from pg_class
       where relnamespace = 'baton'::regnamespace and relkind = 'r'`);

    const refused: string[] = [];
    for (const { name, column } of tables) {
      const text = `delete from ${name} where false; update ${name} set ${column} = default where false`;
      await db
        .query(new Statement([text], []))
        .catch((error: unknown) => refused.push(String(error)));
    }

    assert.ok(tables.length > 200);
    assert.deepEqual(refused, []);
  });

  it("still lets rows go: PostgreSQL refuses that of tables without replica identity", async (t) => {
    const db = await aDatabase(t);
    await db.query(sql`create publication everything for all tables`);
    const laneId = await aLane(db);
    const workerId = await aWorker(db);
    const well = await aRunningJob(db, laneId, workerId);
    const badly = await aRunningJob(db, laneId, workerId);

    await jobSucceed(db, [{ jobId: well.id, attempt: 1, result: undefined, durationMs: 0 }]);
    await jobFinish(db, [
      {
        jobId: badly.id,
        attempt: 1,
        state: "dead",
        outcome: "failed",
        failureCount: 1,
        lostCount: 0,
        error: undefined,
        durationMs: 0,
      },
    ]);

    assert.equal(await leaseBatchTidy(db, 0, 10, 10), 2);
    const redriven = await jobRedrive(db, [badly.id]);
    assert.deepEqual(redriven, [{ id: badly.id, lane_id: laneId, schedule_id: null }]);
  });
});
