/** While a backup holds a snapshot, the index of each timed loop keeps the entries of all items that have ended. No pass may read them all. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { LoopTally } from "../../src/base/loop-tally.ts";
import type { Database } from "../../src/db/db.ts";
import { REST_MS_MAX } from "../../src/db/dead-entries.ts";
import { sql, type Statement } from "../../src/db/sql.ts";
import { DueBatches, type DueWork } from "../../src/engine/background/dispatch/due-batches.ts";
import { expiredDeletions } from "../../src/engine/changes/dispatch/delete-expired.ts";
import { expiry, keyOpening, promotion } from "../../src/engine/due-work.ts";
import { jobPromote } from "../../src/engine/jobs/store/job-change.ts";
import { NO_OWNERS } from "../../src/engine/jobs/transactions/job-owner.ts";
import { jobInsert } from "../../src/engine/submit/store/job-insert.ts";
import { NotificationService } from "../../src/notifications/dispatch/notification-service.ts";
import { ticking } from "../../src/schedules/dispatch/ticker.ts";
import { messageRelay, timerFiring } from "../../src/workflows/due-work.ts";
import type { RunDependencies } from "../../src/workflows/runs/transactions/run-dependencies.ts";
import { timerInsert } from "../../src/workflows/runs/store/timer.ts";
import { aDatabase } from "../database.ts";
import { holdSnapshot, pagesRead } from "../snapshot.ts";
import { aLane, aNewJob } from "./a-job.ts";

const DEAD_COUNT = 10_000;
/** For one search and one batch. */
const PAGES_MAX = 150;
/** No run is due in these tests, so nothing is decided. */
const NO_RUNS = {} as RunDependencies;

interface Loop {
  readonly table: Statement;
  readonly work: (db: Database) => DueWork;
  /** Adds items. `time` may use the number `n` of an item. */
  readonly add: (db: Database, count: number, time: Statement) => Promise<unknown>;
}

const numbered = (count: number) => sql`generate_series(1, ${count}::integer) as n`;

async function addJobs(db: Database, count: number, change: Statement): Promise<void> {
  const laneId = await aLane(db);
  const jobs = Array.from({ length: count }, () => aNewJob(laneId, { extra: { delayMs: 1e9 } }));
  await jobInsert(db, jobs, false);
  await db.query(sql`
    update baton.job set ${change} from unnest(${jobs.map(({ id }) => id)}::uuid[]) with ordinality as new(id, n) where job.id = new.id`);
}

const LOOPS: Readonly<Record<string, Loop & { readonly name: string }>> = {
  "delayed jobs": {
    name: "job",
    table: sql`baton.job`,
    work: (db) => promotion(db, (most, among) => jobPromote(db, most, among)),
    add: (db, count, time) => addJobs(db, count, sql`run_at = ${time}`),
  },
  "deadlines of jobs": {
    name: "job",
    table: sql`baton.job`,
    work: (db) => expiry(db, NO_OWNERS),
    add: (db, count, time) => addJobs(db, count, sql`finish_by = ${time}`),
  },
  "rate limits": {
    name: "limit_key",
    table: sql`baton.limit_key`,
    work: keyOpening,
    add: (db, count, time) =>
      db.query(sql`
        with own as (
          insert into baton.job_limit (namespace_id, name, definition) select min(id), gen_random_uuid(), '{}' from baton.namespace returning id
        )
        insert into baton.limit_key (key, limit_id, opens_at) select id || ':' || n, id, ${time} from own, ${numbered(count)}`),
  },
  "retentions of tasks": {
    name: "job_expiry",
    table: sql`baton.job_expiry`,
    work: expiredDeletions,
    add: (db, count, time) =>
      db.query(
        sql`insert into baton.job_expiry select gen_random_uuid(), ${time}, 1 from ${numbered(count)}`,
      ),
  },
  "timers of runs": {
    name: "timer",
    table: sql`baton.timer`,
    work: (db) => timerFiring(db, NO_RUNS),
    add: (db, count, time) =>
      db.query(sql`
        insert into baton.timer (due_at, run_id, step, what, namespace_id) select ${time}, gen_random_uuid(), 0, 'wait', n % 3 from ${numbered(count)}`),
  },
  schedules: {
    name: "schedule_due",
    table: sql`baton.schedule`,
    work: (db) => ticking(db, {} as Parameters<typeof ticking>[1]),
    add: (db, count, time) =>
      db.query(sql`
        with given as materialized (select gen_random_uuid() as id, n from ${numbered(count)}),
        made as (
          insert into baton.schedule (id, namespace_id, spread_ms, name, rule, policy, target)
          select id, (select min(id) from baton.namespace), 0, id, '{}', '{}', '{}' from given
        )
        insert into baton.schedule_due (schedule_id, handled_at, due_at) select id, baton.clock(), ${time} from given`),
  },
  "messages between runs": {
    name: "run_outgoing",
    table: sql`baton.run_outgoing`,
    work: (db) => messageRelay({ db, runs: NO_RUNS, announce: () => undefined }),
    add: (db, count, time) =>
      db.query(sql`
        insert into baton.run_outgoing (id, due_at, run_id, namespace_id, request)
        select gen_random_uuid(), ${time}, gen_random_uuid(), 1, '{}' from ${numbered(count)}`),
  },
};

/** Half in the past and half in the future, and each on another page than the one before it. */
const SCATTERED = sql`baton.clock() + (1 - n % 2 * 2) * (60 + n * 7919 % 10000) * interval '1 minute'`;

describe("behind a snapshot", () => {
  for (const [items, { name, table, work, add }] of Object.entries(LOOPS)) {
    it(`the loop for ${items} comes to read few pages, and overlooks nothing`, async (t) => {
      const db = await aDatabase(t, { connectionsMax: 1 });
      await using _ = await holdSnapshot(db);
      let nowMs = 0;
      const dependencies = {
        db,
        announce: () => undefined,
        loops: new LoopTally(),
        onError: assert.ifError,
      };
      const batches = new DueBatches(dependencies, work(db), () => nowMs);
      const pagesOfPass = async () => {
        const before = await pagesRead(db, name);
        await batches.dueInMs();
        await batches.takeBatch();
        return (await pagesRead(db, name)) - before;
      };
      const findsItem = async (ago: string, afterMs = 0) => {
        await add(db, 1, sql`baton.clock() - ${ago}::interval`);
        nowMs += afterMs;
        const dueInMs = await batches.dueInMs();
        await db.query(sql`delete from ${table}`);
        return dueInMs <= 0;
      };
      await add(db, DEAD_COUNT, SCATTERED);
      await db.query(sql`delete from ${table}`);

      const unprotected = await pagesOfPass();
      for (let left = 20; left > 0; left -= 1) await batches.dueInMs();
      const pageCount = await pagesOfPass();

      assert.ok(unprotected > 10 * PAGES_MAX, `${unprotected} pages without the protection`);
      assert.ok(pageCount < PAGES_MAX, `${pageCount} pages`);
      assert.equal(await findsItem("0 s"), true);
      // An item whose commit took minutes is before the start. The search from the start of the index finds it after the rest.
      assert.equal(await findsItem("10 minutes"), false);
      assert.equal(await findsItem("10 minutes", REST_MS_MAX), true);
    });
  }

  it("the loop for notifications comes to read few pages", async (t) => {
    const db = await aDatabase(t, { connectionsMax: 1 });
    await using _ = await holdSnapshot(db);
    const own = sql`(select min(id) from baton.namespace)`;
    await db.query(sql`
      insert into baton.notification (id, namespace_id, channel, message, due_at)
      select gen_random_uuid(), ${own}, 'ops', '{}', ${SCATTERED} from ${numbered(DEAD_COUNT)}`);
    await db.query(sql`
      insert into baton.notification_group
        (namespace_id, rule, channel, event, subject, count, total, first_at, last_at, job_ids, repeat_ms, due_at)
      select ${own}, 'all', 'ops', 'job_dead', n, 1, 1, now(), now(), '{}', 0, ${SCATTERED} from ${numbered(DEAD_COUNT)}`);
    await db.query(sql`delete from baton.notification`);
    await db.query(sql`delete from baton.notification_group`);
    const options = { db, secretKeys: () => Promise.resolve([]), onError: assert.ifError };
    const service = new NotificationService(options as never);
    const pagesNow = async () =>
      (await pagesRead(db, "notification")) + (await pagesRead(db, "notification_group"));
    const pagesOfPass = async () => {
      const before = await pagesNow();
      await service.passOnce();
      return (await pagesNow()) - before;
    };

    const unprotected = await pagesOfPass();
    for (let left = 20; left > 0; left -= 1) await service.passOnce();

    assert.ok(unprotected > 10 * PAGES_MAX, `${unprotected} pages without the protection`);
    assert.ok((await pagesOfPass()) < PAGES_MAX);
  });

  it("a timer for a time in the past is due now, where its loop reads", async (t) => {
    const db = await aDatabase(t);

    const [row] = await db.transaction(async (tx) => {
      await timerInsert(tx, [{ runId: crypto.randomUUID(), step: 0, what: "wait", dueMs: 1_000 }]);
      return tx.query(sql`select due_at = baton.clock() as is_now from baton.timer`);
    });

    assert.deepEqual(row, { is_now: true });
  });
});
