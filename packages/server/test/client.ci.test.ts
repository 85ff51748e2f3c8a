/** What the SDK's client and worker do together, on a real server. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import {
  createClient,
  createWorker,
  Fatal,
  task,
  type Client,
  type WorkerLogger,
} from "@baton/sdk";

import { aServer } from "./cli.ts";
import { suiteCleanup } from "./suite.ts";
import { until } from "./until.ts";

const quiet = (): void => undefined;

describe("a client and a worker", () => {
  const cleanup = suiteCleanup();
  let client: Client;
  const warnings: string[] = [];
  const remarks: string[] = [];
  const double = task({
    name: "double",
    queue: "numbers",
    run(n: number) {
      if (n < 0) throw new Fatal("negative", { code: "negative" });
      return 2 * n;
    },
  });
  const first = task({
    name: "first",
    async run(_input: unknown, ctx) {
      const plain = await ctx.enqueue(double, 1);
      const tagged = await ctx.enqueue("double", 1, { keepTags: true, tags: ["own"], priority: 1 });
      return [plain.id, tagged.id];
    },
  });
  before(async () => {
    const { address } = await aServer(cleanup);
    const warn = (message: string): void => void warnings.push(message);
    const info = (message: string): void => void remarks.push(message);
    const logger: WorkerLogger = { debug: quiet, info, warn, error: quiet };
    client = createClient({ address, logger });
    cleanup.after(() => client.close());
    const worker = createWorker({
      address,
      tasks: [double, first, task({ name: "collect", run: () => ({ seen: new Set([1]) }) })],
      logger: { ...logger, info: quiet, warn: quiet },
    });
    cleanup.after(() => worker.stop());
    await worker.start();
  });

  it("send a task's jobs to its queue, by the task and by its name", async () => {
    const jobs = [
      await client.enqueue(double, 2),
      await client.enqueue<number>("double", 3),
      await client.enqueue<number>("double", 4, { queue: "default" }),
    ];

    assert.deepEqual(await Promise.all(jobs.map((job) => job.result())), [4, 6, 8]);
    const queues = await Promise.all(jobs.map(async (job) => (await job.get()).queue));
    assert.deepEqual(queues, ["numbers", "numbers", "default"]);
  });

  it("submit from a handler with the priority of its job, and its tags when asked to", async () => {
    const job = await client.enqueue(first, null, { priority: 7, tags: ["order-1"] });

    const [plain, tagged] = await Promise.all((await job.result()).map((id) => client.getJob(id)));

    assert.deepEqual([plain?.priority, plain?.tags], [7, []]);
    assert.deepEqual([tagged?.priority, tagged?.tags], [1, ["order-1", "own"]]);
  });

  it("follow a batch to its end and give its results in order", async () => {
    const batch = await client.enqueueMany(double, [1, 2, 3]);

    const results = await batch.results();
    const progress = await batch.progress();

    assert.deepEqual(results, [2, 4, 6]);
    assert.deepEqual([progress.totalCount, progress.endedCount, progress.failedCount], [3, 3, 0]);
    assert.equal(progress.counts.succeeded, 3);
    assert.deepEqual(
      batch.map((job) => job.isDuplicate),
      [false, false, false],
    );
  });

  it("give up a batch's results when one of its jobs is dead", async () => {
    const batch = await client.enqueueMany(double, [1, -1], { delayMs: 0 });

    await assert.rejects(batch.results(), { code: "job_failed", message: /negative/ });
  });

  it("give the outcome of each job of a batch", async () => {
    const batch = await client.enqueueMany(double, [1, -1, 3]);

    const outcomes = await batch.settled({ timeout: "1m" });

    assert.deepEqual(
      outcomes.map((one) => (one.status === "fulfilled" ? one.value : one.reason.job.state)),
      [2, "dead", 6],
    );
  });

  it("keep the stack traces of their own errors and of the application's", async () => {
    await assert.rejects(client.runs.start("missing", 1), {
      code: "workflow_not_found",
      stack: /\n +at /,
    });

    assert.match(new Error("later").stack ?? "", /client\.ci\.test\.ts/);
  });

  it("take empty batches", async () => {
    const batch = await client.enqueueMany(double, []);

    assert.deepEqual(
      [await batch.results(), await batch.settled(), (await batch.progress()).totalCount],
      [[], [], 0],
    );
    assert.deepEqual(await client.runs.startMany("any", []), []);
  });

  it("fail a job whose result JSON would empty", async () => {
    const job = await client.enqueue("collect");

    await assert.rejects(job.result(), /invalid_result: result.seen must be JSON, got a Set/);
  });

  it("take the members of an input in any order as the same request", async () => {
    const inputs = [
      { to: "a", in: [{ x: 1, y: 2 }] },
      { in: [{ y: 2, x: 1 }], to: "a" },
    ];
    const flow = { definition: { name: "keyed", steps: { only: { pass: 1 } } } };
    const options = { idempotencyKey: "order", delay: "1h" };
    const other = { to: "a", in: [{ x: 2, y: 1 }] };
    const repeats = [];

    for (const input of inputs) {
      repeats.push((await client.enqueue("double", input, options)).isDuplicate);
      repeats.push((await client.runs.start(flow, input, options)).isDuplicate);
    }

    assert.deepEqual(repeats, [false, false, true, true]);
    await assert.rejects(client.enqueue("double", other, options), {
      code: "idempotency_conflict",
    });
    await assert.rejects(client.runs.start(flow, other, options), { code: "idempotency_conflict" });
  });

  it("say that no worker has the task of an awaited run", async () => {
    const run = await client.runs.start({
      definition: { name: "typo", steps: { a: { task: "DOUBLE" } } },
    });
    const isOver = assert.rejects(run.result(), { code: "run_failed" });

    await until(() =>
      warnings.some((text) => text.includes('No connected worker has the task "DOUBLE"')),
    );

    await client.runs.cancel(run.id);
    await isOver;
  });

  it("do not wait for a batch for longer than they are told", async () => {
    const batch = await client.enqueueMany(double, [1], { delayMs: 3_600_000 });

    await assert.rejects(batch.results({ timeoutMs: 1 }), { code: "deadline_exceeded" });
  });

  it("refuse a filter without ids, which would mean every job", async () => {
    await assert.rejects(client.cancelMany({ jobIds: [] }), { code: "invalid_argument" });
  });

  it("warn once of jobs that no worker takes", async () => {
    const jobs = [
      await client.enqueue(double, 1, { queue: "unserved" }),
      await client.enqueue(double, 2, { queue: "unserved" }),
    ];

    assert.deepEqual(
      warnings.filter((text) => text.includes("unserved")),
      [
        'Workers with the task "double" take no jobs from the queue "unserved", only from default, numbers. ' +
          "Start one that does: baton worker --tasks <file> --queues unserved",
      ],
    );
    await Promise.all(jobs.map((job) => job.cancel()));
  });

  it("say why a job does not start whose result is awaited", async () => {
    await client.queues.pause("numbers", "counting");
    const job = await client.enqueue(double, 1);
    const stop = new AbortController();
    const result = job.result({ signal: stop.signal });
    const isOver = assert.rejects(result, { name: "AbortError" });

    await until(() => warnings.some((text) => text.startsWith('The queue "numbers" is paused')));

    stop.abort();
    await isOver;
  });

  it("do not warn of an awaited job that starts by itself", async () => {
    const job = await client.enqueue(double, 1, { delayMs: 3_600_000 });
    const stop = new AbortController();
    const result = job.result({ signal: stop.signal });
    const isOver = assert.rejects(result, { name: "AbortError" });

    await until(() => remarks.some((text) => text.startsWith("The job is scheduled")));

    assert.ok(!warnings.some((text) => text.startsWith("The job is scheduled")));
    stop.abort();
    await isOver;
    await job.cancel();
  });
});
