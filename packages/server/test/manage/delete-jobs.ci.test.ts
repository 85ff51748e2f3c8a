import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { Fatal, type HandlerContext, type JobFailure } from "@baton/sdk";

import { BULK_DELETE_STEP_JOBS } from "../../src/base/limits.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aManagedServer, type ManagedServer } from "./a-managed-server.ts";
import { tablesWith } from "./a-customer.ts";

const PERSON = "ada-lovelace";

describe("a deletion of finished jobs", () => {
  const cleanup = suiteCleanup();
  let baton: ManagedServer;
  before(async () => {
    baton = await aManagedServer(cleanup);
  });

  const aServedTask = async (options: object = {}) => {
    const task = await baton.aTask(options);
    await baton.worker({ tasks: [task] });
    return task;
  };
  const deleteAll = async (task: string) =>
    baton.client.bulkChanges.wait((await baton.client.bulkChanges.delete({ task })).id);
  const fatal = () => {
    throw new Fatal("no");
  };
  const countOf = async (rows: string) => (await baton.pool.query(`select from ${rows}`)).rowCount;

  it("leaves none of a job's data in any table", async () => {
    const task = await aServedTask({
      retry: { baseMs: 1 },
      run: async (input: unknown, ctx: HandlerContext) => {
        ctx.log.info(`Mail to ${PERSON}`);
        ctx.progress({ person: PERSON });
        await ctx.saveCheckpoint(PERSON);
        await ctx.stream("text").write(PERSON);
        if (ctx.job.attempt === 1) throw new Error(`${PERSON} is unknown`);
        return input;
      },
    });
    const job = await baton.client.enqueue(task, { PERSON }, { tags: [PERSON], uniqueKey: PERSON });
    await job.result();
    await until(async () => (await Array.fromAsync(job.logs())).length >= 2);
    await baton.pool.query(
      "insert into baton.search_segment (kind, low, high, horizon, filter) values ('job', $1, 'ffffffff-ffff-ffff-ffff-ffffffffffff', 0, 'ada')",
      [job.id],
    );
    assert.deepEqual(await tablesWith(baton.pool, PERSON), [
      "attempt",
      "job_checkpoint",
      "job_finished",
      "log_line",
      "stream_entry",
    ]);

    await job.delete();

    assert.deepEqual(await tablesWith(baton.pool, PERSON), []);
    assert.deepEqual(
      (await tablesWith(baton.pool, job.id)).filter(
        (name) => !/^(audit|event|job_deleted|job_wait|lease_batch|receipt)$/.test(name),
      ),
      [],
    );
    assert.deepEqual((await baton.client.search(PERSON)).items, []);
    await assert.rejects(job.get(), { code: "job_not_found" });
  });

  it("abandons the large values of a job, except one that another job has too", async () => {
    const task = await aServedTask();
    const job = await baton.client.enqueue(task, "x".repeat(2 << 20));
    await job.result();
    const other = await baton.client.enqueue(task, 1);
    await baton.pool.query(
      "insert into baton.value_owner (value_id, owner_id) select id, $1 from baton.stored_value where is_input",
      [other.id],
    );

    await job.delete();

    const { rows } = await baton.pool.query(
      "select is_input, is_abandoned from baton.stored_value order by 1",
    );
    assert.deepEqual(rows, [
      { is_input: false, is_abandoned: true },
      { is_input: true, is_abandoned: false },
    ]);
  });

  it("keeps the idempotency key, so a repeated submit does not run again", async () => {
    const task = await aServedTask();
    const job = await baton.client.enqueue(task, 1, { idempotencyKey: "pay" });
    await job.result();

    await baton.fetchClient.job(job.id).delete();
    await job.delete();
    const again = await baton.client.enqueue(task, 1, { idempotencyKey: "pay" });

    assert.deepEqual([again.id, again.isDuplicate, again.state], [job.id, true, "succeeded"]);
    await assert.rejects(again.result(), { code: "job_not_found" });
    assert.equal(await baton.client.findJob(task, { idempotencyKey: "pay" }), undefined);
  });

  it("succeeds when the answer to its commit is lost", async () => {
    const job = await baton.client.enqueue(await aServedTask(), 1);
    await job.result();
    const wasLost = baton.loseCommitOf(/insert into baton\.job_deleted/);

    await job.delete();

    assert.equal(wasLost(), true);
  });

  it("deletes the finished jobs of a filter in several steps, and ends the wait for them", async () => {
    const [task, other] = [await aServedTask(), await aServedTask()];
    const jobs = await baton.client.enqueueMany(
      task,
      Array.from({ length: 2 * BULK_DELETE_STEP_JOBS + 1 }, () => 1),
    );
    const unfinished = await baton.client.enqueue(task, 1, { delay: "1h" });
    const kept = await baton.client.enqueue(other, 1);
    await Promise.all([jobs.results(), kept.result()]);

    const over = await deleteAll(task.name);

    assert.deepEqual([over.state, over.changedCount, over.skippedCount], ["done", jobs.length, 0]);
    assert.deepEqual(
      [(await unfinished.get()).state, (await kept.get()).state],
      ["scheduled", "succeeded"],
    );
    await assert.rejects(jobs.results(), { code: "job_not_found" });
    await assert.rejects(unfinished.delete(), /has not finished/);
  });

  it("keeps a dead job that blocks an ordered key until it is skipped", async () => {
    const task = await aServedTask({ limits: [{ ordered: true }], run: fatal });
    const job = await baton.client.enqueue(task, 1);
    await baton.reaches(job.id, "dead");

    await assert.rejects(job.delete(), {
      code: "change_refused",
      details: { jobId: job.id, reason: "blocks_key" },
    });
    await baton.client.limits.skip(job.id);

    assert.equal((await deleteAll(task.name)).changedCount, 1);
  });

  it("deletes a job in doubt only by its id", async () => {
    const task = await aServedTask({
      idempotent: false,
      run: () => Promise.reject(new Error("timeout")),
    });
    const job = await baton.client.enqueue(task, 1);
    await baton.reaches(job.id, "dead");

    assert.deepEqual((await deleteAll(task.name)).skipped, [{ jobId: job.id, reason: "in_doubt" }]);
    await job.delete();

    await assert.rejects(job.get(), { code: "job_not_found" });
  });

  it("keeps a job until its failure hook has ended, and then deletes the hook's copy too", async () => {
    const [started, mayEnd] = [Promise.withResolvers(), Promise.withResolvers()];
    const onFailure = ({ input }: JobFailure) => (started.resolve(input), mayEnd.promise);
    const task = await aServedTask({ run: fatal, onFailure });
    // Until this trigger is dropped, the loop cannot take the pending hook.
    await baton.pool.query(`
      create function public.keep() returns trigger language plpgsql as 'begin return null; end';
      create trigger keep before delete on baton.failure_hook for each row execute function public.keep()`);
    const job = await baton.client.enqueue(task, PERSON);
    await baton.reaches(job.id, "dead");
    const skipped = { jobId: job.id, reason: "hook_unfinished" };

    const whilePending = await deleteAll(task.name);
    await baton.pool.query("drop function public.keep cascade");
    assert.deepEqual(whilePending.skipped, [skipped]);
    assert.equal(await started.promise, PERSON);
    await assert.rejects(job.delete(), { code: "change_refused", details: skipped });
    mayEnd.resolve(null);
    await until(async () => !(await tablesWith(baton.pool, PERSON)).includes("job"));
    const namesake = await baton.client.enqueue(await aServedTask(), 1, {
      tags: [`failure-of:${job.id}`],
    });
    await namesake.result();

    assert.deepEqual((await deleteAll(task.name)).changedIds, [job.id]);
    assert.deepEqual(await tablesWith(baton.pool, PERSON), []);
    assert.equal((await namesake.get()).state, "succeeded");
  });

  it("keeps the job of a run, and deletes that of a schedule", async () => {
    const { name: task } = await aServedTask();
    const { client } = baton;
    await client.workflows.put({ name: "flow", steps: { only: { task } } });
    await client.schedules.put({ name: "daily", task, every: { intervalMs: 86_400_000 } });
    const { steps } = await client.runs.wait((await client.runs.start("flow", null)).id);
    const tick = await client.schedules.run("daily");
    await tick.result();

    const { changedIds, skipped } = await deleteAll(task);

    assert.deepEqual(
      [changedIds, skipped],
      [[tick.id], [{ jobId: steps[0]?.jobId, reason: "step_of_run" }]],
    );
    assert.equal(await (await client.schedules.run("daily")).result(), null);
  });

  it("refuses a filter with an unset condition, and an unknown job", async () => {
    const changeCount = await countOf("baton.bulk_change");

    for (const filter of [
      {},
      { task: "a", tag: undefined },
      { task: "a", tag: "" },
      { states: ["queued" as const] },
    ])
      await assert.rejects(baton.client.bulkChanges.delete(filter), {
        code: "invalid_argument",
      });
    await assert.rejects(baton.client.job(crypto.randomUUID()).delete(), { code: "job_not_found" });

    assert.equal(await countOf("baton.bulk_change"), changeCount);
  });
});
