import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import { aLane, aRunningJob, aWorker, present, seenWorker } from "../../../../test/engine/a-job.ts";
import { DEFAULT_SCOPE, type Scope } from "../../../base/scope.ts";
import { sql } from "../../../db/sql.ts";
import { SteadyClock } from "../../workers/domain/steady-clock.ts";
import { jobGet } from "../../jobs/store/job-read.ts";
import { leaseFind } from "../../outcomes/store/overdue.ts";
import { workerDetach } from "../../workers/store/worker.ts";
import { NO_OWNERS } from "../../jobs/transactions/job-owner.ts";
import { reapWorker } from "../../outcomes/transactions/sweep.ts";
import { LeaseRenewals } from "./lease-renewals.ts";

const LEASE_MS = 8_000;

/** A worker of another server, which runs a job. */
async function aWorkerElsewhere(t: TestContext) {
  const db = await aDatabase(t);
  const id = await aWorker(db, { leaseMs: LEASE_MS });
  const job = await aRunningJob(db, await aLane(db), id);
  const [row] = await db.query<{ instance: string }>(
    sql`select instance from baton.worker where id = ${id}`,
  );
  const times = { renewalIntervalMs: 1_000, trustedMs: 60_000, workerLeaseMs: 7_000 };
  const renewals = new LeaseRenewals({
    db,
    leases: db,
    lease: { ...times, hasOthers: true, steadyClock: new SteadyClock(() => 0, times) },
    onSealed: () => undefined,
    onError: (error) => assert.fail(String(error)),
  });
  const renew = async (scope: Scope = DEFAULT_SCOPE, leaseMs = LEASE_MS): Promise<number> =>
    (await renewals.renew(scope, { instance: present(row).instance.toUpperCase(), leaseMs }))
      .leaseMs;
  return {
    db,
    id,
    renew,
    detach: (silentMs: number) => workerDetach(db, [{ id, connection: 1, silentMs }]),
    leftMs: async () => (await leaseFind(db, 0)).find(({ kind }) => kind === "worker")?.lease_ms,
    jobState: async () => (await jobGet(db, 1, job.id))?.state,
  };
}

describe("renewing a worker's lease outside its stream", () => {
  it("keeps the jobs from a reaper that saw the lease run out just before", async (t) => {
    const { db, id, renew, detach, leftMs, jobState } = await aWorkerElsewhere(t);
    await detach(LEASE_MS);
    const seen = await seenWorker(db, id);

    const leaseMs = await renew();
    await reapWorker(db, NO_OWNERS, seen);

    assert.deepEqual([leaseMs, await leftMs(), await jobState()], [LEASE_MS, LEASE_MS, "running"]);
  });

  it("leaves the whole lease to a worker that its own server then finds silent", async (t) => {
    const { renew, detach, leftMs } = await aWorkerElsewhere(t);

    await renew();
    await detach(LEASE_MS);

    assert.equal(await leftMs(), LEASE_MS);
  });

  it("grants no more than the lease of the worker's connection", async (t) => {
    const { renew } = await aWorkerElsewhere(t);

    assert.equal(await renew(DEFAULT_SCOPE, 600_000), LEASE_MS);
  });

  it("grants nothing once the jobs were reclaimed", async (t) => {
    const { db, id, renew, detach, jobState } = await aWorkerElsewhere(t);
    await detach(LEASE_MS);
    await reapWorker(db, NO_OWNERS, await seenWorker(db, id));

    assert.deepEqual([await renew(), await jobState()], [0, "queued"]);
  });

  it("changes nothing for another identity or namespace", async (t) => {
    const { db, id, renew, detach, leftMs } = await aWorkerElsewhere(t);
    await db.query(sql`update baton.worker set caller = 'owner' where id = ${id}`);
    await detach(LEASE_MS);
    const named = (name: string): Scope => ({
      ...DEFAULT_SCOPE,
      caller: { name, permissions: "all" },
    });

    const granted = await Promise.all([
      renew(named("other")),
      renew({ ...named("owner"), namespaceId: 2 }),
    ]);

    assert.deepEqual([granted, await leftMs(), await renew(named("owner"))], [[0, 0], 0, LEASE_MS]);
  });

  it("does not wait for a locked worker or a locked table of jobs", async (t) => {
    const { db, id, renew } = await aWorkerElsewhere(t);

    const granted = await db.transaction(async (tx) => {
      await tx.query(sql`lock table baton.job`);
      const besideJobs = await renew();
      await tx.query(sql`select from baton.worker where id = ${id} for update`);
      return [besideJobs, await renew()];
    });

    assert.deepEqual(granted, [LEASE_MS, 0]);
  });

  it("refuses a lease that no worker can have", async (t) => {
    const { renew } = await aWorkerElsewhere(t);

    await assert.rejects(renew(DEFAULT_SCOPE, 2 ** 40), { code: "invalid_argument" });
  });
});
