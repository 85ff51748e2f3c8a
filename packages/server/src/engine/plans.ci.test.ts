/** What statements of the hot path read must not depend on what PostgreSQL believes of the tables. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { ALL } from "../db/among.ts";
import { jobExpired } from "./jobs/store/job-change.ts";
import { aDatabase } from "../../test/database.ts";
import { aLane, aNewJob, aShare, aWorker, leaseFrom } from "../../test/engine/a-job.ts";
import { nodesOf, pagesOf, plansOf } from "../../test/plans.ts";
import { suiteCleanup } from "../../test/suite.ts";
import { until } from "../../test/until.ts";
import type { Database, Db } from "../db/db.ts";
import { sql } from "../db/sql.ts";
import { jobLockMany } from "./jobs/store/job-change.ts";
import { jobInsert } from "./submit/store/job-insert.ts";
import { attemptOwned, jobFinish, jobReschedule, jobSucceed } from "./outcomes/store/job-finish.ts";
import { jobInputs, jobLease, jobRunning } from "./lease/store/job-lease.ts";
import { laneReady } from "./lease/store/ready-survey.ts";
import { jobProgress } from "./outcomes/store/job-notes.ts";
import { leaseBatchTidy } from "./jobs/store/lease-batch.ts";

const JOBS = 10_000;
const BATCH = 10;
const BATCHES_MAX = 100;
/** A few pages for each row of a batch; all of the table has more than a thousand. */
const PAGES_MAX = BATCH * 30;

describe("a table that grew since its statistics were taken", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let laneId: number;
  let workerId: number;
  let running: readonly { readonly id: string; readonly attempt: number }[];
  before(async () => {
    db = await aDatabase(cleanup, { partitions: "all" });
    [laneId, workerId] = [await aLane(db), await aWorker(db)];
    await jobInsert(db, [aNewJob(laneId)], false);
    await db.query(sql`analyze baton.job`);
    const jobs = Array.from({ length: JOBS }, () => aNewJob(laneId));
    for (let first = 0; first < JOBS; first += 2_000)
      await jobInsert(db, jobs.slice(first, first + 2_000), false);
    const slots = Array.from({ length: JOBS / 2 }, () => workerId);
    running = await leaseFrom(db, [laneId], slots);
    // What was leased lately stands in the index of ready jobs, and what is taken out of it until a statement has walked over it
    // whom no snapshot, as of an autovacuum, kept from tidying up.
    await leaseBatchTidy(db, 0, BATCHES_MAX, JOBS);
    await until(async () => pagesOf(await plansOf(db, laneReady)) < PAGES_MAX);
  });

  const fences = () =>
    running.slice(0, BATCH).map(({ id, attempt }) => ({ jobId: id, attempt, durationMs: 0 }));
  const failed = { failureCount: 1, lostCount: 0, error: undefined };
  const statements: Readonly<Record<string, (db: Db) => Promise<unknown>>> = {
    jobLease: (on) =>
      jobLease(
        on,
        [aShare(laneId, BATCH)],
        Array.from({ length: BATCH }, () => workerId),
        1e6,
      ),
    jobRunning: (on) => jobRunning(on, running.slice(0, BATCH)),
    attemptOwned: (on) => attemptOwned(on, running.slice(0, BATCH)),
    jobLockMany: (on) =>
      jobLockMany(
        on,
        running.slice(0, BATCH).map(({ id }) => id),
        ["running"],
      ),
    jobInputs: (on) => jobInputs(on, running.slice(0, BATCH)),
    jobExpired: (on) => jobExpired(on, 1, ALL),
    jobProgress: (on) =>
      jobProgress(
        on,
        fences().map((fence) => ({ ...fence, value: "1" })),
      ),
    jobSucceed: (on) =>
      jobSucceed(
        on,
        fences().map((fence) => ({ ...fence, result: undefined })),
      ),
    jobFinish: (on) =>
      jobFinish(
        on,
        fences().map((fence) => ({ ...fence, ...failed, state: "dead", outcome: "failed" })),
      ),
    jobReschedule: (on) =>
      jobReschedule(
        on,
        fences().map((fence) => ({ ...fence, ...failed, outcome: "retry", delayMs: 0 })),
      ),
  };
  for (const [name, run] of Object.entries(statements)) {
    it(`is not read as a whole by ${name}`, async () => {
      const plans = await plansOf(db, run);

      const pages = pagesOf(plans);
      assert.ok(pages < PAGES_MAX, `${pages} pages for ${BATCH} rows`);
      // Each row of one side against each row of the other: a second for a large batch.
      const comparing = plans
        .flatMap(nodesOf)
        .filter((node) => node["Node Type"] === "Nested Loop" && "Join Filter" in node);
      assert.deepEqual(comparing, []);
    });
  }
});

describe("an index of ready jobs that is full of leased ones, as while a snapshot is held", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  before(async () => {
    db = await aDatabase(cleanup, { partitions: "all" });
    const [laneId, workerId] = [await aLane(db), await aWorker(db)];
    const snapshot = await db.connect("report");
    cleanup.after(() => snapshot.end());
    await snapshot.query("begin isolation level repeatable read");
    await snapshot.query("select count(*) from baton.job");
    const slots = Array.from({ length: JOBS / 2 }, () => workerId);
    await jobInsert(
      db,
      slots.map(() => aNewJob(laneId)),
      false,
    );
    const over = await leaseFrom(db, [laneId], slots);
    await jobSucceed(
      db,
      over.map(({ id, attempt }) => ({ jobId: id, attempt, result: undefined, durationMs: 0 })),
    );
    await leaseBatchTidy(db, 0, BATCHES_MAX, JOBS);
    // As when its sample of a large table has no live row: PostgreSQL takes the index for empty.
    await db.query(sql`analyze baton.job`);
    await jobInsert(
      db,
      slots.slice(0, BATCH).map(() => aNewJob(laneId)),
      false,
    );
    await leaseFrom(db, [laneId], slots.slice(0, BATCH));
  });

  it("is not read by leaseBatchTidy", async () => {
    const plans = await plansOf(db, (on) => leaseBatchTidy(on, 0, BATCHES_MAX, BATCH));

    const indexes = new Set(plans.flatMap(nodesOf).map((node) => node["Index Name"]));
    const pages = pagesOf(plans);
    assert.deepEqual([indexes.has("job_pkey"), indexes.has("job_ready")], [true, false]);
    assert.ok(pages < PAGES_MAX, `${pages} pages for ${BATCH} rows`);
    assert.equal(await leaseBatchTidy(db, 0, BATCHES_MAX, BATCH), 1);
  });
});
