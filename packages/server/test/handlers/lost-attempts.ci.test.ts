/** Hooks and checkpoints when workers die and requests arrive late. The test plays the workers and the reaper, on two servers. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import { LOST_ATTEMPTS_MAX } from "../../src/base/limits.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { checkpointPrune } from "../../src/engine/jobs/store/job-checkpoint.ts";
import { NO_OWNERS } from "../../src/engine/jobs/transactions/job-owner.ts";
import { reapWorker } from "../../src/engine/outcomes/transactions/sweep.ts";
import type { WorkerVersion } from "../../src/engine/workers/store/worker.ts";
import {
  anEngine,
  aPlayedWorker,
  refOf,
  type PlayedWorker,
  type StartedEngine,
} from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { present } from "../engine/a-job.ts";
import { suiteCleanup } from "../suite.ts";

describe("when attempts are lost", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let first: StartedEngine;
  let second: StartedEngine;
  before(async () => {
    db = await aDatabase(cleanup);
    first = await anEngine(db, cleanup);
    second = await anEngine(db, cleanup, { name: "second" });
  });

  async function kill({ connection, instance }: PlayedWorker): Promise<void> {
    await connection.closed(false);
    const [key] = await db.query<WorkerVersion>(
      sql`select id, xmin::text::bigint as version from baton.worker where instance = ${instance}`,
    );
    await reapWorker(db, NO_OWNERS, present(key));
  }
  async function aRunningJob(spec: object = {}) {
    const name = randomUUID();
    const tasks = [{ name, hasFailureHook: true }, { name: `on-failure:${name}` }];
    const worker = await aPlayedWorker(first, { tasks });
    await first.operations.submit([{ task: name, input: "1", ...spec }]);
    return { name, tasks, worker, ref: refOf(await worker.job()) };
  }
  const save = (ref: { jobId: string; attempt: number }, sequence: number, json: string) =>
    second.operations.jobCheckpointSave({ ...ref, sequence, checkpoint: Buffer.from(json) });

  it("a job in doubt gets its hook, which is retried although the job is not", async () => {
    const { tasks, worker, ref } = await aRunningJob({ idempotent: false });

    await kill(worker);

    const doomed = await aPlayedWorker(second, { tasks });
    const { options } = await doomed.job();
    assert.deepEqual([options?.failure?.jobId, options?.failure?.code], [ref.jobId, "in_doubt"]);
    await kill(doomed);
    assert.equal((await (await aPlayedWorker(first, { tasks })).job()).attempt, 2);
  });

  it("a poison job gets one hook", async () => {
    const { tasks, ref, ...running } = await aRunningJob();
    let { worker } = running;

    for (let count = 1; count <= LOST_ATTEMPTS_MAX; count += 1) {
      await kill(worker);
      worker = await aPlayedWorker(first, { tasks });
      const { options } = await worker.job();
      if (options?.failure !== undefined) break;
    }

    assert.equal((await first.operations.jobGet(ref.jobId)).state, "dead");
    const hooks = await db.query(sql`
      select from baton.failure_hook where job_id = ${ref.jobId}
      union all select from baton.job where options -> 'failure' ->> 'jobId' = ${ref.jobId}::text`);
    assert.equal(hooks.length, 1);
  });

  it("a worker that declares a hook without its task is refused", async () => {
    await assert.rejects(
      aPlayedWorker(first, { tasks: [{ name: "alone", hasFailureHook: true }] }),
      /must have "on-failure:alone"/,
    );
  });

  it("a lost attempt can neither replace nor read the checkpoint of its successor", async () => {
    const { tasks, worker, ref } = await aRunningJob();
    await save(ref, 5, '"first"');
    await kill(worker);
    await assert.rejects(save(ref, 6, '"late"'), { code: "stale_lease" });
    const next = refOf(await (await aPlayedWorker(second, { tasks })).job());
    assert.equal((await first.operations.jobCheckpointLoad(next)).json, '"first"');

    await save(next, 1, '"second"');

    await assert.rejects(save(ref, 7, '"late"'), { code: "stale_lease" });
    await assert.rejects(first.operations.jobCheckpointLoad(ref), { code: "stale_lease" });
    assert.equal((await first.operations.jobCheckpointLoad(next)).json, '"second"');
  });

  it("a repeated, delayed or bad save changes nothing", async () => {
    const { ref } = await aRunningJob();
    const stored = JSON.stringify({ $baton: `stored:${randomUUID()}:1:${"0".repeat(64)}:::` });

    for (const sequence of [2, 2, 1]) await save(ref, sequence, String(sequence));
    await assert.rejects(save(ref, 3, "{"), { code: "malformed_json" });
    await assert.rejects(save(ref, 3, `"${"x".repeat(128 * 1024)}"`), {
      code: "payload_too_large",
    });
    await assert.rejects(save(ref, 3, stored), /stored value/);
    await assert.rejects(save({ ...ref, jobId: "7" }, 3, "3"), { code: "invalid_argument" });

    assert.equal((await first.operations.jobCheckpointLoad(ref)).json, "2");
  });

  it("checkpoints are deleted by the retention once their jobs are gone", async () => {
    await db.query(sql`delete from baton.job_checkpoint`);
    const jobs = [await aRunningJob(), await aRunningJob(), await aRunningJob()];
    const [live, dead, gone] = jobs.map(({ ref }) => ref.jobId);
    for (const { ref } of jobs) await save(ref, 1, "1");
    for (const { worker, ref } of jobs.slice(1))
      await worker.connection.outcomes([{ ...ref, kind: "failed" }]);
    await db.query(sql`delete from baton.job_dead where id = ${present(gone)}`);

    let afterId: string | undefined;
    do afterId = await checkpointPrune(db, afterId, 1);
    while (afterId !== undefined);

    const rows = await db.query<{ job_id: string }>(sql`select job_id from baton.job_checkpoint`);
    assert.deepEqual(new Set(rows.map((row) => row.job_id)), new Set([live, dead]));
  });
});
