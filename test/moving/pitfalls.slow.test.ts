/** Situations in which other queues have lost, doubled or stalled work. pitfalls.py has them in Python. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { Fatal } from "@baton/sdk";

import { lacksPython } from "../python-environment.ts";
import { aStage } from "../stage.ts";
import { aSharedServer, fail, Scene, WAIT_MS, type Case } from "./a-scene.ts";
import { runPythonCases } from "./python-cases.ts";

const LATER = { delay: "1h" };
const KEY = { uniqueKey: "k" };
const refuse = (): never => {
  throw new Fatal("refused");
};

const PITFALLS: Record<string, Case> = {
  async "deleting an older job leaves the key to the newer job"(s) {
    await s.serve(refuse);
    for (const [now, later] of [
      [KEY, { ...KEY, ...LATER }],
      [{ debounce: { key: "k", delay: "1ms" } }, { debounce: { key: "k", ...LATER } }],
    ]) {
      const older = await s.add(1, now);
      await s.reach(older, "dead");
      const newer = await s.add(2, later);
      await older.delete();
      assert.equal((await s.add(3, later)).id, newer.id);
    }
  },
  async "a key is free after a job that has expired, or was cancelled and deleted"(s) {
    await s.serve();
    await s.reach(await s.add(1, { ...KEY, queue: "idle", queueTimeout: "1ms" }), "dead");
    const cancelled = await s.add(2, { ...KEY, ...LATER });
    await cancelled.cancel();
    await cancelled.delete();
    assert.equal(await (await s.add(3, KEY)).result(), 3);
    const debounced = await s.add(4, { debounce: { key: "k", ...LATER } });
    await debounced.cancel();
    await debounced.delete();
    assert.equal(await (await s.add(5, { debounce: { key: "k", delay: "1ms" } })).result(), 5);
  },
  async "a job that waits for a retry keeps its key, also in another queue"(s) {
    await s.serve(fail, { retry: { baseMs: 3_600_000, jitter: "none" } }, { queues: ["a", "b"] });
    const job = await s.add(1, { ...KEY, queue: "a" });
    await s.reach(job, "scheduled", 1);
    await job.change({ queue: "b", delay: 0 });
    await s.reach(job, "scheduled", 2);
    assert.equal((await s.add(2, { ...KEY, queue: "a" })).id, job.id);
  },
  async "a redrive of a job whose key is in use is refused with a reason"(s) {
    await s.serve(refuse);
    const dead = await s.reach(await s.add(1, KEY), "dead");
    await s.add(2, { ...KEY, ...LATER });
    await assert.rejects(s.client.redrive(dead.id), { code: "unique_conflict" });
  },
  async "a bulk redrive of two jobs with one key skips one, and redrives all others"(s) {
    await s.serve(refuse);
    for (const options of [KEY, KEY, {}]) await s.reach(await s.add(1, options), "dead");
    await s.client.queues.pause("default");
    const { id } = await s.client.bulkChanges.redrive({ task: "work" });
    const { changedCount, skipped } = await s.client.bulkChanges.wait(id);
    assert.deepEqual(
      [changedCount, skipped.map(({ reason }) => reason)],
      [2, ["unique_key_in_use"]],
    );
  },
  async "jobs that are hurried in a paused queue run after the pause, by priority"(s) {
    await s.serve(undefined, {}, { slots: 1, prefetch: 0 });
    await s.client.queues.pause("default");
    await s.add("ready");
    const [low, high] = [
      await s.add("low", { ...LATER, priority: -1 }),
      await s.add("high", LATER),
    ];
    await high.change({ priority: 1 });
    for (const job of [low, high]) await job.change({ delay: 0 });
    assert.deepEqual(s.started, []);
    await s.client.queues.resume("default");
    await low.result();
    assert.deepEqual(s.started, ["high", "ready", "low"]);
  },
  async "a job that is postponed beyond 2^31 ms does not start at its former time"(s) {
    await s.serve(undefined, {}, { slots: 1 });
    await s.client.queues.pause("default");
    const job = await s.add("postponed", { delay: "500ms" });
    await job.change({ delayMs: 2 ** 31 + 1 });
    await s.client.queues.resume("default");
    await (await s.add("later", { delay: "1s" })).result();
    assert.deepEqual([s.started, (await job.get()).state], [["later"], "scheduled"]);
  },
  async "a hook runs for a handler that ignores its timeout, in the only slot"(s) {
    const codes: string[] = [];
    await s.serve(
      () => new Promise(() => undefined),
      {
        maxAttempts: 1,
        attemptTimeout: "100ms",
        cancelGrace: "100ms",
        onFailure: ({ error }) => void codes.push(error.code),
      },
      { slots: 1 },
    );
    await s.add(1);
    await s.until("the hook", () => codes.length > 0);
    assert.deepEqual(codes, ["timed_out"]);
  },
  async "a hook gets the large input of a job with 16 tags that is deleted at once"(s) {
    const told: unknown[] = [];
    await s.serve(refuse, { onFailure: ({ input }) => void told.push(input) });
    const input = "x".repeat(2 * 1024 * 1024);
    const job = await s.add(input, { tags: Array.from({ length: 16 }, (_, n) => `tag-${n}`) });
    await assert.rejects(job.result());
    await s.until("the deletion", () =>
      job.delete().then(
        () => true,
        ({ details }) => {
          assert.equal(details.reason, "hook_unfinished");
          return false;
        },
      ),
    );
    assert.ok(told[0] === input);
  },
  async "a hook is retried under a concurrency limit of the queue, and writes once"(s) {
    await s.client.limits.set({ name: "one", queue: "default", count: 1 });
    await s.serve(refuse, {
      onFailure: {
        retry: { baseMs: 1 },
        async run(_, ctx) {
          await ctx.transaction("mark", s.server.pool, (tx) => s.write(tx, "failed"));
          if (ctx.job.attempt < 3) fail();
        },
      },
    });
    const filter = { tag: `failure-of:${(await s.add(1)).id}`, states: ["succeeded"] } as const;
    await s.until("the hook", async () => (await s.client.listJobs(filter)).jobs.length > 0);
    assert.deepEqual(await s.written(), ["failed"]);
  },
  async "a checkpoint with a NUL or a falsy value reaches the next attempt"(s) {
    await s.serve(async (input, ctx) => {
      if (ctx.job.attempt > 1) return { saved: await ctx.loadCheckpoint() };
      await ctx.saveCheckpoint(input);
      throw new Error("a NUL: \0");
    });
    for (const saved of ["a\0b", 0, false, "", null])
      assert.deepEqual(await (await s.add(saved)).result(), { saved });
  },
  async "a transaction that swallows an SQL error does not count as committed"(s) {
    await s.serve((_, ctx) =>
      ctx.transaction("book", s.server.pool, async (tx) => {
        await s.write(tx, `attempt ${ctx.job.attempt}`);
        if (ctx.job.attempt === 1) await tx.query("select 1 / 0").catch(() => undefined);
      }),
    );
    await (await s.add(1)).result();
    assert.deepEqual(await s.written(), ["attempt 2"]);
  },
  async "a job that a transaction submits exists once, and not after a rollback"(s) {
    await s.serve(async (input, ctx) => {
      if (input !== "parent") return;
      await ctx.transaction("submit", s.server.pool, async (tx) => {
        await s.client.enqueue("work", `child ${ctx.job.attempt}`, { tx });
        if (ctx.job.attempt === 1) fail();
      });
      if (ctx.job.attempt === 2) fail();
    });
    await (await s.add("parent")).result();
    await s.until("the child", () => s.started.includes("child 2"));
    assert.equal((await s.client.listJobs({ queue: "default" })).jobs.length, 2);
  },
  async "a job that was lost too often survives a loss after its redrive"(s) {
    await (await s.serve()).drain();
    const job = await s.add(1);
    const lose = async (attempt: number) => {
      const worker = await s.serve(() => new Promise(() => undefined));
      await s.until("a start", () => s.started.length === attempt);
      await worker.stop();
    };
    for (let attempt = 1; attempt <= 10; attempt += 1) await lose(attempt);
    assert.equal((await s.reach(job, "dead")).error?.code, "lost_too_often");
    await s.client.redrive(job.id);
    await lose(11);
    await s.serve();
    assert.equal((await s.reach(job, "succeeded")).attempt, 12);
  },
};

for (const { name, backlogCount, delayMs } of [
  { name: "on an idle server", backlogCount: 0, delayMs: 0 },
  { name: "with a backlog and a slow database", backlogCount: 2_000, delayMs: 10 },
]) {
  it(name, { concurrency: 4 }, async (t) => {
    const server = await aSharedServer(aStage(t));
    server.slowDown(delayMs);
    await Promise.all([
      t.test("in Python", { skip: lacksPython() }, async (one) => {
        await runPythonCases(one, "pitfalls.py", server, { BACKLOG_COUNT: String(backlogCount) });
      }),
      ...Object.entries(PITFALLS).map(([title, run]) =>
        t.test(title, { timeout: 3 * WAIT_MS }, async (one) => {
          const scene = new Scene(aStage(one), server);
          await scene.client.tasks.put({ name: "work" });
          const backlog = Array.from({ length: backlogCount }, (_, n) => n);
          if (backlogCount > 0)
            await scene.client.enqueueMany("work", backlog, (n) => ({
              queue: "backlog",
              uniqueKey: `backlog-${String(n)}`,
            }));
          await run(scene);
        }),
      ),
    ]);
  });
}
