/** A worker that reconnects while statements about its older connection are under way. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aStoppedClock, type StoppedClock } from "../../../../test/a-clock.ts";
import { aDatabase } from "../../../../test/database.ts";
import {
  aTroubledDatabase,
  brokenConnection,
  type TroubledDatabase,
} from "../../../../test/engine/a-dispatch.ts";
import { aLane, aQueuedJob, leaseFrom, present } from "../../../../test/engine/a-job.ts";
import {
  aWorkerDoor,
  type PlayedDoor,
  type PlayedStream,
} from "../../../../test/engine/a-worker-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import type { Database } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { workerList } from "../../workers/store/worker.ts";

const ATTACH = "worker_attach";
const HOUR_MS = 3_600_000;

describe("a worker that reconnects", () => {
  const cleanup = suiteCleanup();
  let database: Database;
  /** Of the slow server. */
  let db: TroubledDatabase;
  let clock: StoppedClock;
  let slow: PlayedDoor;
  let quick: PlayedDoor;
  before(async () => {
    database = await aDatabase(cleanup);
    clock = await aStoppedClock(database);
    db = aTroubledDatabase(database);
    slow = await aWorkerDoor(db, cleanup, { name: "slow" });
    quick = await aWorkerDoor(database, cleanup, { name: "quick" });
  });

  const rowOf = async ({ instance }: PlayedStream) => {
    const row = (await workerList(database, 1)).find((worker) => worker.id === instance);
    return [row?.state, row?.server];
  };

  it("stays with its new server when the old one books its older connection later", async () => {
    const newer = quick.stream({ connection: 2 });
    await newer.connection;

    const older = slow.stream({ instance: newer.instance, connection: 1 });

    await assert.rejects(older.connection, { code: "connection_replaced" });
    assert.deepEqual(await rowOf(newer), ["active", "quick"]);
  });

  it("stays with its new server when the old one hears later that it booked its older connection", async () => {
    const held = db.holdAnswer(ATTACH);
    const older = slow.stream();
    const goOn = await held;
    const newer = quick.stream({ instance: older.instance, connection: 2 });
    await newer.connection;

    older.cut();
    goOn();

    await assert.rejects(older.connection, { code: "unavailable" });
    assert.deepEqual(await rowOf(newer), ["active", "quick"]);
  });

  it("is served by its newer connection when one server hears of both in the wrong order", async () => {
    const held = db.holdAnswer(ATTACH);
    const older = slow.stream();
    const goOn = await held;
    // Hellos with the same code would be registered one after the other.
    const newer = slow.stream({ instance: older.instance, connection: 2, queues: ["other"] });
    await newer.connection;

    goOn();

    await assert.rejects(older.connection, { code: "connection_replaced" });
    assert.deepEqual([newer.goodbyes, await rowOf(newer)], [[], ["active", "slow"]]);
  });

  describe("without numbering its connections", () => {
    it("replaces its earlier connection each time", async () => {
      const first = quick.stream({ connection: 0 });
      await first.connection;

      const second = quick.stream({ instance: first.instance, connection: 0 });
      await second.connection;
      await quick.door.dropReplacedOnce();

      assert.deepEqual([first.goodbyes, second.goodbyes], [["connection_replaced"], []]);
      assert.deepEqual(await rowOf(second), ["active", "quick"]);
    });

    it("is told to reconnect when a late Hello has displaced it", async () => {
      const newer = quick.stream({ connection: 0 });
      await newer.connection;
      const hello = { instance: newer.instance, connection: 0 };
      await slow.stream(hello).connection;

      await quick.door.dropReplacedOnce();
      await quick.stream(hello).connection;

      assert.deepEqual(newer.goodbyes, ["connection_replaced"]);
      assert.deepEqual(await rowOf(newer), ["active", "quick"]);
    });

    it("keeps its attempt, whose timeout still counts from the lease", async () => {
      const { instance, connection } = slow.stream({ connection: 0 });
      await connection;
      const sessionAt = ({ dispatch }: PlayedDoor) =>
        present([...dispatch.workers.all()].find((one) => one.instance === instance));
      const laneId = await aLane(database, "unnumbered");
      await aQueuedJob(database, laneId);
      const jobId = present((await leaseFrom(database, [laneId], [sessionAt(slow).id]))[0]).id;
      await clock.advance(1_000);

      await quick.stream({ instance, connection: 0, held: [{ jobId, attempt: 1 }] }).connection;

      assert.equal(sessionAt(quick).find(jobId, 1)?.startedAtMs, -1_000);
    });
  });

  it("counts as disconnected when its stream was cut while it was booked", async () => {
    const held = db.holdAnswer(ATTACH);
    const stream = slow.stream();
    const goOn = await held;

    stream.cut();
    goOn();

    await assert.rejects(stream.connection, { code: "unavailable" });
    assert.deepEqual(await rowOf(stream), ["detached", "slow"]);
  });

  it("stays connected when the database's clock is set forward while it is booked", async () => {
    const held = db.holdAnswer(ATTACH);
    const stream = slow.stream();
    const goOn = await held;
    await clock.advance(HOUR_MS);

    await slow.door.detachAbsentOnce();
    goOn();

    await stream.connection;
    assert.deepEqual(await rowOf(stream), ["active", "slow"]);
  });

  it("counts as disconnected when its server has forgotten it", async () => {
    const stream = slow.stream();
    await stream.connection;
    for (const session of slow.dispatch.workers.all()) slow.dispatch.workers.leave(session);

    await slow.door.detachAbsentOnce();

    assert.deepEqual(await rowOf(stream), ["detached", "slow"]);
  });

  it("counts as disconnected when its server has stopped", async () => {
    const stopped = await aWorkerDoor(database, cleanup, { name: "stopped" });
    const stream = stopped.stream();
    await stream.connection;
    await database.query(
      sql`update baton.server set stopped_at = baton.clock() where name = 'stopped'`,
    );

    await quick.door.detachAbsentOnce();

    assert.deepEqual(await rowOf(stream), ["detached", "stopped"]);
  });

  it("is taken in when the answer to the statement that booked it was lost", async () => {
    db.loseAnswer(ATTACH, brokenConnection());

    const stream = slow.stream();

    await stream.connection;
    assert.deepEqual(await rowOf(stream), ["active", "slow"]);
  });

  it("is taken in with a count that began again once it is gone", async () => {
    const earlier = quick.stream({ connection: 5 });
    const restarted = { instance: earlier.instance, connection: 1 };
    const connection = await earlier.connection;
    await assert.rejects(slow.stream(restarted).connection, { code: "connection_replaced" });
    connection.drain();
    await connection.closed(true);

    const later = slow.stream(restarted);

    await later.connection;
    assert.deepEqual(await rowOf(later), ["active", "slow"]);
  });

  it("hears from its old server within one pass that it is connected elsewhere", async () => {
    const older = slow.stream();
    await older.connection;
    const other = slow.stream();
    await other.connection;
    const newer = quick.stream({ instance: older.instance, connection: 2 });
    await newer.connection;

    await slow.door.dropReplacedOnce();
    await quick.door.dropReplacedOnce();

    assert.deepEqual(
      [older.goodbyes, other.goodbyes, newer.goodbyes],
      [["connection_replaced"], [], []],
    );
    assert.deepEqual(await rowOf(newer), ["active", "quick"]);
  });
});
