/** What lists and counts read must depend on the namespace that asks, not on its neighbours. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import { aNewJob, aWorker, leaseFrom } from "../../../../test/engine/a-job.ts";
import { pagesOf, plansOf } from "../../../../test/plans.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import type { Database, Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { makeLanes } from "../../queues/transactions/make-lanes.ts";
import { makeNamespace } from "../transactions/make-namespace.ts";
import { errorGroups } from "../../diagnosis/store/error-group.ts";
import { jobFind } from "./job-change.ts";
import { jobCount } from "./job-count.ts";
import { jobInsert } from "../../submit/store/job-insert.ts";
import { jobFinish } from "../../outcomes/store/job-finish.ts";
import { finishedJobBelow, jobCounts, jobList } from "./job-read.ts";
import { queueList } from "../../queues/store/lane.ts";

/** Of each kind, in "default": queued, scheduled, and dead. */
const NEIGHBOURS = 4_000;
const OWN = 3;
/** The dead jobs of the neighbour alone take 90. */
const PAGES_MAX = 50;

describe("a small namespace beside a large one", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let small: number;
  before(async () => {
    db = await aDatabase(cleanup, { planning: "fresh" });
    small = await makeNamespace(db, "small");
    // The oldest of all: what reads the newest first finds them last.
    await fill(db, small, OWN);
    await fill(db, 1, NEIGHBOURS);
    await db.query(sql`analyze`);
  });

  const list = { filter: {}, limit: 50, beforeId: undefined, includePayloads: false };
  const reads: Readonly<Record<string, (db: Db) => Promise<unknown>>> = {
    "the list of jobs": (on) => jobList(on, small, list),
    "the list of one queue's jobs": (on) =>
      jobList(on, small, { ...list, filter: { queue: "default" } }),
    "the list of dead jobs": (on) => jobList(on, small, { ...list, filter: { states: ["dead"] } }),
    "the search in history": (on) => finishedJobBelow(on, small, undefined, 1_000),
    "the count by state": (on) => jobCount(on, small, {}, { most: 1_000_000 }),
    "the quick count by state": (on) => jobCount(on, small, {}, { most: 1_000, latest: 1_000 }),
    "the count of pending, running and dead jobs": (on) => jobCounts(on, small, 1_000_000),
    "the list of queues": (on) => queueList(on, small, 1_000_000),
    "the groups of errors": (on) => errorGroups(on, small, {}, { limit: 10, most: 1_000_000 }),
    "a change by filter": (on) => jobFind(on, small, ["queued"], {}, 1_000),
  };
  for (const [name, read] of Object.entries(reads)) {
    it(`reads its own jobs for ${name}`, async () => {
      const pages = pagesOf(await plansOf(db, read));

      assert.ok(pages < PAGES_MAX, `${pages} pages for ${OWN * 3} jobs`);
    });
  }

  it("lists and counts all of them", async () => {
    const jobs = await jobList(db, small, list);

    const { counts } = await jobCount(db, small, {}, { most: 1_000 });
    assert.equal(jobs.length, OWN * 3);
    assert.deepEqual([counts.queued, counts.scheduled, counts.dead], [OWN, OWN, OWN]);
  });
});

/** Makes as many dead, queued and scheduled jobs. */
async function fill(db: Database, namespaceId: number, count: number): Promise<void> {
  const { rows } = await makeLanes(db, namespaceId, [[{ queue: "default", task: "noop" }]]);
  const laneId = rows[0]?.id ?? 0;
  const jobs = () => Array.from({ length: count }, () => aNewJob(laneId));
  await jobInsert(db, jobs(), false);
  const workerId = await aWorker(db);
  const leased = await leaseFrom(
    db,
    [laneId],
    Array.from({ length: count }, () => workerId),
  );
  await jobFinish(
    db,
    leased.map(({ id, attempt }) => ({
      jobId: id,
      attempt,
      durationMs: 0,
      failureCount: 1,
      lostCount: 0,
      error: { code: "failed", message: "No." },
      state: "dead",
      outcome: "failed",
    })),
  );
  await jobInsert(db, jobs(), false);
  await jobInsert(
    db,
    jobs().map((job) => ({ ...job, extra: { delayMs: 3_600_000 } })),
    false,
  );
}
