/** Equivalents for submitting jobs, and for their keys. */
import assert from "node:assert/strict";

import { task } from "@baton/sdk";
import { z } from "zod";

import { fail, type Case } from "./a-scene.ts";

export const SUBMIT_CASES = {
  async enqueue(s) {
    await s.serve(undefined, {}, { slots: 1 });
    await s.client.queues.pause("default");
    const jobs = [await s.add(1), await s.add(2), await s.add(3)];
    await s.client.queues.resume("default");
    assert.deepEqual(await Promise.all(jobs.map((job) => job.result())), [1, 2, 3]);
    assert.deepEqual(s.started, [1, 2, 3]);
  },
  async enqueueMany(s) {
    await s.serve(undefined, {}, { queues: ["a", "b"] });
    const one = (input: number, options: object) => ({ task: "work", input, options });
    await assert.rejects(s.client.enqueueMany([one(0, {}), { task: "unknown", input: 0 }]));
    const keyed = { queue: "b", uniqueKey: "k" };
    const jobs = await s.client.enqueueMany([one(1, { queue: "a" }), one(2, keyed), one(3, keyed)]);
    assert.deepEqual(await jobs.results(), [1, 2, 2]);
    assert.equal((await s.client.listJobs({})).jobs.length, 2);
  },
  async "{ tx }"(s) {
    await s.serve();
    const tx = await s.server.pool.connect();
    const submit = async (end: string) => {
      await tx.query("begin");
      const job = await s.client.enqueue("work", end, { tx });
      await tx.query(end);
      return job;
    };
    const [rolledBack, committed] = [await submit("rollback"), await submit("commit")];
    tx.release();
    await committed.result();
    await assert.rejects(rolledBack.result());
    assert.deepEqual(s.started, ["commit"]);
  },
  async delay(s) {
    await s.serve(() => Date.now());
    const earliestMs = Date.now() + 400;
    assert.ok(Number(await (await s.add(1, { delay: "400ms" })).result()) >= earliestMs);
  },
  async runAt(s) {
    await s.serve(() => Date.now());
    const runAt = new Date(Date.now() + 400);
    assert.ok(Number(await (await s.add(1, { runAt })).result()) >= runAt.getTime());
  },
  async priority(s) {
    await s.serve(undefined, {}, { slots: 1 });
    await s.client.queues.pause("default");
    const last = await s.add(-10, { priority: -10 });
    for (const priority of [-5, undefined, 5]) await s.add(priority ?? "none", { priority });
    await s.client.queues.resume("default");
    await last.result();
    assert.deepEqual(s.started, [5, "none", -5, -10]);
  },
  async queues(s) {
    await s.serve(undefined, {}, { queues: ["mail"] });
    const other = await s.add("other", { queue: "other" });
    await (await s.add("mail", { queue: "mail" })).result();
    assert.deepEqual([s.started, (await other.get()).state], [["mail"], "queued"]);
  },
  async "options of the task"(s) {
    await s.serve(fail, { maxAttempts: 2 });
    assert.equal((await s.reach(await s.add(1), "dead")).attempt, 2);
    assert.equal((await s.reach(await s.add(2, { maxAttempts: 1 }), "dead")).attempt, 1);
  },
  async tags(s) {
    await s.serve((_, ctx) => ctx.job.tags);
    await s.add(1);
    const job = await s.add(2, { tags: ["user:7"] });
    assert.deepEqual(await job.result(), ["user:7"]);
    const found = await Array.fromAsync(s.client.jobs({ tag: "user:7" }), ({ id }) => id);
    assert.deepEqual(found, [job.id]);
  },
  async validator(s) {
    const typed = task({ name: "work", input: z.object({ n: z.number() }), run: ({ n }) => n });
    await s.worker({ tasks: [typed] });
    await assert.rejects(s.add({ n: "one" }), { code: "invalid_input" });
    assert.equal(await (await s.add({ n: 1 })).result(), 1);
  },
  async uniqueKey(s) {
    await s.serve(async (input, ctx) => (await s.hold(input, ctx)) ?? fail(), { maxAttempts: 1 });
    await s.worker({ tasks: [task({ name: "other", run: () => "other" })], queues: ["default"] });
    const key = { uniqueKey: "k" };
    const first = await s.add(1, { ...key, delay: "1h" });
    assert.equal((await s.add(2, { ...key, queue: "another" })).id, first.id);
    await first.change({ delay: 0 });
    await s.reach(first, "running");
    const repeat = await s.add(3, key);
    assert.deepEqual([repeat.id, repeat.isDuplicate], [first.id, true]);
    assert.equal(await (await s.client.enqueue("other", null, key)).result(), "other");
    s.release();
    await first.result();
    await s.reach(await s.add(null, key), "dead");
    await (await s.add(4, key)).result();
    assert.deepEqual(s.started, [1, null, 4]);
  },
  async idempotencyKey(s) {
    await s.serve();
    const key = { idempotencyKey: "k" };
    const first = await s.add(1, key);
    await first.result();
    assert.equal((await s.add(1, key)).id, first.id);
    await assert.rejects(s.add(2, key), { code: "idempotency_conflict" });
    await first.delete();
    assert.equal((await s.add(1, key)).isDuplicate, true);
    assert.deepEqual(s.started, [1]);
  },
  async debounce(s) {
    await s.serve(s.hold);
    const add = (input: number, delay: string) => s.add(input, { debounce: { key: "k", delay } });
    const first = await add(1, "1h");
    assert.equal((await add(2, "1ms")).id, first.id);
    await s.reach(first, "running");
    await add(3, "1ms");
    const last = await add(4, "1ms");
    s.release();
    await last.result();
    assert.deepEqual(s.started, [2, 4]);
  },
  async "schedules.put"(s) {
    await s.serve();
    const schedule = { name: "often", task: "work", input: "tick" };
    await s.client.schedules.put({ ...schedule, cron: "0 3 1 1 *", timeZone: "Europe/Lisbon" });
    await s.client.schedules.put({ ...schedule, every: "1s" });
    await s.until("two ticks", () => s.started.length >= 2);
    assert.equal((await Array.fromAsync(s.client.schedules.list({}))).length, 1);
    await s.client.schedules.delete("often");
    assert.deepEqual(await Array.fromAsync(s.client.schedules.list({})), []);
  },
  async emit(s) {
    const heard: string[] = [];
    const listener = (name: string) =>
      task({ name, on: "placed", run: (order: number) => void heard.push(`${name} ${order}`) });
    await s.worker({ tasks: [listener("mail"), listener("index")] });
    assert.equal((await s.client.emit("placed", 7, { id: "7" })).subscriberCount, 2);
    assert.equal((await s.client.emit("placed", 7, { id: "7" })).isDuplicate, true);
    await s.until("both subscribers", () => heard.length === 2);
    assert.deepEqual(heard.toSorted(), ["index 7", "mail 7"]);
  },
} satisfies Record<string, Case>;
