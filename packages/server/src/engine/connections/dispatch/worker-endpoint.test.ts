import assert from "node:assert/strict";
import { before, beforeEach, describe, it } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import {
  aTroubledDatabase,
  brokenConnection,
  type Dispatch,
  type TroubledDatabase,
} from "../../../../test/engine/a-dispatch.ts";
import { present } from "../../../../test/engine/a-job.ts";
import { aDelivery } from "../../../../test/engine/a-session.ts";
import {
  aWorkerDoor,
  PLAYED_LEASE_MS,
  type PlayedDoor,
} from "../../../../test/engine/a-worker-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { until } from "../../../../test/until.ts";
import type { Database } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { jobGet } from "../../jobs/store/job-read.ts";
import { serverStart, serverStop } from "../../cluster/store/server.ts";
import { workerList } from "../../workers/store/worker.ts";
import type { WorkerConnection } from "./worker-connection.ts";
import type { WorkerEndpoint } from "./worker-endpoint.ts";

const LEASE_MS = PLAYED_LEASE_MS;
const IDLE_MS_MAX = 6_000;
/** Statements without a name: that which books a worker out is one. */
const UNNAMED = "";

describe("WorkerDoor", () => {
  const cleanup = suiteCleanup();
  let database: Database;
  let db: TroubledDatabase;
  let nowMs = 0;
  let detachedCount = 0;
  let dispatch: Dispatch;
  let door: WorkerEndpoint;
  let stream: PlayedDoor["stream"];
  before(async () => {
    database = await aDatabase(cleanup);
  });
  beforeEach(async (t) => {
    db = aTroubledDatabase(database);
    nowMs = 0;
    detachedCount = 0;
    ({ door, dispatch, stream } = await aWorkerDoor(db, cleanup, {
      name: t.name,
      now: () => nowMs,
      onDetached: () => (detachedCount += 1),
    }));
  });

  interface Connected {
    readonly connection: WorkerConnection;
    readonly id: number;
    readonly instance: string;
    readonly goodbyes: readonly string[];
  }
  async function connected(): Promise<Connected> {
    const { instance, goodbyes, connection } = stream();
    const welcomed = await connection;
    const session = [...dispatch.workers.all()].find((one) => one.instance === instance);
    return { connection: welcomed, id: present(session).id, instance, goodbyes };
  }
  const stateOf = async ({ instance }: Connected) =>
    (await workerList(database, 1)).find((worker) => worker.id === instance)?.state;

  describe("rebalanceOnce", () => {
    it("sends half of the workers to a server that has none, those that run nothing first", async (t) => {
      const workers = [await connected(), await connected(), await connected(), await connected()];
      const lane = await dispatch.lane("default");
      const [busy] = dispatch.workers.all();
      busy?.hold(aDelivery(lane), nowMs);
      // Servers of other tests are no goal for its workers.
      await database.query(sql`update baton.server set is_draining = true where name <> ${t.name}`);
      const other = await serverStart(database, "other", "1");

      const count = await door.rebalanceOnce();

      assert.equal(count, 2);
      assert.deepEqual(
        workers.map(({ goodbyes }) => goodbyes),
        [[], ["rebalanced"], ["rebalanced"], []],
      );
      await serverStop(database, other);
    });

    it("sends no worker away while another one arrives", async (t) => {
      for (let count = 0; count < 4; count += 1) await connected();
      await database.query(sql`update baton.server set is_draining = true where name <> ${t.name}`);
      const other = await serverStart(database, "other", "1");
      const arriving = stream();

      const count = await door.rebalanceOnce();

      assert.equal(count, 0);
      await arriving.connection;
      assert.equal(await door.rebalanceOnce(), 2);
      await serverStop(database, other);
    });

    it("keeps a worker that has no choice", async () => {
      const other = await serverStart(database, "other", "1");
      const system = [1, 2, 3].map(() => stream({ queues: ["system"] }));
      await Promise.all(system.map(({ connection }) => connection));

      assert.equal(await door.rebalanceOnce(), 0);
      await serverStop(database, other);
    });
  });

  describe("sendAway", () => {
    it("tells the workers to go that can choose another server", async () => {
      const worker = await connected();
      const system = stream({ queues: ["system"] });
      await system.connection;

      door.sendAway("server_lease_lost");

      assert.deepEqual([worker.goodbyes, system.goodbyes], [["server_lease_lost"], []]);
    });
  });

  describe("dropSilentOnce", () => {
    it("leaves a worker alone that holds nothing and rests", async () => {
      const worker = await connected();
      nowMs = IDLE_MS_MAX;

      await door.dropSilentOnce();

      assert.deepEqual([worker.goodbyes, await stateOf(worker), detachedCount], [[], "active", 0]);
    });

    it("books a worker out that holds nothing and is silent for longer than it may rest", async () => {
      const worker = await connected();
      nowMs = IDLE_MS_MAX + 1;

      await door.dropSilentOnce();

      assert.deepEqual([worker.goodbyes, await stateOf(worker)], [["lease_expired"], "detached"]);
      assert.equal(detachedCount, 1);
    });

    it("books a worker out a lease after it was given a job that it never answered", async () => {
      const worker = await connected();
      nowMs = IDLE_MS_MAX - 1;
      const lane = await dispatch.lane("default");
      for (const session of dispatch.workers.all()) session.hold(aDelivery(lane), nowMs);

      nowMs += LEASE_MS;
      await door.dropSilentOnce();
      const within = [...worker.goodbyes];
      nowMs += 1;
      await door.dropSilentOnce();

      assert.deepEqual([within, worker.goodbyes], [[], ["lease_expired"]]);
    });

    it("does not count the time in which it did not read a worker's stream", async () => {
      const worker = await connected();
      const write = Promise.withResolvers<void>();
      const waiting = worker.connection.withoutReading(write.promise);

      nowMs = 10 * IDLE_MS_MAX;
      await door.dropSilentOnce();
      write.resolve();
      await waiting;
      await door.dropSilentOnce();
      const whileBehind = [...worker.goodbyes];
      nowMs += LEASE_MS;
      await door.dropSilentOnce();

      assert.deepEqual([whileBehind, worker.goodbyes], [[], ["lease_expired"]]);
    });

    it("grants no lease to a heartbeat that comes while the worker is being booked out", async () => {
      const worker = await connected();
      nowMs = IDLE_MS_MAX + 1;
      const held = db.holdAnswer(UNNAMED);
      const dropping = door.dropSilentOnce();
      const goOn = await held;

      const leaseMs = worker.connection.heartbeat();
      goOn();
      await dropping;

      assert.deepEqual([leaseMs, worker.goodbyes], [0, ["lease_expired"]]);
    });

    it("books a worker out at the next pass when the database was unreachable, whatever it said meanwhile", async () => {
      const worker = await connected();
      nowMs = IDLE_MS_MAX + 1;
      db.loseAnswer(UNNAMED, brokenConnection());
      await assert.rejects(door.dropSilentOnce());

      worker.connection.heartbeat();
      await door.dropSilentOnce();

      assert.deepEqual([worker.goodbyes, await stateOf(worker)], [["lease_expired"], "detached"]);
    });
  });

  describe("a worker that leaves in good order", () => {
    /** Hands the worker a job that a statement leased for it. */
    const given = async ({ id }: Connected) => {
      const lane = await dispatch.lane("default");
      const jobId = await dispatch.holds(id, lane);
      dispatch.workers.reconcile(id);
      await until(() => dispatch.workers.byId(id)?.find(jobId, 1) !== undefined);
      return jobId;
    };
    const jobState = async (id: string) => (await jobGet(database, 1, id))?.state;

    it("gives back what it was given after it said that it drains: it has not seen that", async () => {
      const worker = await connected();
      worker.connection.drain();
      const jobId = await given(worker);

      await worker.connection.closed(true);

      assert.deepEqual([await stateOf(worker), await jobState(jobId)], ["gone", "queued"]);
    });

    it("keeps what it was given before: it may have started that", async () => {
      const worker = await connected();
      const jobId = await given(worker);
      worker.connection.drain();

      await worker.connection.closed(true);

      assert.deepEqual([await stateOf(worker), await jobState(jobId)], ["detached", "running"]);
    });
  });
});
