/** While a backup holds a snapshot, PostgreSQL keeps every dead row. The work for each job must not grow with their number. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import * as fastCheck from "fast-check";

import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { rangesOf, type PlacedJob } from "../../src/engine/jobs/domain/position-ranges.ts";
import { ReadyRanges } from "../../src/engine/lease/dispatch/ready-ranges.ts";
import { readyLock } from "../../src/engine/limits/store/waiting.ts";
import { jobInsert } from "../../src/engine/submit/store/job-insert.ts";
import { anEngine, aPlayedWorker } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { pagesOf, plansOf } from "../plans.ts";
import { holdSnapshot, pagesRead } from "../snapshot.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aLane, aNewJob, aShare, present } from "./a-job.ts";

const DEAD_COUNT = 5_000;
/** For each job. With the protection, this test reads about 100, and without it 8,000. */
const PAGES_MAX = 500;

/** Leaves dead entries in a lane, each on another page than the one before it, as after jobs that ended in any order. */
async function leaveDeadEntries(db: Database, laneId: number): Promise<void> {
  const jobs = Array.from({ length: DEAD_COUNT }, () => aNewJob(laneId));
  const isOwn = sql`id = any(${jobs.map(({ id }) => id)}::uuid[])`;
  await jobInsert(db, jobs, false);
  await db.query(sql`
    update baton.job set queue_position = queue_position - queue_position * 7919 % 1000 where ${isOwn} and queue_position > 1000`);
  await db.query(sql`delete from baton.job where ${isOwn}`);
}

describe("a lane with limits behind a snapshot", () => {
  const cleanup = suiteCleanup();

  it("finds exactly the ready jobs, whatever is queued, parked and woken", async (t) => {
    const db = await aDatabase(t);
    const laneId = await aLane(db);
    await using _ = await holdSnapshot(db);
    await leaveDeadEntries(db, laneId);
    const ranges = new ReadyRanges(laneId);
    let nowMs = 0;
    while ((await ranges.next(db, () => nowMs)) === undefined);
    const some = (state: string, seed: number, count: number) => sql`id = any(array(
      select id from baton.job where state::text = ${state} order by (queue_position * ${seed}) % 101, queue_position limit ${count}))`;
    const moves = fastCheck.record({
      kind: fastCheck.constantFrom("queue", "park", "wake", "end", "wait"),
      priority: fastCheck.constantFrom(-100, 0, 0, 100),
      count: fastCheck.constantFrom(1, 3, 40, 200),
      seed: fastCheck.integer({ min: 0, max: 100 }),
    });

    for (const { kind, priority, count, seed } of await fastCheck.sample(moves, { numRuns: 120 })) {
      const jobs = Array.from({ length: count }, () => aNewJob(laneId, { priority }));
      if (kind === "queue") await jobInsert(db, jobs, false);
      if (kind === "end")
        await db.query(sql`delete from baton.job where ${some("queued", seed, count)}`);
      if (kind === "park")
        await db.query(sql`
          update baton.job set state = 'waiting', is_in_line = false, waits_for = '1:a' where ${some("queued", seed, count)}`);
      if (kind === "wake") {
        const woken = await db.query<PlacedJob>(sql`
          update baton.job set state = 'queued', is_in_line = true, waits_for = null where ${some("waiting", seed, count)}
          returning lane_id, priority, queue_position`);
        ranges.returned(rangesOf(woken));
      }
      nowMs += kind === "wait" ? 500 : 0;

      const quota = aShare(laneId, 5_000);
      const narrowed = { ...quota, ranges: await ranges.next(db, () => nowMs) };
      assert.notEqual(narrowed.ranges, undefined);
      assert.deepEqual(await readyLock(db, [narrowed], 5_000), await readyLock(db, [quota], 5_000));
    }
  });

  it("skips the entries of a burst that a few large leases have taken, after a quiet time", async (t) => {
    const db = await aDatabase(t, { connectionsMax: 1 });
    const laneId = await aLane(db);
    await using _ = await holdSnapshot(db);
    const ranges = new ReadyRanges(laneId);
    for (let burst = 0; burst < 2; burst += 1) {
      await leaveDeadEntries(db, laneId);
      ranges.leased(DEAD_COUNT);
      await ranges.next(db, () => 0);
    }
    await jobInsert(db, [aNewJob(laneId)], false);
    const survey = async () => present(await ranges.next(db, () => 2_000));
    await survey();
    const entriesRead = async () => {
      await db.query(sql`select pg_stat_force_next_flush()`);
      const [row] = await db.query<{ count: number }>(
        sql`select pg_stat_get_tuples_returned('baton.job_ready'::regclass) as count`,
      );
      return present(row).count;
    };
    const before = await entriesRead();

    assert.equal((await survey()).length, 1);

    assert.ok((await entriesRead()) - before < 100);
  });

  it("comes to read few pages for each job that is woken at an old position", async () => {
    const db = await aDatabase(cleanup, { connectionsMax: 1 });
    const engine = await anEngine(db, cleanup);
    const { operations } = engine;
    await operations.taskPut({ name: "noop" });
    await operations.limitPut({ name: "one", count: 1 });
    await using _ = await holdSnapshot(db);
    const specs = Array.from({ length: 1_000 }, () => ({ task: "noop", input: "1" }));
    for (const part of [specs, specs, specs]) await operations.submit(part);
    const [waiting] = await db.query<PlacedJob>(sql`select lane_id from baton.job limit 1`);
    await leaveDeadEntries(db, present(waiting).lane_id);
    const played = await aPlayedWorker(engine);
    const queued = sql`select from baton.job where lane_id = ${present(waiting).lane_id} and is_in_line and state = 'queued'`;
    await until(async () => (await db.query(queued)).length === 0);
    const headPages = pagesOf(await plansOf(db, (on) => on.query(queued)));

    // The protection begins after some leases, and after some seconds in which slow submits can commit.
    const pagesPerJob: number[] = [];
    while (pagesPerJob.length < 100 && pagesPerJob.every((count) => count > PAGES_MAX)) {
      const before = await pagesRead(db, "job");
      for (let left = 25; left > 0; left -= 1) await played.succeed(await played.job());
      pagesPerJob.push(((await pagesRead(db, "job")) - before) / 25);
    }

    assert.ok(headPages > 10 * PAGES_MAX, `a search from the head reads only ${headPages} pages`);
    assert.ok(present(pagesPerJob.at(-1)) <= PAGES_MAX, pagesPerJob.join());
  });
});

describe("a lane of a batch task behind a snapshot", () => {
  const cleanup = suiteCleanup();

  it("comes to read few pages for each batch", async () => {
    const db = await aDatabase(cleanup, { connectionsMax: 1 });
    const laneId = await aLane(db);
    await using _ = await holdSnapshot(db);
    await leaveDeadEntries(db, laneId);
    const engine = await anEngine(db, cleanup);
    const played = await aPlayedWorker(engine, {
      tasks: [{ name: "noop", batch: { size: 2, waitMs: 60_000, key: "${input}" } }],
    });
    const spec = { task: "noop", input: "1" };

    const pagesPerBatch: number[] = [];
    while (pagesPerBatch.length < 2_000 && pagesPerBatch.every((count) => count > PAGES_MAX)) {
      const before = await pagesRead(db, "job");
      await engine.operations.submit([spec, spec]);
      for (const job of [await played.job(), await played.job()]) await played.succeed(job);
      pagesPerBatch.push((await pagesRead(db, "job")) - before);
    }

    assert.ok(present(pagesPerBatch[0]) > PAGES_MAX, "the first search has met no dead entries");
    assert.ok(present(pagesPerBatch.at(-1)) <= PAGES_MAX, `${pagesPerBatch.at(-1)} pages`);
  });
});
