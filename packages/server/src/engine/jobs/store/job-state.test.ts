/** The tables check the states that engine/jobs/domain/job.ts names. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import type { Database } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { FINAL_STATES, JOB_STATES, LIVE_STATES, OUTCOMES } from "../domain/job.ts";

describe("the schema", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  before(async () => {
    db = await aDatabase(cleanup);
  });
  const labelsOf = async (type: string) => {
    const rows = await db.query<{ label: string }>(sql`
      select enumlabel as label from pg_enum where enumtypid = ${type}::regtype order by enumsortorder`);
    return rows.map((row) => row.label);
  };
  /** The states that a constraint names. */
  const statesIn = async (constraint: string) => {
    const [row] = await db.query<{ text: string }>(sql`
      select pg_get_constraintdef(oid) as text from pg_constraint where conname = ${constraint} limit 1`);
    return Array.from((row?.text ?? "").matchAll(/'(\w+)'::/g), ([, state]) => state);
  };

  it("knows the same states and outcomes", async () => {
    assert.deepEqual(await labelsOf("baton.job_state"), JOB_STATES);
    assert.deepEqual(await labelsOf("baton.outcome"), OUTCOMES);
  });

  it("names the events of jobs after the states that they went to", async () => {
    assert.deepEqual((await labelsOf("baton.event_kind")).slice(0, JOB_STATES.length), JOB_STATES);
  });

  it("keeps live and finished jobs apart by the same states", async () => {
    assert.deepEqual(await statesIn("live_jobs_only"), LIVE_STATES);
    assert.deepEqual(await statesIn("finished_jobs_only"), FINAL_STATES);
  });
});
