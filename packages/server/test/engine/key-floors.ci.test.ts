/** While a backup holds a snapshot, each job leaves dead rows under its limit key. Later jobs must skip those, and overlook no live row. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it } from "node:test";

import * as fastCheck from "fast-check";

import type { Database, Db } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import {
  limitKeyClearWaiting,
  limitKeyCount,
  limitKeyFree,
  limitKeyGet,
} from "../../src/engine/limits/store/permit.ts";
import { waitingWake } from "../../src/engine/limits/store/waiting.ts";
import { TicketMarks } from "../../src/engine/ordering/dispatch/ticket-marks.ts";
import { jobInsert } from "../../src/engine/submit/store/job-insert.ts";
import { anEngine, aPlayedWorker } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { SEED } from "../seed.ts";
import { holdSnapshot, pagesRead } from "../snapshot.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aLane, aNewJob, present } from "./a-job.ts";

const NOW = sql`(extract(epoch from clock_timestamp()) * 1000000)::bigint`;

async function aKey(db: Database): Promise<string> {
  const [row] = await db.query<{ key: string }>(sql`
    with one as (insert into baton.job_limit (namespace_id, name, count, definition) values (1, 'one', 9, '{}') returning id)
    insert into baton.limit_key (key, limit_id) select id || ':a', id from one returning key`);
  return present(row).key;
}

/** As a server of release 0.4 inserts a ticket, which knows no marks. */
async function insertTicket(db: Db, key: string, offset: number): Promise<void> {
  await db.query(sql`
    insert into baton.job_turn (job_id, key, position) values (${randomUUID()}, ${key}, ${NOW} + ${offset}::bigint)`);
}

describe("the floor of an ordered key", () => {
  it("never hides the first ticket, whatever is inserted, moved or committed late", async (t) => {
    const db = await aDatabase(t);
    const [key, marks] = [await aKey(db), new TicketMarks()];
    const inOrder = sql`select job_id from baton.job_turn order by position, job_id`;
    const moves = fastCheck.constantFrom(
      ...["submit", "submit", "end", "end", "end", "mark", "mark", "count", "count"],
      ...["backdate", "retry", "begin", "commit", "forget"],
    );
    let open: { commit: () => void; done: Promise<unknown> } | undefined;
    // A failed assertion must not leave the transaction open, or the database could not be closed.
    using _ = { [Symbol.dispose]: () => open?.commit() };
    let skippingCount = 0;

    for (const move of [
      ...(await fastCheck.sample(moves, { seed: SEED, numRuns: 600 })),
      "commit",
    ]) {
      if (move === "submit") await insertTicket(db, key, 0);
      if (move === "backdate") await insertTicket(db, key, -60_000_000);
      if (move === "end")
        await db.query(sql`delete from baton.job_turn where job_id = (${inOrder} limit 1)`);
      if (move === "retry")
        await db.query(sql`
          update baton.job_turn set position = position - (1::bigint << 61) where position > 0 and job_id = (${inOrder} limit 1)`);
      if (move === "forget") await db.query(sql`update baton.limit_key set ticket_floor = null`);
      if (move === "mark") await marks.advance(db);
      if (move === "count") await limitKeyFree(db, new Map([[key, 0]]));
      if (move === "begin" && open === undefined) {
        const [written, commit] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
        const done = db.transaction(async (tx) => {
          await insertTicket(tx, key, 0);
          written.resolve();
          await commit.promise;
        });
        await Promise.race([written.promise, done]);
        open = { commit: commit.resolve, done };
      }
      if (move === "commit") {
        open?.commit();
        await open?.done;
        open = undefined;
      }

      const [first] = await db.query<{ job_id: string }>(inOrder);
      assert.equal((await limitKeyGet(db, [key]))[0]?.first_id, first?.job_id ?? null, move);
      const below = await db.query(sql`
        select from baton.job_turn join baton.limit_key using (key) where position < ticket_floor`);
      skippingCount += Math.min(1, below.length);
    }
    assert.ok(skippingCount > 10, "few tickets have been below the floor");
  });

  it("does not hide an old ticket that is moved below it", async (t) => {
    const db = await aDatabase(t);
    const [key, marks] = [await aKey(db), new TicketMarks()];
    await insertTicket(db, key, -1_000);
    await marks.advance(db);
    await marks.advance(db);
    await limitKeyFree(db, new Map([[key, 0]]));

    const [moved] = await db.query<{ job_id: string }>(sql`
      update baton.job_turn set position = (select ticket_floor - 1 from baton.limit_key) returning job_id`);

    assert.equal((await limitKeyGet(db, [key]))[0]?.first_id, present(moved).job_id);
  });

  it("is removed by the next job while there is no old snapshot", async (t) => {
    const db = await aDatabase(t);
    const key = await aKey(db);
    await db.query(sql`update baton.limit_key set ticket_floor = 1`);
    await db.query(sql`insert into baton.settled_ticket_mark values (1)`);

    await limitKeyFree(db, new Map([[key, 0]]));

    assert.deepEqual(await db.query(sql`select ticket_floor from baton.limit_key`), [
      { ticket_floor: null },
    ]);
  });
});

describe("the floor of parked jobs", () => {
  it("falls for a job that is parked, and expires for one that an older server has parked", async (t) => {
    const db = await aDatabase(t);
    const [key, laneId] = [await aKey(db), await aLane(db)];
    // Floors rise while the mark is recent, however long this test takes.
    await db.query(sql`select setval('baton.ticket_mark', ${NOW} + 3600000000)`);
    await jobInsert(db, [aNewJob(laneId), aNewJob(laneId), aNewJob(laneId)], false);
    const rows = await db.query<{ at: number }>(
      sql`select queue_position as at from baton.job order by 1`,
    );
    const [first = 0, second = 0, third = 0] = rows.map(({ at }) => at);
    const park = (position: number) =>
      db.query(sql`
        update baton.job set state = 'waiting', is_in_line = false, waits_for = ${key} where queue_position = ${position}`);
    const wake = async () => (await waitingWake(db, [{ key, wake: 1 }]))[0]?.first;
    await park(third);
    await limitKeyCount(db, [{ key, freed: 0 }], new Map([[key, third]]));
    await limitKeyFree(db, new Map([[key, 1]]));

    await park(second);
    await limitKeyCount(db, [{ key, freed: 0 }], new Map([[key, second]]));
    await park(first);

    assert.equal(await wake(), second);
    assert.equal(await wake(), third);
    await limitKeyClearWaiting(db, [key]);
    assert.equal((await limitKeyGet(db, [key]))[0]?.has_waiting, true);
    await db.query(sql`update baton.limit_key set parked_floor_until = now()`);
    assert.equal(await wake(), first);
  });
});

describe("the row of a key", () => {
  const cleanup = suiteCleanup();

  it("gets its permit back while another transaction changes it", async (t) => {
    const db = await aDatabase(t);
    const key = await aKey(db);
    await limitKeyCount(db, [{ key, freed: -3 }]);
    const isBlocked = sql`select from pg_stat_activity where datname = current_database() and wait_event_type = 'Lock'`;

    const { counted } = await db.transaction(async (tx) => {
      await tx.query(sql`update baton.limit_key set opens_for = 7`);
      const counting = limitKeyFree(db, new Map([[key, 1]]));
      await until(async () => (await db.query(isBlocked)).length > 0);
      return { counted: counting };
    });
    await counted;

    assert.deepEqual(await db.query(sql`select in_use, opens_for from baton.limit_key`), [
      { in_use: 2, opens_for: 7 },
    ]);
  });

  for (const limit of [{ ordered: true }, { count: 1 }])
    it(`costs a late job as few pages as an early one, with ${JSON.stringify(limit)}`, async () => {
      const db = await aDatabase(cleanup, { connectionsMax: 1 });
      const engine = await anEngine(db, cleanup);
      const { operations } = engine;
      await operations.taskPut({ name: "noop" });
      await operations.limitPut({ name: "one", key: "${input}", ...limit });
      await using _ = await holdSnapshot(db);
      const specs = Array.from({ length: 1_000 }, (__, at) => ({
        task: "noop",
        input: `${at % 50}`,
      }));
      for (let left = 6; left > 0; left -= 1) await operations.submit(specs);
      const played = await aPlayedWorker(engine, { slots: 100 });
      const tables = ["limit_key", "job_turn"];
      const counts = async () => {
        const pages = await Promise.all(tables.map((table) => pagesRead(db, table)));
        const [parked] = await db.query<{ count: number }>(
          sql`select pg_stat_get_tuples_returned('baton.job_waits_for'::regclass) as count`,
        );
        return pages.reduce((sum, one) => sum + one, present(parked).count);
      };
      const costOf = async (rounds: number) => {
        const before = await counts();
        for (let left = rounds; left > 0; left -= 1) {
          const jobs = await Array.fromAsync({ length: 50 }, () => played.job());
          await Promise.all(jobs.map((job) => played.succeed(job)));
        }
        return ((await counts()) - before) / rounds / 50;
      };
      await costOf(20);
      await until(
        async () => (await db.query(sql`select from baton.settled_ticket_mark`)).length > 0,
      );
      await costOf(2);

      // A sweep now and then reads all dead entries, so the cheapest of several measurements counts.
      const leastCost = async () =>
        Math.min(...(await Array.fromAsync({ length: 5 }, () => costOf(3))));
      const early = await leastCost();
      await costOf(60);
      const late = await leastCost();

      assert.ok(late < 1.5 * early + 20, `${early} for an early job, and ${late} for a late one`);
    });
});
