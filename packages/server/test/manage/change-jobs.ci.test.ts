import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { durable, type JobChange } from "@baton/sdk";

import { BULK_CHANGE_STEP_JOBS } from "../../src/base/limits.ts";
import { runInProcess } from "../cli-in-process.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aManagedServer, type ManagedServer } from "./a-managed-server.ts";

const HOUR_MS = 3_600_000;

describe("a change of waiting jobs", () => {
  const cleanup = suiteCleanup();
  let baton: ManagedServer;
  before(async () => {
    baton = await aManagedServer(cleanup);
  });

  /** A task that records the inputs that it has run. */
  const aRecorder = async (options: object = {}) => {
    const ran: unknown[] = [];
    return {
      ran,
      task: await baton.aTask({ run: (input: unknown) => void ran.push(input), ...options }),
    };
  };
  const failsOnce = () =>
    baton.aTask({
      retry: { base: "1h", jitter: "none" },
      run: (_input: unknown, { job }: { job: { attempt: number } }) => {
        if (job.attempt === 1) throw new Error("down");
        return "sent";
      },
    });
  const waitsForRetry = (id: string) =>
    until(async () => {
      const { state, attempt } = await baton.client.getJob(id);
      return state === "scheduled" && attempt === 1;
    });

  for (const name of ["client", "fetchClient"] as const) {
    it(`starts a retry early, and says so in the job's log, with the ${name}`, async () => {
      const task = await failsOnce();
      await baton.worker({ tasks: [task] });
      const job = await baton.client.enqueue(task, 1);
      await waitsForRetry(job.id);

      await baton[name].job(job.id).change({ delay: 0, priority: 5 }, "The endpoint is back");

      assert.equal(await job.result(), "sent");
      const [line] = await Array.fromAsync(job.logs());
      assert.match(
        line?.message ?? "",
        /^Changed by .+: runAt from \S+Z to now, priority from 0 to 5\. Reason: The endpoint is back$/,
      );
      assert.equal((await job.get()).failureCount, 1);
    });
  }

  it("lets a job overtake by priority, and holds a postponed one back", async () => {
    const { task, ran } = await aRecorder();
    const [late, first, urgent] = await baton.client.enqueueMany(task, ["late", "first", "urgent"]);

    await late?.change({ delay: "1h" });
    await urgent?.change({ priority: 1 });
    await baton.worker({ tasks: [task], slots: 1 });
    await first?.result();

    assert.deepEqual([ran, (await late?.get())?.state], [["urgent", "first"], "scheduled"]);
  });

  it("moves the jobs of a filter to another queue, in order and in several steps", async () => {
    const { task, ran } = await aRecorder();
    const inputs = Array.from({ length: BULK_CHANGE_STEP_JOBS + 1 }, (_, index) => index);
    const jobs = await baton.client.enqueueMany(task, inputs, { queue: "mial" });
    const other = await baton.client.enqueue(task, -1, { queue: "other" });
    await baton.worker({ tasks: [task], queues: ["mail"], slots: 1 });

    const { id } = await baton.client.bulkChanges.change({ queue: "mial" }, { queue: "mail" });
    const over = await baton.client.bulkChanges.wait(id);
    await jobs.results();

    assert.deepEqual(
      [over.state, over.changedCount, over.change?.queue],
      ["done", inputs.length, "mail"],
    );
    assert.deepEqual([ran, (await other.get()).queue], [inputs, "other"]);
  });

  it("keeps the order of a key, whichever job is hurried or postponed", async () => {
    const { task, ran } = await aRecorder({ limits: [{ ordered: true }] });
    const [first, second] = await baton.client.enqueueMany(task, [1, 2]);
    await first?.change({ delay: "1h" });
    await second?.change({ delay: 0, priority: 100 });
    await baton.worker({ tasks: [task] });
    await baton.reaches(second?.id ?? "", "waiting");

    await first?.change({ delay: 0 });
    await second?.result();

    assert.deepEqual(ran, [1, 2]);
  });

  it("refuses to move a job out of its order, and changes nothing else", async () => {
    const task = await baton.aTask();
    await baton.client.limits.set({ name: "ledger", queue: "ledger", ordered: true });
    const job = await baton.client.enqueue(task, 1, { queue: "ledger" });

    await assert.rejects(job.change({ queue: "fast", priority: 9 }), {
      code: "change_refused",
      details: { jobId: job.id, reason: "ordered" },
    });

    const { queue, priority } = await job.get();
    assert.deepEqual([queue, priority, await Array.fromAsync(job.logs())], ["ledger", 0, []]);
  });

  it("puts a moved job under the limits of its new queue, and frees it from the old ones", async () => {
    const release = Promise.withResolvers<void>();
    const task = await baton.aTask({
      run: (waits: unknown) => (waits === true ? release.promise : null),
    });
    await baton.client.limits.set({ name: "narrow", queue: "narrow", count: 1 });
    await baton.worker({ tasks: [task], queues: ["narrow", "wide"] });
    const blocker = await baton.client.enqueue(task, true, { queue: "narrow" });
    await baton.reaches(blocker.id, "running");
    const job = await baton.client.enqueue(task, false, { queue: "unserved" });

    await job.change({ queue: "narrow" });
    await baton.reaches(job.id, "waiting");
    await job.change({ queue: "wide" });

    await job.result();
    assert.equal((await blocker.get()).state, "running");
    release.resolve();
  });

  it("fills a bounded queue without cancelling a job, and frees the room of a job that leaves", async () => {
    const task = await baton.aTask();
    await baton.client.limits.set({
      name: "bounded",
      queue: "bounded",
      count: 1,
      whenFull: "replace",
    });
    const [first, second] = await baton.client.enqueueMany(task, [1, 2], { queue: "spare" });

    const { id } = await baton.client.bulkChanges.change({ task: task.name }, { queue: "bounded" });
    const { skipped } = await baton.client.bulkChanges.wait(id);
    assert.deepEqual(skipped, [{ jobId: second?.id, reason: "limit_reached" }]);
    await assert.rejects(async () => second?.change({ queue: "bounded" }), {
      code: "job_limit_reached",
    });
    await first?.change({ queue: "spare" });
    await baton.client.enqueue(task, 3, { queue: "bounded" });

    assert.equal((await baton.client.countJobs({ task: task.name })).counts.queued, 3);
  });

  it("keeps a hurried debounced job behind the running job of its key", async () => {
    const release = Promise.withResolvers<void>();
    const task = await baton.aTask({ run: () => release.promise });
    await baton.worker({ tasks: [task] });
    const first = await baton.client.enqueue(task, 1, { debounce: { key: "k", delayMs: 1 } });
    await baton.reaches(first.id, "running");
    const second = await baton.client.enqueue(task, 2, { debounce: { key: "k", delay: "1h" } });

    await second.change({ delay: 0 });
    const hurried = await second.get();
    // Each look at the earlier job moves the start.
    await until(async () => (await second.get()).runAt?.getTime() !== hurried.runAt?.getTime());

    assert.equal((await second.get()).state, "scheduled");
    release.resolve();
    await second.result();
  });

  it("moves the queue timeout with the start, and refuses a start after the deadline", async () => {
    const task = await baton.aTask();
    const postponed = await baton.client.enqueue(task, 1, { queueTimeout: "1h", deadline: "10h" });
    const hurried = await baton.client.enqueue(task, 2, { queueTimeout: "1h", delay: "5h" });

    await postponed.change({ delay: "5h" });
    await hurried.change({ runAt: new Date(0) });
    await assert.rejects(postponed.change({ delay: "11h" }), /deadline/);

    const { rows } = await baton.pool.query(
      "select round(date_part('epoch', start_by - now()) * 1000 / $1) as hours from baton.job where id = any($2) order by id",
      [HOUR_MS, [postponed.id, hurried.id]],
    );
    assert.deepEqual(rows, [{ hours: 6 }, { hours: 1 }]);
  });

  it("hurries and moves the jobs of a step and of a schedule, but not that of a function", async () => {
    const task = await failsOnce();
    const { client } = baton;
    await client.workflows.put({
      name: "flow",
      steps: { only: { task: task.name, queue: "mial" } },
    });
    await client.schedules.put({
      name: "daily",
      task: task.name,
      queue: "mial",
      every: { intervalMs: 24 * HOUR_MS },
    });
    const run = await client.runs.start("flow", null);
    const tick = await client.schedules.run("daily");
    await baton.worker({ tasks: [task] });
    const inBulk = async (change: JobChange) =>
      client.bulkChanges.wait((await client.bulkChanges.change({ task: task.name }, change)).id);

    const { changedIds } = await inBulk({ queue: "default" });
    for (const id of changedIds) await waitsForRetry(id);
    await inBulk({ delay: 0 });

    assert.deepEqual(
      [(await client.runs.wait(run.id)).state, await tick.result()],
      ["succeeded", "sent"],
    );
    const { id: runId } = await client.runs.start(
      durable({ name: "unserved", run: async () => 1 }),
      null,
    );
    const { jobs } = await client.listJobs({ task: "function:unserved" });
    await assert.rejects(
      client.job(jobs[0]?.id ?? "").change({ delay: "1h" }),
      new RegExp(`function of run ${runId}`),
    );
  });

  it("refuses a running or finished job, and bad input", async () => {
    const release = Promise.withResolvers<void>();
    const task = await baton.aTask({ run: () => release.promise });
    const job = await baton.client.enqueue(task, 1);
    const bad = [
      {},
      null,
      { priority: 101 },
      { priority: 1.5 },
      { priority: 2 ** 32 },
      { queue: "" },
      { queue: "system" },
      { queue: "a b" },
      { delayMs: -1 },
      { delay: "1h", runAt: new Date() },
      { runAt: "soon" },
      { tags: ["a"] },
    ];
    for (const client of [baton.client, baton.fetchClient])
      for (const change of bad)
        await assert.rejects(
          client.job(job.id).change(change as JobChange),
          { code: "invalid_argument" },
          JSON.stringify(change),
        );
    await assert.rejects(baton.client.bulkChanges.change({ states: ["running"] }, { delay: 0 }), {
      code: "invalid_argument",
    });
    await baton.worker({ tasks: [task] });
    await baton.reaches(job.id, "running");

    await assert.rejects(job.change({ priority: 1 }), { code: "change_refused" });
    release.resolve();
    await job.result();
    await assert.rejects(job.change({ priority: 1 }), { code: "job_finished" });
    assert.deepEqual(await Array.fromAsync(job.logs()), []);
  });

  it("runs each job once while changes race with a worker", async () => {
    const { task, ran } = await aRecorder({ limits: [{ count: 3 }] });
    const inputs = Array.from({ length: 100 }, (_, index) => index);
    const jobs = await baton.client.enqueueMany(task, inputs);
    const changes = [{ priority: 3 }, { queue: "second" }, { delayMs: 5 }, { delayMs: 0 }];
    await baton.worker({ tasks: [task], queues: ["default", "second"] });

    const racing = [...jobs].toReversed().flatMap((job) => changes.map((one) => job.change(one)));
    const tries = await Promise.allSettled(racing);
    await jobs.results();

    const messages = tries.flatMap((one) =>
      one.status === "rejected" ? String(one.reason.message) : [],
    );
    // On a very busy machine, the last changes can give up their wait for a turn.
    const expected = /is already running|has already succeeded|has changed nothing/;
    assert.deepEqual(
      messages.filter((message) => !expected.test(message)),
      [],
    );
    assert.deepEqual(
      ran.toSorted((a, b) => Number(a) - Number(b)),
      inputs,
    );
  });

  it("keeps running other jobs while a burst of changes waits for a lock", async () => {
    const { task, ran } = await aRecorder();
    await baton.worker({ tasks: [task] });
    const locked = await baton.client.enqueue(task, "later", { delay: "1h" });
    await using holder = new AsyncDisposableStack();
    const connection = holder.adopt(await baton.pool.connect(), (one) => one.release(true));
    await connection.query("begin");
    await connection.query("select from baton.job where id = $1 for update", [locked.id]);

    const burst = Promise.all(Array.from({ length: 40 }, () => locked.change({ priority: 1 })));
    await until(async () => {
      const { rowCount } = await baton.pool.query(
        "select from pg_stat_activity where datname = current_database() and wait_event_type = 'Lock'",
      );
      return (rowCount ?? 0) >= 2;
    });
    await (await baton.client.enqueue(task, "now")).result();
    await connection.query("commit");
    await burst;

    assert.deepEqual([ran, (await locked.get()).priority], [["now"], 1]);
  });

  it("finds, changes and deletes jobs from the CLI", async () => {
    const { name } = await baton.aTask();
    const cli = (...args: string[]) =>
      runInProcess(["jobs", ...args], { env: { BATON_ADDRESS: baton.address } });
    const job = await baton.client.enqueue(name, 1, { uniqueKey: "cli", delay: "1h" });

    assert.equal((await cli("find", name, "--unique-key", "cli")).stdout.trim(), job.id);
    assert.equal((await cli("change", "--task", name, "--now")).exitCode, 2);
    assert.match(
      (await cli("change", "--task", name, "--now", "--to-queue", "cli", "--yes")).stdout,
      /Changed: 1 job/,
    );
    await baton.reaches(job.id, "queued");
    assert.equal((await job.get()).queue, "cli");
    await job.cancel();
    assert.match((await cli("delete", "--queue", "cli", "--yes")).stdout, /Deleted: 1 job/);
    assert.notEqual((await cli("find", name, "--unique-key", "cli")).exitCode, 0);
  });
});
