import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import * as fc from "fast-check";

import { SEED } from "../../../../test/seed.ts";
import { aDatabase } from "../../../../test/database.ts";
import { aLane, aNewJob, aWorker, present } from "../../../../test/engine/a-job.ts";
import { pauseQueue } from "../../../../test/engine/pause-queue.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import type { Database } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { JOB_STATES, OUTCOMES, type Owner } from "../../jobs/domain/job.ts";
import type { NewJobExtra } from "../../jobs/domain/new-job.ts";
import { jobPresent } from "./job-enqueue.ts";
import { jobInsert } from "./job-insert.ts";
import { jobGet } from "../../jobs/store/job-read.ts";
import { ownerColumns, ownerOf, type OwnerColumns } from "../../jobs/store/owner.ts";

describe("jobInsert", () => {
  let db: Database;
  let laneId: number;
  const cleanup = suiteCleanup();
  before(async () => {
    db = await aDatabase(cleanup);
    laneId = await aLane(db);
  });

  it("queues a job, and has nothing to tell about it", async () => {
    const job = aNewJob(laneId, { priority: 7, input: '{"a":1}' });

    const told = await jobInsert(db, [job], false);

    const stored = present(await jobGet(db, 1, job.id));
    assert.deepEqual(told, []);
    assert.deepEqual(
      [stored.state, stored.priority, stored.input, stored.attempt, stored.maxAttempts],
      ["queued", 7, '{"a":1}', 0, 3],
    );
  });

  it("inserts a job that brings a worker as running, attempt 1", async () => {
    const job = aNewJob(laneId, { workerId: await aWorker(db) });

    await jobInsert(db, [job], false);

    const stored = present(await jobGet(db, 1, job.id));
    assert.deepEqual([stored.state, stored.attempt, stored.worker], ["running", 1, "test-worker"]);
  });

  it("queues a job that brings a worker while its queue is paused, and tells so", async () => {
    const pausedLaneId = await aLane(db, "paused");
    await pauseQueue(db, "paused");
    const job = aNewJob(pausedLaneId, { workerId: await aWorker(db) });

    const told = await jobInsert(db, [job], false);

    assert.deepEqual(
      told.map(({ id, state }) => [id, state]),
      [[job.id, "queued"]],
    );
  });

  it("schedules a job whose start lies ahead, and tells so", async () => {
    const delayed = aNewJob(laneId, { extra: { delayMs: 60_000 } });
    const past = aNewJob(laneId, { extra: { runAt: new Date(0) } });

    const told = await jobInsert(db, [delayed, past], false);

    assert.deepEqual(
      told.map(({ id, state }) => [id, state]),
      [[delayed.id, "scheduled"]],
    );
    assert.equal((await jobGet(db, 1, past.id))?.state, "queued");
  });

  it("gives queue positions in the order of the batch", async () => {
    const jobs = Array.from({ length: 200 }, () => aNewJob(laneId));

    await jobInsert(db, jobs, false);

    assert.deepEqual(
      await idsInQueueOrder(db, jobs),
      jobs.map((job) => job.id),
    );
  });

  it("keeps what few jobs have", async () => {
    const extra = {
      tags: ["a b", 'quote " and \\'],
      uniqueKey: "1:only",
      inputContentType: "text/plain",
      options: { attemptTimeoutMs: 5 },
    };
    const job = aNewJob(laneId, { extra });

    await jobInsert(db, [job], false);

    const stored = present(await jobGet(db, 1, job.id));
    assert.deepEqual(
      [stored.tags, stored.uniqueKey, stored.inputContentType, stored.attemptTimeoutMs],
      [extra.tags, "only", "text/plain", 5],
    );
  });

  it("passes over rows that exist when told to skip conflicts", async () => {
    const [first, second] = [aNewJob(laneId), aNewJob(laneId)];
    await jobInsert(db, [first], false);

    const inserted = await jobInsert(db, [first, second], true);

    assert.deepEqual(
      inserted.map((row) => row.id),
      [second.id],
    );
  });

  it("writes one event for each state of the batch, in the same transaction", async () => {
    const jobs = [aNewJob(laneId), aNewJob(laneId), aNewJob(laneId, { extra: { delayMs: 1_000 } })];
    const [first, second, delayed] = jobs.map((job) => job.id);

    await jobInsert(db, jobs, false);

    assert.deepEqual(await eventsOf(db, jobs), [
      { state: "scheduled", job_ids: [delayed], lane_ids: [laneId], attempts: [0] },
      { state: "queued", job_ids: [first, second], lane_ids: [laneId, laneId], attempts: [0, 0] },
    ]);
  });

  it("knows the same states and outcomes as the code", async () => {
    const [labels] = await db.query<{ states: string[]; outcomes: string[] }>(sql`
      select enum_range(null::baton.job_state)::text[] as states, enum_range(null::baton.outcome)::text[] as outcomes`);

    assert.deepEqual(labels, { states: [...JOB_STATES], outcomes: [...OUTCOMES] });
  });

  it("refuses a queued row that no lease would find", async () => {
    const insert = db.query(sql`
      insert into baton.job (id, lane_id, state, is_in_line, priority, max_attempts, input)
      values (gen_random_uuid(), ${laneId}, 'queued', false, 0, 1, 'null')`);

    await assert.rejects(insert, /queued_means_in_line/);
  });

  it("refuses a live row in a final state", async () => {
    const insert = db.query(sql`
      insert into baton.job (id, lane_id, state, is_in_line, priority, max_attempts, input)
      values (gen_random_uuid(), ${laneId}, 'succeeded', false, 0, 1, 'null')`);

    await assert.rejects(insert, /live_jobs_only/);
  });
});

describe("jobInsert of a batch", () => {
  let db: Database;
  let laneId: number;
  let workerId: number;
  const cleanup = suiteCleanup();
  before(async () => {
    db = await aDatabase(cleanup);
    laneId = await aLane(db);
    workerId = await aWorker(db);
  });

  it("inserts jobs that bring a worker as running, attempt 1, and the others as queued", async () => {
    const leased = aNewJob(laneId, { workerId, priority: 7, input: '{"a":1}' });
    const queued = aNewJob(laneId, { maxAttempts: 9, input: "null" });

    const told = await jobInsert(db, [leased, queued], false);

    assert.deepEqual(
      told.map(({ id, state }) => [id, state]),
      [[leased.id, "running"]],
    );
    const rows = [leased, queued].map(async ({ id }) => present(await jobGet(db, 1, id)));
    assert.deepEqual(
      (await Promise.all(rows)).map((row) => [
        row.state,
        row.attempt,
        row.worker,
        row.priority,
        row.maxAttempts,
        row.input,
        row.startedAt === undefined,
      ]),
      [
        ["running", 1, "test-worker", 7, 3, '{"a":1}', false],
        ["queued", 0, undefined, 0, 9, "null", true],
      ],
    );
  });

  it("stores what each job has, whatever the others of its batch have", async () => {
    const text = fc.oneof(fc.constantFrom("NULL", '"', "\\", "{a,b}", " a ", "é😀"), fc.string());
    const ms = fc.integer({ min: 60_000, max: 2 ** 40 });
    const extras = fc.record(
      {
        tags: fc.array(text, { minLength: 1 }),
        options: fc.record({ traceParent: text }),
        inputContentType: text,
        owner: fc.constantFrom<Owner>(
          { kind: "run", id: randomUUID(), step: 0, branch: 0 },
          { kind: "run", id: randomUUID(), step: 6, branch: undefined },
          { kind: "schedule", id: randomUUID() },
        ),
        permits: fc.record({ key: fc.nat(9) }),
        attemptsBefore: fc.nat(9),
        delayMs: ms,
        queueTimeoutMs: ms,
        deadlineMs: ms,
      },
      { requiredKeys: [] },
    );
    const few = fc
      .tuple(extras, fc.nat(8), fc.nat(3))
      .map(([all, from, count]): NewJobExtra =>
        Object.fromEntries(Object.entries(all).slice(from, from + count)),
      );
    const batches = fc.array(fc.tuple(fc.oneof(few, few, extras), fc.boolean()), {
      minLength: 1,
      maxLength: 3,
    });
    for (const batch of await fc.sample(batches, { seed: SEED, numRuns: 60 })) {
      const jobs = batch.map(([extra, isLeased]) =>
        aNewJob(laneId, { extra, ...(isLeased && { workerId }) }),
      );

      await jobInsert(db, jobs, false);

      const rows = await db.query<OwnerColumns & { readonly stored: unknown[] }>(sql`
        select ${ownerColumns}, json_build_array(state, attempt, tags, options, input_content_type, permits,
                 (extract(epoch from run_at - created_at) * 1000)::bigint,
                 (extract(epoch from coalesce(start_by, leased_start_by) - coalesce(run_at, created_at)) * 1000)::bigint,
                 (extract(epoch from finish_by - created_at) * 1000)::bigint) as stored
          from baton.job where id = any(${jobs.map(({ id }) => id)}::uuid[]) order by queue_position`);
      const wanted = batch.map(([one, isLeased]) => {
        const ready = isLeased ? "running" : "queued";
        const state = one.delayMs === undefined ? ready : "scheduled";
        const attempt = (one.attemptsBefore ?? 0) + Number(state === "running");
        const times = [one.delayMs, one.queueTimeoutMs, one.deadlineMs];
        return [
          one.owner,
          state,
          attempt,
          one.tags,
          one.options,
          one.inputContentType,
          one.permits,
          ...times,
        ];
      });
      assert.equal(
        JSON.stringify(rows.map((row) => [ownerOf(row), ...row.stored])),
        JSON.stringify(wanted),
      );
    }
  });

  it("queues only those leased jobs whose queue is paused", async () => {
    const pausedLaneId = await aLane(db, "paused");
    await pauseQueue(db, "paused");
    const [held, other] = [aNewJob(pausedLaneId, { workerId }), aNewJob(laneId, { workerId })];

    const told = await jobInsert(db, [other, held], false);

    assert.deepEqual(Object.fromEntries(told.map(({ id, state }) => [id, state])), {
      [held.id]: "queued",
      [other.id]: "running",
    });
    assert.deepEqual(await jobPresent(db, [other.id]), [{ id: other.id, state: "running" }]);
  });

  it("queues jobs of a paused queue", async () => {
    const pausedLaneId = await aLane(db, "paused-too");
    await pauseQueue(db, "paused-too");
    const job = aNewJob(pausedLaneId);

    await jobInsert(db, [job], false);

    assert.deepEqual(await jobPresent(db, [job.id]), [{ id: job.id, state: "queued" }]);
  });

  it("writes one event for each state of the batch, in the same transaction", async () => {
    const [first, second] = [aNewJob(laneId, { workerId }), aNewJob(laneId, { workerId })];
    const [third, fourth] = [aNewJob(laneId), aNewJob(laneId)];

    await jobInsert(db, [first, third, second, fourth], false);

    assert.deepEqual(await eventsOf(db, [first, second, third, fourth]), [
      {
        state: "queued",
        job_ids: [third.id, fourth.id],
        lane_ids: [laneId, laneId],
        attempts: [0, 0],
      },
      {
        state: "running",
        job_ids: [first.id, second.id],
        lane_ids: [laneId, laneId],
        attempts: [1, 1],
      },
    ]);
  });
});

/** Events of these jobs, also those that the horizon of a transaction in another database hides from readers yet. */
function eventsOf(
  db: Database,
  jobs: readonly { readonly id: string }[],
): Promise<readonly object[]> {
  return db.query(sql`
    select kind as state, job_ids, lane_ids, attempts
      from baton.event
     where job_ids && ${jobs.map((job) => job.id)}::uuid[]
     order by sequence`);
}

async function idsInQueueOrder(
  db: Database,
  jobs: readonly { readonly id: string }[],
): Promise<readonly string[]> {
  const rows = await db.query<{ id: string }>(sql`
    select id from baton.job where id = any(${jobs.map((job) => job.id)}::uuid[]) order by queue_position`);
  return rows.map((row) => row.id);
}
