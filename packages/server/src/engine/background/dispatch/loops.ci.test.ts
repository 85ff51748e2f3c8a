/** One pass of each background duty, on a real database. */
import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";

import { aStoppedClock } from "../../../../test/a-clock.ts";
import { aDatabase } from "../../../../test/database.ts";
import { aLane, aQueuedJob, aRunningJob, aWorker } from "../../../../test/engine/a-job.ts";
import { untilLockWaits } from "../../../../test/lock-waits.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { until } from "../../../../test/until.ts";
import type { Database } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { eventFloor } from "../../jobs/store/event.ts";
import { jobSucceed } from "../../outcomes/store/job-finish.ts";
import { jobGet } from "../../jobs/store/job-read.ts";
import { workerDetach } from "../../workers/store/worker.ts";
import { changeLeader, drainServer } from "../../cluster/transactions/change-cluster.ts";
import { NO_OWNERS } from "../../jobs/transactions/job-owner.ts";
import { LoopTally } from "../../../base/loop-tally.ts";
import { jobPromote } from "../../jobs/store/job-change.ts";
import { DueBatches, type DueWork, type LoopDependencies } from "./due-batches.ts";
import { expiry, promotion } from "../../due-work.ts";
import { runApart } from "./run-apart.ts";
import { pruneJobs } from "../../prune-jobs.ts";
import { reapGoneOnce, Reaper, type ReapOptions } from "../../cluster/dispatch/reaper.ts";
import { ServerLease } from "../../cluster/dispatch/server-lease.ts";

const DAY_MS = 24 * 60 * 60 * 1_000;
const IDENTITY = { name: "test-server", version: "0.0.0" };

describe("background duties", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let laneId: number;
  before(async () => {
    db = await aDatabase(cleanup, { partitions: "all" });
    laneId = await aLane(db);
  });

  const passOf = (work: DueWork, announce: LoopDependencies["announce"] = () => undefined) =>
    new DueBatches(
      { db, announce, loops: new LoopTally(), onError: assert.ifError },
      work,
    ).passOnce();
  const promoteOnce = (announce: LoopDependencies["announce"]) =>
    passOf(
      promotion(db, (most, among) => jobPromote(db, most, among)),
      announce,
    );
  const prune = () => runApart(db, "prune", pruneJobs(db, { finishedDays: 7, deadDays: 30 }));

  describe("promotion", () => {
    it("queues what is due, and tells when the next job is", async () => {
      const due = await aQueuedJob(db, laneId, { extra: { delayMs: 60_000 } });
      const later = await aQueuedJob(db, laneId, { extra: { delayMs: 60_000 } });
      await db.query(sql`update baton.job set run_at = baton.clock() where id = ${due}`);
      const queued: number[] = [];

      const nextInMs = await promoteOnce(
        ({ queuedLaneIds = [] }) => void queued.push(...queuedLaneIds),
      );

      assert.deepEqual(queued, [laneId]);
      assert.equal((await jobGet(db, 1, due))?.state, "queued");
      assert.equal((await jobGet(db, 1, later))?.state, "scheduled");
      assert.ok(nextInMs > 0 && nextInMs <= 2_000, `${nextInMs}`);
    });

    it("leaves what another server is queueing, and looks again soon", async () => {
      const due = await aQueuedJob(db, laneId, { extra: { delayMs: 60_000 } });
      await db.query(sql`update baton.job set run_at = baton.clock() where id = ${due}`);
      const other = await db.connect("other");
      await other.query("begin");
      await other.query("select from baton.job where id = $1 for update", [due]);
      const queued: number[] = [];
      const promote = () =>
        promoteOnce(({ queuedLaneIds = [] }) => void queued.push(...queuedLaneIds));

      const nextInMs = await promote();

      assert.deepEqual(queued, []);
      assert.ok(nextInMs > 0 && nextInMs <= 100, `${nextInMs}`);
      await other.end();
      await until(async () => (await promote()) > 100);
      assert.deepEqual(queued, [laneId]);
    });
  });

  describe("Reaper", () => {
    const reaping = (serverId = 0, on: Database = db): ReapOptions => ({
      db: on,
      serverId,
      graceMs: 0,
      startGraceMs: 0,
      owners: NO_OWNERS,
      announce: () => undefined,
      onLost: () => undefined,
    });
    /** The reaper of a server on a database of its own, whose clock stands still like the reaper's. */
    const aReaper = async (t: TestContext, graces: Partial<ReapOptions> = {}) => {
      const own = await aDatabase(t, { partitions: "all" });
      const databaseClock = await aStoppedClock(own);
      const lease = await ServerLease.take(own, IDENTITY, () => 0);
      const clock = { nowMs: 0 };
      const looks: number[] = [];
      /** Done once before the next statement that declares a server dead. */
      const halt = { during: async (): Promise<unknown> => undefined };
      const watched: Database = {
        ...own,
        query: async (statement, name) => {
          looks.push(clock.nowMs);
          if (name === "server_bury") await halt.during();
          return own.query(statement, name);
        },
      };
      const reaper = new Reaper(
        () => ({ ...reaping(lease.id, watched), ...graces }),
        () => clock.nowMs,
      );
      /** Passes at these instants. @returns how many workers each of them found lost */
      const passAt = async (...instantsMs: readonly number[]): Promise<readonly number[]> => {
        const lostCounts: number[] = [];
        for (const ms of instantsMs) {
          clock.nowMs = ms;
          lostCounts.push(await reaper.passOnce());
        }
        return lostCounts;
      };
      return { own, databaseClock, lease, reaper, looks, halt, passAt };
    };
    /** A job on a worker whose lease lasts 8 s, on a server that renews no more. */
    const aJobElsewhere = async (own: Database) => {
      const workerId = await aWorker(own, { leaseMs: 8_000 });
      const job = await aRunningJob(own, await aLane(own), workerId);
      return { workerId, stateOf: async () => (await jobGet(own, 1, job.id))?.state };
    };

    it("takes back the work of a dead server's workers when their lease is over, not before", async (t) => {
      const { own, passAt } = await aReaper(t);
      const { stateOf } = await aJobElsewhere(own);

      const lostCounts = await passAt(0, 4_999, 5_000, 7_999, 8_000);

      assert.deepEqual([lostCounts, await stateOf()], [[0, 0, 0, 0, 1], "queued"]);
    });

    it("waits for half of a server's lease when that ended before the reaper started", async (t) => {
      const { own, databaseClock, passAt } = await aReaper(t);
      const { stateOf } = await aJobElsewhere(own);
      await databaseClock.advance(60_000);

      const lostCounts = await passAt(0, 2_499, 2_500, 5_499, 5_500);

      assert.deepEqual([lostCounts, await stateOf()], [[0, 0, 0, 0, 1], "queued"]);
    });

    it("gives only the workers from before its start the time to come back through a load balancer", async (t) => {
      const { own, databaseClock, lease, passAt } = await aReaper(t, { startGraceMs: 30_000 });
      const earlier = await aJobElsewhere(own);
      await databaseClock.advance(1);
      await lease.retake();
      await databaseClock.advance(1);
      const later = await aJobElsewhere(own);
      await workerDetach(
        own,
        [earlier, later].map(({ workerId: id }) => ({ id, connection: 1 })),
      );

      await passAt(0, 8_000, 37_000);
      const states = [await earlier.stateOf(), await later.stateOf()];
      await passAt(38_000);

      assert.deepEqual([states, await earlier.stateOf()], [["running", "queued"], "queued"]);
    });

    it("ends a lease during a grace period too, once it has been silent for that much longer", async (t) => {
      const { own, passAt } = await aReaper(t, { graceMs: 30_000 });
      const { workerId } = await aJobElsewhere(own);
      await workerDetach(own, [{ id: workerId, connection: 1 }]);

      assert.deepEqual(await passAt(0, 37_999, 38_000), [0, 0, 1]);
    });

    for (const [direction, stepMs] of [
      ["forward", DAY_MS],
      ["back", -DAY_MS],
    ] as const) {
      it(`neither hurries nor waits when the database's clock is set ${direction}`, async (t) => {
        const { own, databaseClock, passAt } = await aReaper(t);
        const other = await ServerLease.take(own, IDENTITY, () => 0);
        const { workerId, stateOf } = await aJobElsewhere(own);
        await workerDetach(own, [{ id: workerId, connection: 1 }]);
        await passAt(0);

        await databaseClock.advance(stepMs);

        assert.deepEqual(await passAt(500, 4_500), [0, 0]);
        assert.equal(await other.renew(), true);
        assert.deepEqual([await passAt(7_999, 8_000), await stateOf()], [[0, 1], "queued"]);
        assert.equal(await other.renew(), true);
      });
    }

    for (const serverLeaseMs of [2_000, 30_000]) {
      it(`declares a server dead after the cluster's lease of ${serverLeaseMs} ms`, async (t) => {
        const { own, passAt } = await aReaper(t);
        await own.query(sql`update baton.lease_setting set server_lease_ms = ${serverLeaseMs}`);
        const other = await ServerLease.take(own, IDENTITY, () => 0);
        await other.renew();

        await passAt(0, serverLeaseMs - 1);
        assert.equal(await other.renew(), true);

        await passAt(serverLeaseMs, 2 * serverLeaseMs);
        assert.equal(await other.renew(), false);
      });
    }

    it("leaves a server alone that renewed while this one was halted", async (t) => {
      const { own, halt, passAt } = await aReaper(t);
      const other = await ServerLease.take(own, IDENTITY, () => 0);
      await passAt(0);
      halt.during = () => other.renew();

      await passAt(60_000);

      assert.equal(await other.renew(), true);
    });

    it("leaves a server alone whose renewal is being committed", async (t) => {
      const { own, passAt } = await aReaper(t);
      const other = await ServerLease.take(own, IDENTITY, () => 0);
      await passAt(0);
      const renewal = await own.connect("renewal");
      await renewal.query("begin");
      await renewal.query("update baton.server set renewed_at = now() where id = $1", [other.id]);

      const pass = passAt(60_000);
      await untilLockWaits(own);
      await renewal.query("commit");
      await renewal.end();
      await pass;

      assert.equal(await other.renew(), true);
    });

    it("takes back what a worker was leased after it was gone", async () => {
      const workerId = await aWorker(db);
      const job = await aRunningJob(db, laneId, workerId);
      await db.query(sql`update baton.worker set gone_at = baton.clock() where id = ${workerId}`);

      await reapGoneOnce(reaping());

      assert.equal((await jobGet(db, 1, job.id))?.state, "queued");
    });

    for (const [what, limit] of [
      ["that no worker started in time", sql`start_by`],
      ["behind its deadline", sql`finish_by`],
    ] as const) {
      it(`ends a job ${what}`, async () => {
        const id = await aQueuedJob(db, laneId, {
          extra: { queueTimeoutMs: 60_000, deadlineMs: 60_000 },
        });
        await db.query(
          sql`update baton.job set ${limit} = baton.clock() - interval '1 ms' where id = ${id}`,
        );

        await passOf(expiry(db, NO_OWNERS));

        assert.equal((await jobGet(db, 1, id))?.state, "dead");
      });
    }

    it("costs one statement when there is nothing to do", async (t) => {
      const { own, looks, passAt } = await aReaper(t);
      await aJobElsewhere(own);

      await passAt(0);

      assert.deepEqual(looks, [0]);
    });

    describe("rests", () => {
      it("while nobody can be lost", async (t) => {
        const { looks, passAt } = await aReaper(t);

        await passAt(0, 500, 1_000, 1_500, 2_000);

        assert.deepEqual(looks, [0, 1_500]);
      });

      it("until it is woken, also in the middle of a look", async (t) => {
        const { reaper, looks, passAt } = await aReaper(t);

        await passAt(0);
        reaper.wake();
        const looking = passAt(500);
        reaper.wake();
        await looking;
        await passAt(1_000);

        assert.deepEqual(looks, [0, 500, 1_000]);
      });

      it("not while another server lives", async (t) => {
        const { own, looks, passAt } = await aReaper(t);
        await ServerLease.take(own, IDENTITY, () => 0);

        await passAt(0, 500, 1_000);

        assert.deepEqual(looks, [0, 500, 1_000]);
      });

      it("not while a worker has no connection", async (t) => {
        const { own, looks, passAt } = await aReaper(t);
        const workerId = await aWorker(own);
        await own.query(
          sql`update baton.worker set detached_at = baton.clock() where id = ${workerId}`,
        );
        await own.query(sql`
          update baton.server set stopped_at = baton.clock()
           where id = (select server_id from baton.worker where id = ${workerId})`);

        await passAt(0, 500, 1_000);

        assert.deepEqual(looks, [0, 500, 1_000]);
      });
    });

    it("never declares its own server dead", async (t) => {
      const { lease, passAt } = await aReaper(t);

      await passAt(0, 60_000);

      assert.equal(await lease.renew(), true);
    });
  });

  describe("ServerLease", () => {
    it("is lost when another server declared this one dead, and can be taken anew", async () => {
      const lease = await ServerLease.take(db, IDENTITY, () => performance.now());
      const first = lease.id;
      await db.query(sql`update baton.server set stopped_at = baton.clock() where id = ${first}`);

      const renewed = await lease.renew();
      await lease.retake();

      assert.equal(renewed, false);
      assert.notEqual(lease.id, first);
      assert.equal(await lease.renew(), true);
    });

    it("stays drained when it is taken anew", async () => {
      const lease = await ServerLease.take(db, IDENTITY, () => performance.now());
      await drainServer(db, lease.id, true);
      await lease.renew();
      await lease.giveUp();

      await lease.retake();
      const atOnce = lease.isDraining;
      await lease.renew();

      assert.deepEqual([atOnce, lease.isDraining], [true, true]);
    });

    it("knows of others that live", async () => {
      const lease = await ServerLease.take(db, IDENTITY, () => performance.now());
      await ServerLease.take(db, IDENTITY, () => performance.now());

      await lease.renew();

      assert.equal(lease.hasOthers, true);
    });

    describe("leadership", () => {
      const aLeader = async () => {
        await db.query(sql`update baton.server set stopped_at = baton.clock()`);
        const [leader, follower] = await Promise.all([aLease("a"), aLease("b")]);
        await leader.renew();
        await follower.renew();
        return { leader, follower };
      };
      const aLease = (name: string) =>
        ServerLease.take(db, { ...IDENTITY, name }, () => performance.now());

      it("belongs to one server", async () => {
        const { leader, follower } = await aLeader();

        assert.deepEqual([leader.isLeader, follower.isLeader], [true, false]);
      });

      it("passes to another server when its own stops", async () => {
        const { leader, follower } = await aLeader();

        await leader.giveUp();
        await follower.renew();

        assert.equal(follower.isLeader, true);
      });

      it("is taken over when its server was declared dead", async () => {
        const { leader, follower } = await aLeader();
        await db.query(
          sql`update baton.server set stopped_at = baton.clock() where id = ${leader.id}`,
        );

        await follower.renew();

        assert.equal(follower.isLeader, true);
      });

      it("passes to another server on request, but never to nobody", async () => {
        const { leader, follower } = await aLeader();

        const next = await changeLeader(db);
        await leader.renew();
        await follower.renew();

        assert.equal(next, String(follower.id));
        assert.deepEqual([leader.isLeader, follower.isLeader], [false, true]);
        await leader.giveUp();
        assert.equal(await changeLeader(db), undefined);
        await follower.renew();
        assert.equal(follower.isLeader, true);
      });

      it("passes from a server that is drained, which does not take it again", async () => {
        const { leader, follower } = await aLeader();

        await drainServer(db, leader.id, true);
        await follower.giveUp();
        await leader.renew();

        assert.deepEqual([leader.isLeader, leader.isDraining], [false, true]);
      });
    });

    it("notices a living server of the same name, and not a killed one", async () => {
      const killed = await ServerLease.take(db, { ...IDENTITY, name: "n" }, () =>
        performance.now(),
      );
      const second = await ServerLease.take(db, { ...IDENTITY, name: "n" }, () =>
        performance.now(),
      );
      await second.renew();
      const hadNamesake = second.hasNamesake;
      await db.query(
        sql`update baton.server set renewed_at = baton.clock() + interval '1 s' where id = ${killed.id}`,
      );

      await second.renew();

      assert.deepEqual([hadNamesake, second.hasNamesake], [false, true]);
    });
  });

  describe("pruneJobs", () => {
    it("makes the days ahead and drops those whose retention is over, with what is in them", async () => {
      const job = await aRunningJob(db, laneId, await aWorker(db));
      await jobSucceed(db, [
        { jobId: job.id, attempt: job.attempt, result: undefined, durationMs: 0 },
      ]);
      await db.query(sql`
        create table baton.job_ended_20200101 partition of baton.job_ended
          for values from ('2020-01-01 00:00:00+00') to ('2020-01-02 00:00:00+00')`);

      await prune();

      assert.deepEqual(await db.query(sql`select to_regclass('baton.job_ended_20200101') as old`), [
        { old: null },
      ]);
      assert.equal((await jobGet(db, 1, job.id))?.state, "succeeded");
      const [ahead] = await db.query<{ count: number }>(sql`
        select count(*) as count from pg_class
         where relname = 'event_' || to_char((baton.clock() at time zone 'UTC')::date + 3, 'YYYYMMDD')`);
      assert.deepEqual(ahead, { count: 1 });
    });

    it("ignores an application's relations whose names end in eight digits, with any plan", async () => {
      await db.query(sql`create table public.auth_user_groups_group_id_97559544 ()`);
      await db.query(sql`
        create table baton.job_ended_20200102 partition of baton.job_ended
          for values from ('2020-01-02 00:00:00+00') to ('2020-01-03 00:00:00+00')`);

      const dropped = await db.transaction(async (tx) => {
        await tx.query(sql`set local enable_nestloop = off`);
        await tx.query(sql`set local enable_mergejoin = off`);
        await tx.query(sql`discard plans`);
        return tx.query(sql`select baton.partition_drop('job_ended', 7) as name`);
      });

      assert.deepEqual(dropped, [{ name: "job_ended_20200102" }]);
    });

    it("remembers up to where events were dropped", async () => {
      await db.query(sql`
        create table baton.event_20200101 partition of baton.event
          for values from ('2020-01-01 00:00:00+00') to ('2020-01-02 00:00:00+00')`);
      await db.query(sql`
        insert into baton.event (sequence, at, kind, job_ids, lane_ids, attempts)
        values (17, '2020-01-01 12:00:00+00', 'queued', '{}', '{}', '{}')`);

      await prune();

      assert.equal(await eventFloor(db), 17);
    });

    it("forgets idempotency keys that expired", async () => {
      await db.query(sql`
        insert into baton.idempotency (namespace_id, key, fingerprint, job_id, expires_at)
        values (1, 'old', 'f', gen_random_uuid(), baton.clock() - interval '1 s'),
               (1, 'new', 'f', gen_random_uuid(), baton.clock() + interval '1 h')`);

      await prune();

      const keys = await db.query<{ key: string }>(
        sql`select key from baton.idempotency order by key`,
      );
      assert.deepEqual(keys, [{ key: "new" }]);
    });
  });
});
