/** `onFailure` as a user meets it: a real server, SDK workers, and every way in which a job can die. */
import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { before, describe, it } from "node:test";

import { createClient, durable, Fatal, secret, task, type JobFailure } from "@baton/sdk";
import { testFailureHook } from "@baton/sdk/testing";
import { z } from "zod";

import { aTappedServer, type TappedServer } from "../combinations/a-tapped-server.ts";
import { present } from "../engine/a-job.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const retry = { baseMs: 1 };
const fatal = (): never => {
  throw new Fatal("no good", { code: "refused" });
};

describe("a failure hook", { concurrency: true }, () => {
  const cleanup = suiteCleanup();
  let baton: TappedServer;
  before(async () => {
    baton = await aTappedServer(cleanup, { BATON_SECRETS_KEY: randomBytes(32).toString("hex") });
  });

  function aHook() {
    const told: JobFailure[] = [];
    const next = async (count = 1) => (
      await until(() => told.length >= count),
      present(told.at(-1))
    );
    const onFailure = (failure: JobFailure) => void told.push(failure);
    return { told, next, options: { name: randomUUID(), retry, onFailure } };
  }
  const hookJobsOf = (id: string) =>
    Array.fromAsync(baton.client.jobs({ tag: `failure-of:${id}` }));
  /** In one snapshot, so that a hook cannot hide between its two tables. */
  async function hookCountOf(id: string): Promise<number> {
    const { rowCount } = await baton.pool.query(
      `select from baton.failure_hook where job_id = $1::uuid
       union all select from baton.job where 'failure-of:' || $1::uuid = any(tags)
       union all select from baton.job_finished where 'failure-of:' || $1::uuid = any(tags)`,
      [id],
    );
    return rowCount ?? 0;
  }
  const endOf = (job: { result(): Promise<unknown> }) => job.result().catch(() => undefined);

  it("gets the input and the last error once, after the last attempt, and again after a redrive", async () => {
    const { told, next, options } = aHook();
    const input = z.object({ id: z.string().transform(Number) });
    const run = () => Promise.reject(new RangeError("too \0 far"));
    const scan = task({ ...options, input, maxAttempts: 2, run });
    await baton.worker({ tasks: [scan] });

    const job = await baton.client.enqueue(scan, { id: "7" }, { tags: ["own"], priority: 3 });

    assert.deepEqual(await next(), {
      jobId: job.id,
      attempt: 2,
      runId: undefined,
      error: { code: "RangeError", message: "too \uFFFD far" },
      input: { id: 7 },
      rawInput: { id: "7" },
    });
    const [own] = await hookJobsOf(job.id);
    assert.deepEqual(
      [own?.task, own?.priority, own?.maxAttempts, own?.tags[0]],
      [`on-failure:${scan.name}`, 3, 10, "own"],
    );
    await baton.client.redrive(job.id);
    assert.deepEqual([(await next(2)).attempt, told.length, await hookCountOf(job.id)], [4, 2, 2]);
  });

  it("runs after a timeout, a queue timeout and a deadline", async () => {
    const { told, next, options } = aHook();
    const hangs = task({
      ...options,
      maxAttempts: 1,
      run: (_, ctx) => once(ctx.signal, "abort").then(() => ctx.signal.throwIfAborted()),
    });
    await baton.worker({ tasks: [hangs] });

    await baton.client.enqueue(hangs, 1, { attemptTimeoutMs: 50 });
    await baton.client.enqueue(hangs, 2, { queueTimeoutMs: 50, slots: 1_000 });
    await baton.client.enqueue(hangs, 3, { deadlineMs: 50, slots: 1_000 });

    await next(3);
    assert.deepEqual(told.map(({ input, error }) => `${String(input)} ${error.code}`).sort(), [
      "1 timed_out",
      "2 queue_timed_out",
      "3 deadline_exceeded",
    ]);
  });

  it("runs for an input that the validator refuses or throws on", async () => {
    const { told, next, options } = aHook();
    const input = z.number().refine((n) => (n === 0 ? fatal() : n > 0));
    await baton.worker({ tasks: [task({ ...options, input, run: () => null })] });

    for (const n of [-1, 0]) await baton.client.enqueue(options.name, n);

    await next(2);
    assert.deepEqual(
      new Set(told.map((one) => [one.input, one.rawInput])),
      new Set([
        [undefined, -1],
        [undefined, 0],
      ]),
    );
  });

  it("runs for each dead item of a batch, and for no other", async () => {
    const { told, next, options } = aHook();
    const some = task<number, null>({
      ...options,
      batch: { size: 4, wait: "1h" },
      run: (items) =>
        items.forEach((one) => (one.input % 2 ? one.fail(new Fatal("odd")) : one.succeed(null))),
    });
    await baton.worker({ tasks: [some] });

    const jobs = await baton.client.enqueueMany(
      [0, 1, 2, 3].map((input) => ({ task: some, input })),
    );

    await next(2);
    assert.deepEqual(new Set(told.map(({ input }) => input)), new Set([1, 3]));
    assert.deepEqual(await Promise.all(jobs.map(({ id }) => hookCountOf(id))), [0, 1, 0, 1]);
  });

  it("does not run for a cancelled job", async () => {
    const one = task({ ...aHook().options, run: fatal });
    await baton.worker({ tasks: [one] });
    const job = await baton.client.enqueue(one, null, { delay: "1h" });

    await job.cancel();

    assert.equal(await hookCountOf(job.id), 0);
  });

  it("runs for the jobs of runs and schedules", async () => {
    const { told, next, options } = aHook();
    const one = task({ ...options, run: fatal }).schedule({ every: "300d", input: "tick" });
    const caller = durable({
      name: randomUUID(),
      run: (_: null, ctx) => ctx.call("one", one, "step"),
    });
    await baton.worker({ tasks: [one], workflows: [caller] });

    const run = await baton.client.runs.start(caller, null);
    await baton.client.schedules.run(one.name);

    await next(2);
    assert.deepEqual(
      new Set(told.map(({ input, runId }) => [input, runId])),
      new Set([
        ["step", run.id],
        ["tick", undefined],
      ]),
    );
  });

  it("is retried, and is then a dead job that can be redriven", async () => {
    let isBroken = true;
    const told: string[] = [];
    const run = ({ jobId }: JobFailure) =>
      isBroken ? Promise.reject(new Error("down")) : told.push(jobId);
    const one = task({ name: randomUUID(), run: fatal, onFailure: { run, maxAttempts: 2, retry } });
    await baton.worker({ tasks: [one] });
    const job = await baton.client.enqueue(one, null);
    await until(async () => (await hookJobsOf(job.id))[0]?.state === "dead");
    const own = present((await hookJobsOf(job.id))[0]);
    assert.deepEqual([own.attempt, own.error?.message, await hookCountOf(own.id)], [2, "down", 0]);

    isBroken = false;
    await baton.client.redrive(own.id);

    await until(() => told.includes(job.id));
  });

  it("gets large, encrypted and binary inputs", async () => {
    const { told, next, options } = aHook();
    const codec = `one:${randomBytes(32).toString("base64")}`;
    const client = createClient({ address: `127.0.0.1:${baton.server.grpcPort}`, codec });
    cleanup.after(() => client.close());
    await baton.worker({ tasks: [task({ ...options, run: fatal })], codec });
    const large = { text: "x".repeat(2 * 1024 * 1024) };

    await baton.client.enqueue(options.name, large);
    await client.enqueue(options.name, "private");
    await baton.client.enqueue(options.name, Buffer.from([0, 255]), {
      inputContentType: "image/png",
    });

    await next(3);
    assert.deepEqual(
      new Set(told.map(({ input }) => input)),
      new Set([large, "private", Buffer.from([0, 255])]),
    );
  });

  it("gets no secret, and so also runs when a secret is missing", async () => {
    const { told, next, options } = aHook();
    await baton.client.secrets.set("token", "a-very-secret-value", { tasks: [] });
    await baton.worker({ tasks: [task({ ...options, run: fatal })] });

    for (const name of ["token", "missing"])
      await baton.client.enqueue(options.name, [secret(name)]);

    await next(2);
    assert.deepEqual(
      new Set(told.map(({ input, error }) => [input, error.code])),
      new Set([
        [["${secret.token}"], "refused"],
        [["${secret.missing}"], "secret_not_found"],
      ]),
    );
  });

  it("waits in the queue and for the labels of its job, unless it declares a queue", async () => {
    const [same, own] = [aHook(), aHook()];
    const tasks = [
      task({ ...same.options, run: fatal }),
      task({
        ...own.options,
        run: fatal,
        onFailure: { run: own.options.onFailure, queue: "hooks" },
      }),
    ];
    await baton.worker({ tasks, queues: ["eu", "hooks"] });
    const options = { queue: "eu", requires: { region: "eu" }, queueTimeoutMs: 1 };

    const job = await baton.client.enqueue(same.options.name, null, options);
    await baton.client.enqueue(own.options.name, null, options);

    await own.next();
    await until(async () => (await hookJobsOf(job.id)).length > 0);
    assert.deepEqual(
      (await hookJobsOf(job.id)).map((one) => [one.queue, one.state]),
      [["eu", "queued"]],
    );
    await baton.worker({ tasks, queues: ["eu"], labels: { region: "eu" } });
    await same.next();
  });

  it("runs while its dead job blocks an ordered limit of the queue, and the later jobs stay blocked", async () => {
    const { next, options } = aHook();
    const queue = options.name;
    await baton.client.limits.set({ name: queue, queue, key: "${input.account}", ordered: true });
    await baton.worker({ tasks: [task({ ...options, queue, run: fatal })] });

    const first = await baton.client.enqueue(options.name, { account: "A1" });
    const second = await baton.client.enqueue(options.name, { account: "A1" });

    assert.equal((await next()).jobId, first.id);
    assert.equal((await second.get()).state, "waiting");
  });

  it("has its tickets in an ordered limit of its own task, and in the shared order of that limit", async () => {
    const { options } = aHook();
    const queue = options.name;
    await baton.worker({ tasks: [task({ ...options, queue, run: () => null })] });
    await baton.client.limits.set({
      name: queue,
      task: `on-failure:${queue}`,
      ordered: true,
      sharedAs: queue,
    });
    await baton.client.queues.pause(queue);

    const dead = await baton.client.enqueue(options.name, null, { queueTimeoutMs: 1 });

    await until(async () => (await hookJobsOf(dead.id)).length > 0);
    const [hook] = await hookJobsOf(dead.id);
    const tickets = await baton.pool.query(
      "select from baton.job_turn where job_id = $1 and position > 0",
      [hook?.id],
    );
    assert.equal(tickets.rowCount, 2);
  });

  it("waits in a paused queue, where a new job at a full limit does not replace it", async () => {
    const { told, next, options } = aHook();
    const queue = options.name;
    await baton.client.limits.set({ name: queue, queue, count: 1, whenFull: "replace" });
    await baton.worker({ tasks: [task({ ...options, queue, run: () => null })] });
    await baton.client.queues.pause(queue);
    const dead = await baton.client.enqueue(options.name, "old", { queueTimeoutMs: 1 });
    await until(async () => (await hookJobsOf(dead.id)).length > 0);

    const newer = await baton.client.enqueue(options.name, "new");

    assert.notEqual((await hookJobsOf(dead.id))[0]?.state, "cancelled");
    assert.deepEqual(told, []);
    await baton.client.queues.resume(queue);
    assert.equal((await next()).jobId, dead.id);
    assert.equal(await newer.result(), null);
  });

  it("covers a backlog from the deployment that adds it, also without a worker, until its last worker has left", async () => {
    const { next, options } = aHook();
    const deploy = (version: string, hasHook: boolean) => {
      const one = task({
        ...options,
        onFailure: hasHook ? options.onFailure : undefined,
        run: fatal,
      });
      return baton.worker({ source: options.name, version, tasks: [one] });
    };
    const aDeadJob = async (more = {}) => {
      const job = await baton.client.enqueue(options.name, null, more);
      await endOf(job);
      return hookCountOf(job.id);
    };
    await (await deploy("1", false)).drain();
    const early = await baton.client.enqueue(options.name, "backlog");

    const second = await deploy("2", true);
    assert.equal((await next()).jobId, early.id);
    await second.drain();
    await baton.client.tasks.put({ name: options.name, description: "by an operator" });
    assert.equal((await baton.client.tasks.get(options.name)).hasFailureHook, true);
    assert.equal(await aDeadJob({ queueTimeoutMs: 1 }), 1);

    const old = await deploy("2", true);
    await deploy("3", false);
    assert.equal(await aDeadJob(), 1);
    await next(3);
    await old.drain();
    assert.equal(await aDeadJob(), 0);
  });

  it("can be called in a test, and refuses bad declarations", async () => {
    const { told, options } = aHook();
    const one = task({ ...options, input: z.number(), run: fatal });

    await testFailureHook(one, { input: "7", error: { code: "invalid_input", message: "no" } });

    assert.deepEqual(
      told.map(({ input, rawInput, error }) => [input, rawInput, error.code]),
      [[undefined, "7", "invalid_input"]],
    );
    const { onFailure } = options;
    const declare = (more: object) => () => task({ name: "bad", run: fatal, ...more });
    assert.throws(declare({ onFailure: {} }), /must be a function, or an object/);
    assert.throws(declare({ onFailure: { run: onFailure, limits: [] } }), /limits/);
    assert.throws(declare({ onFailure, name: "x".repeat(118) }), /at most 117 characters/);
  });
});
