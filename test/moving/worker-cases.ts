/** Equivalents for workers, handlers, retries and timeouts. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";

import {
  Cancelled,
  createClient,
  Fatal,
  RetryAfter,
  Snooze,
  task,
  type BatchItem,
} from "@baton/sdk";

import { fail, type Case, type Scene } from "./a-scene.ts";
import { isolated } from "./isolated-task.ts";

/** The whole minutes for which a failing job waits after each of its first attempts. */
async function pausesOf(s: Scene, options: Parameters<Scene["add"]>[1], count: number) {
  const job = await s.add(null, options);
  const minutes: number[] = [];
  for (let attempt = 1; attempt <= count; attempt += 1) {
    const { runAt, attempts } = await s.reach(job, "scheduled", attempt);
    minutes.push(Math.round((Number(runAt) - Number(attempts.at(-1)?.startedAt)) / 60_000));
    await job.change({ delay: 0 });
  }
  return minutes;
}

function throwing(error: Error): () => never {
  return () => {
    throw error;
  };
}

export const WORKER_CASES = {
  async slots(s) {
    await s.serve(s.hold, {}, { slots: 2 });
    const [, , third] = [await s.add(1), await s.add(2), await s.add(3)];
    await s.until("two starts", () => s.started.length >= 2);
    assert.equal((await third.get()).state, "queued");
    s.release();
    assert.equal(await third.result(), 3);
  },
  async "drain()"(s) {
    const worker = await s.serve(s.hold, {}, { slots: 1 });
    const [running, next] = [await s.add(1), await s.add(2)];
    await s.until("a start", () => s.started.length === 1);
    const drained = worker.drain();
    s.release();
    await drained;
    assert.deepEqual([await running.result(), s.started], [1, [1]]);
    await s.reach(next, "queued");
  },
  async lease(s) {
    const lost = await s.serve(() => new Promise(() => undefined), { maxAttempts: 1 });
    const job = await s.add(1);
    await s.until("a start", () => s.started.length === 1);
    await lost.stop();
    await s.serve(undefined, { maxAttempts: 1 });
    const { attempts } = await s.reach(job, "succeeded");
    assert.deepEqual(
      attempts.map(({ outcome }) => outcome),
      ["lost", "succeeded"],
    );
  },
  async isolate(s) {
    await s.worker({ tasks: [isolated] });
    const { result, attempts } = await s.reach(await s.add(null), "succeeded");
    assert.equal(attempts[0]?.error?.code, "process_crashed");
    assert.ok(typeof result === "number" && result !== process.pid);
  },
  async batch(s) {
    const run = (items: BatchItem<number, number>[]) => {
      for (const item of items) item.succeed(items.length);
    };
    await s.worker({ tasks: [task({ name: "work", batch: { size: 3, wait: "500ms" }, run })] });
    const jobs = await s.client.enqueueMany("work", [1, 2, 3, 4]);
    assert.deepEqual(await jobs.results(), [3, 3, 3, 1]);
  },
  async middleware(s) {
    const run = async (input: unknown, _: unknown, next: (input: unknown) => unknown) => [
      "around",
      await next(input),
    ];
    await s.serve(undefined, {}, { middleware: [{ run }] });
    assert.deepEqual(await (await s.add(1)).result(), ["around", 1]);
  },
  async onError(s) {
    const errors: unknown[] = [];
    await s.serve(fail, { maxAttempts: 2 }, { onError: (error) => void errors.push(error) });
    await s.reach(await s.add(1), "dead");
    assert.deepEqual(errors.map(String), ["Error: no good", "Error: no good"]);
  },
  async maxAttempts(s) {
    await s.serve(fail);
    const { error } = await s.reach(await s.add(1, { maxAttempts: 3 }), "dead");
    assert.deepEqual([s.started.length, error?.message], [3, "no good"]);
  },
  async retry(s) {
    await s.serve(fail);
    const retry = { baseMs: 600_000, maxMs: 1_800_000, jitter: "none" } as const;
    assert.deepEqual(await pausesOf(s, { retry }, 3), [10, 20, 30]);
    assert.deepEqual(await pausesOf(s, { retry: { ...retry, strategy: "fixed" } }, 2), [10, 10]);
  },
  async RetryAfter(s) {
    await s.serve(throwing(new RetryAfter(420_000)));
    assert.deepEqual(await pausesOf(s, {}, 1), [7]);
    await s.reach(await s.add(1, { maxAttempts: 1 }), "dead");
  },
  async Snooze(s) {
    await s.serve(throwing(new Snooze(420_000)));
    assert.deepEqual(await pausesOf(s, { maxAttempts: 1 }, 2), [7, 7]);
  },
  async Fatal(s) {
    await s.serve(throwing(new Fatal("declined")));
    assert.equal((await s.reach(await s.add(1, { maxAttempts: 5 }), "dead")).attempt, 1);
  },
  async Cancelled(s) {
    await s.serve(throwing(new Cancelled("obsolete")));
    assert.equal((await s.reach(await s.add(1, { maxAttempts: 5 }), "cancelled")).attempt, 1);
  },
  async attemptTimeout(s) {
    await s.serve(s.hold);
    const job = await s.reach(await s.add(1, { attemptTimeout: "100ms", maxAttempts: 2 }), "dead");
    assert.deepEqual([job.attempt, job.error?.code], [2, "timed_out"]);
  },
  async queueTimeout(s) {
    await s.serve();
    const job = await s.reach(await s.add(1, { queue: "idle", queueTimeout: "100ms" }), "dead");
    assert.deepEqual([s.started, job.error?.code], [[], "queue_timed_out"]);
  },
  async deadline(s) {
    await s.serve(s.hold);
    const job = await s.reach(await s.add(1, { deadline: "500ms" }), "dead");
    assert.equal(job.error?.code, "deadline_exceeded");
  },
  async onFailure(s) {
    const told: unknown[] = [];
    await s.serve(fail, {
      maxAttempts: 2,
      onFailure: ({ input, error, attempt }) => void told.push([input, error.message, attempt]),
    });
    await s.add(7);
    await s.until("the hook", () => told.length > 0);
    assert.deepEqual(told, [[7, "no good", 2]]);
  },
  async saveCheckpoint(s) {
    await s.serve(async (input, ctx) => {
      const saved = await ctx.loadCheckpoint();
      await ctx.saveCheckpoint("half");
      return saved === undefined ? fail() : [input, saved];
    });
    assert.deepEqual(await (await s.add(1)).result(), [1, "half"]);
  },
  async "ctx.transaction"(s) {
    await s.serve(async (_, ctx) => {
      await ctx.transaction("book", s.server.pool, (tx) => s.write(tx, "booked"));
      if (ctx.job.attempt === 1) fail();
    });
    assert.equal((await s.reach(await s.add(1), "succeeded")).attempt, 2);
    assert.deepEqual(await s.written(), ["booked"]);
  },
  async "ctx.progress"(s) {
    await s.serve((input, ctx) => (ctx.progress({ done: 1 }), s.hold(input, ctx)));
    const job = await s.add(1);
    await s.until("progress", async () => (await job.get()).progress !== undefined);
    assert.deepEqual((await job.get()).progress, { done: 1 });
  },
  async "ctx.log"(s) {
    await s.serve((_, ctx) => ctx.log.info("halfway"));
    const job = await s.add(1);
    const lines = () => Array.fromAsync(job.logs(), ({ message }) => message);
    await s.until("a line", async () => (await lines()).length > 0);
    assert.deepEqual(await lines(), ["halfway"]);
  },
  async "ctx.stream"(s) {
    await s.serve((input, ctx) => ctx.stream("text").write(input));
    const events = await Array.fromAsync((await s.add("hello")).stream("text"));
    assert.match(JSON.stringify(events), /"hello"/);
  },
  async codec(s) {
    const codec = `one:${randomBytes(32).toString("base64")}`;
    await s.serve(undefined, {}, { codec });
    const client = createClient({ address: s.server.address, namespace: s.namespace, codec });
    const job = await client.enqueue("work", "private");
    assert.equal(await job.result().finally(() => client.close()), "private");
    const { rows } = await s.server.pool.query<{ row: string }>(
      "select job::text as row from baton.job_finished as job where id = $1",
      [job.id],
    );
    assert.doesNotMatch(rows[0]?.row ?? "private", /private/);
  },
  async "ctx.enqueue"(s) {
    await s.serve(async (input, ctx) => (input === 1 ? (await ctx.enqueue("work", 2)).id : input));
    const next = String(await (await s.add(1)).result());
    assert.equal(await s.client.job(next).result(), 2);
  },
  async "job.result()"(s) {
    await s.serve((input) => input ?? fail(), { maxAttempts: 1 });
    assert.equal(await s.client.job((await s.add(1)).id).result(), 1);
    await assert.rejects((await s.add(null)).result(), /no good/);
  },
} satisfies Record<string, Case>;
