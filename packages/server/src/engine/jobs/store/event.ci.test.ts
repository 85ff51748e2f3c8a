import assert from "node:assert/strict";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";

import { anEmptyDatabaseConnection } from "../../../../test/database.ts";
import { openDatabase, type Database } from "../../../db/db.ts";
import { migrate } from "../../../db/migrate.ts";
import { sql } from "../../../db/sql.ts";
import { eventFloor, eventHorizon, eventList, eventPosition } from "./event.ts";
import { originAdopt } from "../../cluster/store/lineage.ts";

/** Transactions that queued a job. The old position of 40 is the new position of 10. */
const TRANSACTIONS = [10, 11, 40, 41, 48, 50];
const oldPosition = (transaction: number): number => transaction * 16 + 3;
const newPosition = (transaction: number): number => transaction * 64 + 3;

describe("a database with the first schema", () => {
  it("keeps its event positions, and is not migrated under a running server", async (t) => {
    const db = await aFirstDatabase(t);
    await db.query(sql`update baton.server set stopped_at = null, renewed_at = 'infinity'`);
    await assert.rejects(migrate(db, { stopWaitMs: 0 }), { code: "schema_too_old" });
    await db.query(sql`update baton.server set stopped_at = now()`);

    await migrate(db);

    assert.equal(await eventFloor(db), oldPosition(5));
    for (const [index, transaction] of TRANSACTIONS.entries()) {
      assert.deepEqual(await after(db, oldPosition(transaction)), TRANSACTIONS.slice(index + 1));
    }
  });

  it("accepts both positions of an event when a release in between has renumbered it", async (t) => {
    const db = await aFirstDatabase(t);
    await migrateUpTo(db, 75);
    await db.query(sql`update baton.leadership set term = 1`);

    await migrate(db);

    assert.deepEqual(await after(db, oldPosition(11)), [40, 41, 48, 50]);
    assert.deepEqual(await after(db, oldPosition(48)), [50]);
    assert.deepEqual(await after(db, oldPosition(48) - 1), [48, 50], "inside a batch");
    assert.deepEqual(await after(db, oldPosition(50)), []);
    assert.deepEqual(await after(db, oldPosition(40)), [11, 40, 41, 48, 50], "ambiguous");
    assert.equal(await eventPosition(db, newPosition(4)), newPosition(4), "expired");
    for (const [index, transaction] of TRANSACTIONS.entries()) {
      assert.deepEqual(await after(db, newPosition(transaction)), TRANSACTIONS.slice(index + 1));
      assert.deepEqual(await after(db, newPosition(transaction) - 1), TRANSACTIONS.slice(index));
    }
  });
});

describe("a restored dump of an earlier release", () => {
  it("gets new positions above its stored ones", async (t) => {
    const db = await aFirstDatabase(t);
    await migrateUpTo(db, 75);
    const stored = newPosition(2 ** 33);
    await db.query(sql`update baton.event_floor set sequence = ${stored}`);
    await migrate(db);

    await originAdopt(db);

    assert.ok((await eventHorizon(db)) > stored);
  });
});

/** Each event carries its transaction as its attempt. */
async function aFirstDatabase(t: TestContext): Promise<Database> {
  const db = openDatabase({
    connection: await anEmptyDatabaseConnection(t),
    connectionsMax: 1,
    applicationName: "test",
    onError: () => undefined,
  });
  t.after(() => db.close());
  await migrateUpTo(db, 1);
  await db.query(sql`insert into baton.server (name, version, stopped_at) values ('a', '', now())`);
  await db.query(sql`update baton.event_floor set sequence = ${oldPosition(5)}`);
  for (const transaction of TRANSACTIONS) {
    await db.query(sql`
      insert into baton.event (sequence, state, job_ids, lane_ids, attempts)
      values (${oldPosition(transaction)}, 'queued', array[gen_random_uuid()], '{1}', array[${transaction}::integer])`);
  }
  return db;
}

async function migrateUpTo(db: Database, last: number): Promise<void> {
  const directory = await mkdtemp(path.join(tmpdir(), "baton-migrations-"));
  await cp(path.resolve(import.meta.dirname, "../../../../migrations"), directory, {
    recursive: true,
    filter: (file) => !file.endsWith(".sql") || Number.parseInt(path.basename(file), 10) <= last,
  });
  await migrate(db, { directory });
  await rm(directory, { recursive: true });
}

async function after(db: Database, saved: number): Promise<readonly number[]> {
  const events = await eventList(db, await eventPosition(db, saved), 100);
  return events.flatMap((event) => event.attempts);
}
