import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import {
  aDispatch,
  aTroubledDatabase,
  brokenConnection,
} from "../../../../test/engine/a-dispatch.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { until } from "../../../../test/until.ts";
import { DEFAULT_SCOPE } from "../../../base/scope.ts";
import type { Database } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { JobSpec } from "../../jobs/domain/job-spec.ts";
import { limitPut } from "../../limits/store/job-limit.ts";
import { EndWriter } from "../../outcomes/dispatch/end-writer.ts";
import { PREFETCH_WAIT_MS_MAX, PrefetchBuffer } from "../../workers/dispatch/prefetch-buffer.ts";
import type { JobDelivery } from "../../workers/dispatch/worker-session.ts";

describe("the size of a prefetch buffer", () => {
  const windowAfter = (handlerMs: number, idleMs = 0) => {
    let nowMs = 0;
    const buffer = new PrefetchBuffer(() => nowMs + idleMs);
    for (let count = 0; count < 10_000; count += 1)
      buffer.ended(handlerMs, (nowMs += handlerMs / 10));
    return buffer.window;
  };

  it("is what ten slots finish well within the longest wait", () => {
    for (const handlerMs of [0.5, 1, 5, 20, 50]) {
      const share = (windowAfter(handlerMs) * handlerMs) / 10 / PREFETCH_WAIT_MS_MAX;
      assert.ok(share > 0.3 && share < 0.7, `${handlerMs} ms: ${share}`);
    }
  });

  it("is zero for long handlers, and after a second without an outcome", () => {
    assert.deepEqual([windowAfter(100), windowAfter(5_000), windowAfter(1, 1_000)], [0, 0, 0]);
  });
});

describe("prefetched jobs", () => {
  const cleanup = suiteCleanup();
  let database: Database;
  let queueCount = 0;
  before(async () => {
    database = await aDatabase(cleanup);
  });

  /** A worker with one slot that runs a job and has two prefetched, on a clock that stands still. */
  async function aBusyWorker(t: TestContext, spec: Partial<JobSpec> = {}) {
    const db = aTroubledDatabase(database);
    const clock = { nowMs: 0 };
    const now = () => clock.nowMs;
    const errors: unknown[] = [];
    const dispatch = await aDispatch(db, t, { now, onError: (error) => errors.push(error) });
    const queue = `queue-${(queueCount += 1)}`;
    const lane = await dispatch.lane(queue, {});
    const submit = (own = spec) =>
      dispatch.submissions.submit(DEFAULT_SCOPE, [{ task: "noop", queue, input: "1", ...own }]);
    await submit();
    await submit();
    const prefetched = new PrefetchBuffer<JobDelivery>(now);
    for (let count = 0; count < 100; count += 1) prefetched.ended(1, 0);
    const worker = await dispatch.join({ queues: [queue], prefetched });
    await until(() => !lane.hasBacklog);
    await submit();
    await dispatch.leaser.stop();
    const rows = async () => {
      await dispatch.prefetcher.idle();
      const found = await database.query<{ text: string }>(sql`
        select concat_ws(' ', state, attempt, start_by - created_at) as text from baton.job where lane_id = ${lane.id} order by queue_position`);
      return found.map(({ text }) => text);
    };
    assert.deepEqual([await rows(), worker.jobs.length], [LEASED, 1]);
    return { ...worker, db, dispatch, clock, errors, lane, queue, prefetched, submit, rows };
  }
  const LEASED = ["running 1", "running 1", "running 1"];
  const RETURNED = ["running 1", "queued 0", "queued 0"];

  it("return with their queue timeouts, and without an attempt, when the worker says nothing", async (t) => {
    const { clock, prefetched, rows } = await aBusyWorker(t, { queueTimeoutMs: 60_000 });

    clock.nowMs = PREFETCH_WAIT_MS_MAX;

    await until(() => prefetched.count === 0);
    assert.deepEqual(await rows(), ["running 1", "queued 0 00:01:00", "queued 0 00:01:00"]);
  });

  const LIMITS = [
    [{ count: 10 }, 4],
    [{ key: "${input}", ordered: true, count: 1 }, 2],
    [{ rate: { count: 1_000, perMs: 1_000 } }, 1],
  ] as const;
  for (const [limit, leasedCount] of LIMITS) {
    it(`keep the limit ${JSON.stringify(limit)}, and give their permits back`, async (t) => {
      const queue = `queue-${(queueCount += 1)}`;
      const stored = await limitPut(database, 1, { ...limit, name: queue, queue }, 100);
      const dispatch = await aDispatch(database, t, { now: () => 0 });
      await dispatch.lane(queue, {});
      await dispatch.lanes.load();
      await dispatch.submissions.submit(
        DEFAULT_SCOPE,
        ["1", "2", "1", "2"].map((input) => ({ task: "noop", queue, input })),
      );
      const prefetched = new PrefetchBuffer<JobDelivery>(() => 0);
      for (let count = 0; count < 100; count += 1) prefetched.ended(1, 0);
      const inUse = async () =>
        (
          await database.query<{ sum: number }>(
            sql`select sum(in_use)::integer from baton.limit_key where limit_id = ${stored?.id}`,
          )
        )[0]?.sum;

      const { session, jobs } = await dispatch.join({ queues: [queue], prefetched });
      await until(() => jobs.length + prefetched.entries.length >= leasedCount);
      await dispatch.leaser.stop();

      assert.deepEqual(
        [jobs.length, await inUse(), jobs[0]?.lane.arePermitsScarce],
        [1, leasedCount, "ordered" in limit],
      );
      session.recall();
      await dispatch.prefetcher.idle();
      assert.equal(await inUse(), 1);
    });
  }

  it("return when the worker's stream breaks, also those of a statement under way", async (t) => {
    const { db, dispatch, session, submit, rows } = await aBusyWorker(t);
    const held = db.holdAnswer("job_insert");
    const submitted = submit();
    const answer = await held;

    dispatch.workers.leave(session);

    assert.deepEqual(await rows(), [...RETURNED, "running 1"]);
    answer();
    await submitted;
    assert.deepEqual(await rows(), [...RETURNED, "queued 0"]);
  });

  it("wait to share the commit of a success, also the last of them, and not that of a failure", async (t) => {
    const { dispatch, session, jobs, rows } = await aBusyWorker(t);
    const write = t.mock.method(EndWriter.prototype, "write");

    for (const [index, { id: jobId, attempt }] of jobs.entries()) {
      const kind = index === 1 ? "failed" : "succeeded";
      await dispatch.outcomes.report(session, [{ jobId, attempt, kind }]);
    }

    const lingerMs = write.mock.calls.map((call) => call.arguments[1]);
    assert.deepEqual([lingerMs, await rows()], [[25, 0, 25], []]);
  });

  it("return when a more urgent job is queued, and not for an equal one", async (t) => {
    const { lane, submit, rows } = await aBusyWorker(t);
    lane.markBacklog();

    await submit();
    assert.deepEqual(await rows(), [...LEASED, "queued 0"]);
    await submit({ priority: 1 });

    assert.deepEqual(await rows(), [...RETURNED, "queued 0", "queued 0"]);
  });

  for (const change of ["isHoldChanged", "isLimitChanged"]) {
    it(`return when another server announces ${change}`, async (t) => {
      const { dispatch, rows } = await aBusyWorker(t);

      dispatch.announcer.hear({ [change]: true });

      assert.deepEqual(await rows(), RETURNED);
    });
  }

  it("stay leased once the worker has connected to another server", async (t) => {
    const { dispatch, session, rows } = await aBusyWorker(t);
    await database.query(sql`update baton.worker set connection = 2 where id = ${session.id}`);

    dispatch.workers.leave(session);

    assert.deepEqual(await rows(), LEASED);
  });

  it("are taken over by the next server, which keeps the attempt that the worker has given up", async (t) => {
    const { session, jobs, queue, rows } = await aBusyWorker(t);
    const next = await aDispatch(database, t);
    await next.leaser.stop();
    const presented = jobs.map(({ id, attempt }) => ({ jobId: id, attempt, isLost: true }));

    const again = await next.join({
      id: session.id,
      queues: [queue],
      presented,
      prefetched: new PrefetchBuffer(() => 0),
    });
    next.prefetcher.recallAll();

    await next.prefetcher.idle();
    assert.deepEqual([await rows(), again.jobs], [RETURNED, []]);
  });

  it("are neither sent nor returned again when the commit of their return is in doubt", async (t) => {
    const { db, session, jobs, goodbyes, rows } = await aBusyWorker(t);
    db.loseCommit(brokenConnection());

    session.recall();

    assert.deepEqual(
      [await rows(), db.count("job_unlease"), jobs.length, goodbyes.length],
      [RETURNED, 1, 1, 1],
    );
  });

  it("keep other jobs from their worker while they return, but not for long", async (t) => {
    const { db, session, rows } = await aBusyWorker(t);
    const held = db.holdAnswer("job_unlease");

    session.recall();

    await until(() => !session.takesJobs);
    await until(() => session.takesJobs);
    (await held)();
    assert.deepEqual([await rows(), session.takesJobs], [RETURNED, true]);
  });

  it("go to the worker when the database refuses their return", async (t) => {
    const { db, session, jobs, errors, rows } = await aBusyWorker(t);
    db.refuse("job_unlease", Object.assign(new Error("trapped"), { code: "P0001" }));

    session.recall();

    assert.deepEqual([await rows(), jobs.length, errors.length], [LEASED, 3, 1]);
  });
});
