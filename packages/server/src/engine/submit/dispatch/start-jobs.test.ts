import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, beforeEach, describe, it } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import { aCheckedJob } from "../../../../test/engine/a-checked-job.ts";
import {
  aDispatch,
  aTroubledDatabase,
  brokenConnection,
  type Dispatch,
  type TroubledDatabase,
} from "../../../../test/engine/a-dispatch.ts";
import type { PlayedSession } from "../../../../test/engine/a-session.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { until } from "../../../../test/until.ts";
import { sql } from "../../../db/sql.ts";
import type { Transaction } from "../../../db/transaction.ts";
import type { Owner } from "../../jobs/domain/job.ts";
import { jobGet } from "../../jobs/store/job-read.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { CheckedJob } from "./submit-check.ts";

describe("jobs that are inserted in a transaction of another part", () => {
  const cleanup = suiteCleanup();
  let db: TroubledDatabase;
  let dispatch: Dispatch;
  let lane: Lane;
  let worker: PlayedSession;
  let queues = 0;
  before(async () => {
    db = aTroubledDatabase(await aDatabase(cleanup));
    dispatch = await aDispatch(db, cleanup);
  });
  beforeEach(async () => {
    queues += 1;
    lane = await dispatch.lane(`placed-${queues}`);
    lane.markEmpty(lane.wakeUps);
    worker = await dispatch.join({ queues: [lane.queue], slots: 2 });
  });
  const admit = (tx: Transaction, jobs: readonly CheckedJob[]) =>
    dispatch.placement.admit(
      tx,
      jobs.map((job) => ({ job })),
      { source: "owner" },
    );
  const stateOf = async (jobId: string) => (await jobGet(db, 1, jobId))?.state;

  it("go to free slots right after the commit, and the others are queued", async () => {
    const jobs = [1, 2, 3].map(() => aCheckedJob(lane));

    await db.transaction(async (tx) => {
      await admit(tx, jobs);
      assert.equal(worker.jobs.length, 0);
    });

    const [first, second, third] = jobs.map((job) => job.id);
    assert.deepEqual(
      worker.jobs.map((job) => job.id),
      [first, second],
    );
    assert.deepEqual(await Promise.all([first, second, third].map((id) => stateOf(id ?? ""))), [
      "running",
      "running",
      "queued",
    ]);
    assert.equal(dispatch.told.queued.at(-1), lane);
  });

  it("keep their owners, which their workers' sessions know, whether leased at once or later", async () => {
    const owner: Owner = { kind: "run", id: randomUUID(), step: 3, branch: 7 };
    const jobs = [1, 2, 3].map(() => ownedBy(owner, aCheckedJob(lane)));

    await db.transaction((tx) => admit(tx, jobs));
    const other = await dispatch.join({ queues: [lane.queue] });
    dispatch.leaser.wakeLanes([lane]);
    await until(() => other.jobs.length > 0);

    const held = [worker, other].flatMap(({ session }) => [...session.held.values()]);
    assert.deepEqual(
      held.map((attempt) => attempt.owner),
      [owner, owner, owner],
    );
  });

  it("leave nothing behind when the transaction is rolled back: their slots are free again", async () => {
    const job = aCheckedJob(lane);

    const failing = db.transaction(async (tx) => {
      await admit(tx, [job]);
      assert.equal(worker.session.loadCount, 1);
      throw new Error("changed its mind");
    });

    await assert.rejects(failing, /changed its mind/);
    await until(async () => worker.session.freeCount === 2);
    assert.deepEqual([await stateOf(job.id), worker.jobs.length], [undefined, 0]);
  });

  it("reach their workers when nobody announces what they caused, as after a call that was given up", async () => {
    const [first, second] = [aCheckedJob(lane), aCheckedJob(lane)];

    await db.transaction(async (tx) => {
      await admit(tx, [first]);
      await tx.savepoint((part) => admit(part, [second]));
    });

    assert.deepEqual(worker.jobs.map((job) => job.id).sort(), [first.id, second.id].sort());
    assert.deepEqual([worker.session.held.size, worker.session.loadCount], [2, 2]);
  });

  it("free their slots when only their part of the transaction is rolled back", async () => {
    const [undone, kept] = [aCheckedJob(lane), aCheckedJob(lane)];

    await db.transaction(async (tx) => {
      const part = tx.savepoint(async (savepoint) => {
        await admit(savepoint, [undone]);
        await savepoint.query(sql`select 1 / 0`);
      });
      await assert.rejects(part, /division by zero/);
      await until(async () => worker.session.freeCount === 2);
      return admit(tx, [kept]);
    });

    assert.deepEqual(
      worker.jobs.map((job) => job.id),
      [kept.id],
    );
    assert.equal(await stateOf(undone.id), undefined);
  });

  it("stay queued under a pause that this server has not heard of", async () => {
    const step = ownedBy(
      { kind: "run", id: randomUUID(), step: 1, branch: undefined },
      aCheckedJob(lane),
    );
    await db.query(sql`update baton.lane set is_held = true where id = ${lane.id}`);

    for (const job of [step, aCheckedJob(lane)]) {
      lane.markEmpty(lane.wakeUps);
      dispatch.told.queued.length = 0;
      await db.transaction((tx) => admit(tx, [job]));

      assert.deepEqual(dispatch.told.queued, [lane]);
      await until(async () => worker.session.freeCount === 2);
      assert.deepEqual([await stateOf(job.id), worker.jobs.length], ["queued", 0]);
    }
  });

  it("reach their workers when the answer to the commit is lost", async () => {
    const job = aCheckedJob(lane);
    db.loseCommit(brokenConnection());

    await assert.rejects(db.transaction((tx) => admit(tx, [job])));
    await until(async () => worker.jobs.length > 0);

    assert.deepEqual(
      worker.jobs.map(({ id }) => id),
      [job.id],
    );
  });
});

/** The same job as a step of a workflow or the work of a schedule, which reacts when it ends. */
function ownedBy(owner: Owner, job: CheckedJob): CheckedJob {
  return { ...job, extra: { ...job.extra, owner } };
}
