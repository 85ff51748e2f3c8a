/** The laws of automatic prefetch and of lent slots. Both are forced on, so that no result depends on the machine's speed. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { durable, task } from "@baton/sdk";
import * as fc from "fast-check";

import { SlotLending } from "../../../sdk/src/worker/slot-lending.ts";
import { PrefetchBuffer } from "../../src/engine/workers/dispatch/prefetch-buffer.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { SEED } from "../seed.ts";
import { until } from "../until.ts";

const numbers = (count: number) => Array.from({ length: count }, (_, n) => n);

/** @returns how many jobs were prefetched */
function prefetchAlways(t: TestContext, window = 4) {
  t.mock.getter(PrefetchBuffer.prototype, "window", () => window);
  t.mock.method(SlotLending.prototype, "lentSlots", () => 20);
  const { mock } = t.mock.method(PrefetchBuffer.prototype, "add");
  return () => mock.callCount();
}

describe("a default worker", () => {
  const baton = new TestedBaton();

  it("starts jobs exactly as a priority queue without prefetch does, each in its first attempt", async (t) => {
    const prefetchedCount = prefetchAlways(t, 2);
    const { client } = baton;
    const actions = fc.array(
      fc.tuple(
        fc.constantFrom("submit", "submit", "submit", "finish", "finish", "cancel", "pause"),
        fc.nat(5),
      ),
      { minLength: 50, maxLength: 50 },
    );
    for (const [round, story] of (await fc.sample(actions, { seed: SEED, numRuns: 4 })).entries()) {
      const [free, pausable] = [`free-${round}`, `pausable-${round}`];
      const started: { name: string; finish: (value?: unknown) => void }[] = [];
      const gated = task({
        name: "gated",
        run: (_, { job }) =>
          new Promise((finish) => started.push({ name: `${job.id} ${job.attempt}`, finish })),
      });
      const worker = await baton.worker({ tasks: [gated], queues: [free, pausable], slots: 1 });
      const waiting: { id: string; priority: number; queue: string }[] = [];
      const expected: string[] = [];
      let [isBusy, isPaused] = [false, false];
      for (const [action, n] of story) {
        if (action === "submit") {
          const options = { priority: n % 3, queue: n < 3 ? free : pausable };
          waiting.push({ ...options, id: (await client.enqueue(gated, null, options)).id });
          waiting.sort((a, b) => b.priority - a.priority);
        } else if (action === "cancel") {
          for (const { id } of waiting.splice(n % 2, 1)) await client.job(id).cancel();
        } else if (action === "pause") {
          isPaused = !isPaused;
          await client.queues[isPaused ? "pause" : "resume"](pausable);
        } else {
          started.at(-1)?.finish();
          isBusy = false;
        }
        const isOpen = !isPaused;
        const next = waiting.findIndex(({ queue }) => isOpen || queue === free);
        if (isBusy || next < 0) continue;
        isBusy = true;
        expected.push(`${waiting.splice(next, 1)[0]?.id} 1`);
        await until(() => started.length >= expected.length);
        assert.deepEqual(
          started.map(({ name }) => name),
          expected,
          `seed ${SEED}: ${story.join(" ")}`,
        );
      }
      const drained = worker.drain();
      await until(
        async () =>
          (await client.workers()).some(({ state }) => state === "draining") ||
          worker.state === "stopped",
      );
      started.at(-1)?.finish();
      await drained;

      const jobs = await Array.fromAsync(client.jobs({ task: "gated" }));
      const others = jobs.filter(
        ({ id, queue }) => queue.endsWith(`-${round}`) && !expected.includes(`${id} 1`),
      );
      assert.deepEqual(
        others.map(({ state, attempt }) => [state, attempt]),
        others.map(({ id }) => [waiting.some((job) => job.id === id) ? "queued" : "cancelled", 0]),
      );
    }
    assert.ok(prefetchedCount() > 0);
  });

  it("leaves its prefetched jobs to another worker while a handler hangs", async (t) => {
    const prefetchedCount = prefetchAlways(t);
    const gate = Promise.withResolvers<number>();
    t.after(() => gate.resolve(0));
    const mixed = task({
      name: "mixed",
      run: (n: number, { job }) => (n === 0 ? gate.promise : job.attempt),
    });
    await baton.worker({ tasks: [mixed], slots: 1 });
    const [, ...short] = await baton.client.enqueueMany(mixed, numbers(5));
    await until(() => prefetchedCount() >= 4);

    await baton.worker({ tasks: [mixed] });

    assert.deepEqual(await Promise.all(short.map((job) => job.result())), [1, 1, 1, 1]);
  });

  it("returns jobs without an attempt that have reached it before it drains", async () => {
    const gate = Promise.withResolvers<void>();
    const attempts: number[] = [];
    const held = task({
      name: "held",
      limits: [{ count: 3 }],
      run: (_, { job }) => Promise.resolve(attempts.push(job.attempt)).then(() => gate.promise),
    });
    const worker = await baton.worker({ tasks: [held], slots: 1, prefetch: 2 });
    const jobs = await baton.client.enqueueMany(held, numbers(3));
    await until(() => attempts.length === 1);

    void worker.drain();
    await baton.worker({ tasks: [held] });

    await until(() => attempts.length === 3);
    gate.resolve();
    await jobs.results();
    assert.deepEqual(attempts, [1, 1, 1]);
  });

  for (const [name, settings, options] of [
    ["with a rate", { limits: [{ rate: { count: 1_000, perMs: 1_000 } }] }, {}],
    ["that take two slots", { slots: 2 }, {}],
    ["with prefetch 0", {}, { prefetch: 0 }],
  ] as const) {
    it(`gets no jobs ahead ${name}`, async (t) => {
      const prefetchedCount = prefetchAlways(t);
      const plain = task({ name, ...settings, run: () => null });
      await baton.worker({ tasks: [plain], slots: 2, ...options });

      await (await baton.client.enqueueMany(plain, numbers(10))).results();

      assert.equal(prefetchedCount(), 0);
    });
  }

  it("has more functions than slots, but never runs more steps and handlers", async (t) => {
    prefetchAlways(t);
    const seen = { running: 0, runningMax: 0, openMax: 0, count: 0 };
    const open = new Set<number>();
    const work = async () => {
      seen.count += 1;
      seen.runningMax = Math.max(seen.runningMax, (seen.running += 1));
      for (const _ of numbers(seen.count % 7)) await nextTurn();
      seen.running -= 1;
    };
    const beside = task({ name: "beside", run: work });
    const steps = durable({
      name: "steps",
      run: async (n: number, ctx) => {
        seen.openMax = Math.max(seen.openMax, open.add(n).size);
        for (const step of numbers(4))
          await ctx.step(`s${step}`, work, step === 2 ? { compensate: work } : {});
        open.delete(n);
      },
    });
    await baton.worker({ tasks: [beside], workflows: [steps], slots: 2, prefetch: "auto" });

    const runs = await Promise.all(numbers(30).map((n) => baton.client.runs.start(steps, n)));
    await until(() => seen.count > 30);
    const jobs = await baton.client.enqueueMany(beside, numbers(20), { priority: 1 });

    await Promise.all([...runs, ...jobs].map((one) => one.result()));
    assert.deepEqual([seen.runningMax, seen.count, seen.openMax > 2], [2, 140, true]);
  });

  it("runs one function at a time if its user has set one slot", async (t) => {
    prefetchAlways(t);
    let page = -1;
    const scrape = durable({
      name: "scrape",
      run: async (n: number, ctx) => {
        await ctx.step("open", () => (page = n));
        return ctx.step("read", () => page);
      },
    });
    await baton.worker({ workflows: [scrape], slots: 1 });

    const runs = await Promise.all(numbers(30).map((n) => baton.client.runs.start(scrape, n)));

    assert.deepEqual(await Promise.all(runs.map((run) => run.result())), numbers(30));
  });

  it("hands a function to another worker when its lent slot stays taken", async (t) => {
    prefetchAlways(t);
    const gate = Promise.withResolvers<void>();
    t.after(() => gate.resolve());
    const ran: string[] = [];
    const lender = durable({
      name: "lender",
      run: async (hangs: boolean, ctx) => {
        if (hangs)
          return ctx.step("hang", () => Promise.resolve(ran.push("hang")).then(() => gate.promise));
        for (let n = 0, isOver = false; !isOver; n += 1)
          isOver = await ctx.step(`s${n}`, () => ran.push(`s${n}`) > 0 && ran.includes("hang"));
        return undefined;
      },
    });
    await baton.worker({ workflows: [lender], slots: 1, prefetch: "auto" });
    const first = await baton.client.runs.start(lender, false);
    await baton.client.runs.start(lender, true);
    await until(() => ran.includes("hang"));

    await baton.worker({ workflows: [lender] });

    await first.result();
    assert.deepEqual(ran, [...new Set(ran)]);
  });
});
