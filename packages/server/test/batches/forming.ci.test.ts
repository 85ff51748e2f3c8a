/** Which jobs share a batch, and when it starts. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it } from "node:test";

import { task } from "@baton/sdk";
import { z } from "zod";

import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { aBatchTask, echo, enqueueAll, inputs } from "./a-batch-task.ts";

const key = "${input.tenant}";

describe("a batch", () => {
  const baton = new TestedBaton();

  it("starts when it is full, while the rest waits without a slot and says why", async () => {
    const { made, calls } = aBatchTask({ size: 3, wait: "1h", key });
    const plain = task({ name: randomUUID(), run: () => "plain" });
    await baton.worker({ tasks: [made, plain], slots: 1 });

    const { jobs } = await enqueueAll(
      baton.client,
      made,
      inputs(4, (n) => n === 0),
    );

    await jobs[3]?.result();
    assert.equal(await (await baton.client.enqueue(plain, null)).result(), "plain");
    assert.deepEqual(calls, [[1, 2, 3]]);
    await until(async () => (await jobs[0]?.get())?.holds?.[0]?.kind === "batch_filling");
    assert.deepEqual((await baton.client.tasks.get(made.name)).batch, {
      size: 3,
      waitMs: 3_600_000,
      key,
    });
  });

  it("starts after its wait, although jobs keep arriving", async () => {
    const { made, calls } = aBatchTask({ size: 1_000, wait: "100ms" });
    await baton.worker({ tasks: [made] });

    while (calls.length === 0) await baton.client.enqueue(made, { n: 0 });

    assert.ok(calls.flat().length < 1_000);
  });

  it("groups interleaved keys that were queued before it was declared, the urgent job first", async () => {
    const { made, calls } = aBatchTask({ size: 2, wait: "1h", key });
    await baton.client.tasks.put({ name: made.name });
    await enqueueAll(
      baton.client,
      made,
      inputs(499, (n) => n % 250),
    );
    await baton.client.enqueue(made, { n: 499, tenant: 249 }, { priority: 1 });

    await baton.worker({ tasks: [made], slots: 50 });

    await until(() => calls.flat().length === 500);
    assert.deepEqual(calls, [[499, 249], ...inputs(249).map(({ n }) => [n, n + 250])]);
  });

  it("is cut from a long queue in its order, and halved there too", async () => {
    const { made, calls } = aBatchTask(
      { size: 20 },
      (items, ctx) => {
        if (items.some(({ input }) => input.n === 70)) throw new Error("bad");
        echo(items, ctx);
      },
      { retry: { baseMs: 0 } },
    );
    await baton.worker({ tasks: [made], slots: 2 });

    const { ends } = await enqueueAll(baton.client, made, inputs(305));

    assert.deepEqual(
      await ends(),
      inputs(305).map(({ n }) => (n === 70 ? "Error" : n)),
    );
    assert.deepEqual(
      [...new Set(calls.flat())],
      inputs(305).map(({ n }) => n),
    );
    assert.ok(calls.filter((call) => call.includes(70)).length <= 6);
  });

  it("has one job if that lacks its key", async () => {
    const { made, calls } = aBatchTask({ size: 3, wait: "1h", key });
    await baton.worker({ tasks: [made] });

    const { jobs, ends } = await enqueueAll(baton.client, made, inputs(2));

    await ends();
    assert.deepEqual(calls, [[0], [1]]);
    assert.match(JSON.stringify(await Array.fromAsync(jobs[0]?.logs() ?? [])), /runs alone/);
  });

  it("is bounded in bytes, stored values included", async () => {
    const { made, calls } = aBatchTask({ size: 3 });
    await baton.worker({ tasks: [made] });

    await (
      await enqueueAll(
        baton.client,
        made,
        inputs(3, () => "x".repeat(1_500_000)),
      )
    ).ends();

    assert.deepEqual(new Set(calls), new Set([[0, 1], [2]]));
  });

  it("goes only to a worker that has declared it", async () => {
    const { made } = aBatchTask({ size: 3, wait: "1h" });
    await baton.worker({ tasks: [task({ name: made.name, run: (input) => input })], slots: 1 });
    await (await baton.worker({ tasks: [made] })).drain();

    assert.deepEqual(await (await enqueueAll(baton.client, made, [1, 2])).ends(), [1, 2]);
  });

  it("takes turns with a plain task after a pause", async () => {
    const order: string[] = [];
    const queue = "turns";
    const { made } = aBatchTask({ size: 2 }, (...given) => [order.push("b"), echo(...given)], {
      queue,
    });
    const plain = task({ name: randomUUID(), queue, run: () => order.push("p") });
    await baton.worker({ tasks: [made, plain], slots: 1 });
    await baton.client.queues.pause(queue);
    await enqueueAll(baton.client, made, inputs(6));
    await enqueueAll(baton.client, plain, inputs(3));
    assert.equal(order.length, 0);

    await baton.client.queues.resume(queue);

    await until(() => order.length === 6);
    assert.match(order.join(""), /^(bpbpbp|pbpbpb)$/);
  });

  for (const prefetch of [0, 1]) {
    it(`takes one slot, also after a reconnect, and ends in a drain, with prefetch ${prefetch}`, async () => {
      const gate = Promise.withResolvers<void>();
      const { made, calls } = aBatchTask({ size: 5 }, (...given) =>
        gate.promise.then(() => echo(...given)),
      );
      const worker = await baton.worker({ name: made.name, tasks: [made], slots: 1, prefetch });
      const { jobs } = await enqueueAll(baton.client, made, inputs(20));
      await until(() => calls.length === 1);

      worker.setSlots(2);

      await until(() => calls.length === 2);
      const drained = worker.drain();
      gate.resolve();
      await drained;
      const states = await Promise.all(jobs.map(async (job) => (await job.get()).state));
      assert.deepEqual(
        states,
        inputs(20).map(({ n }) => (n < 10 ? "succeeded" : "queued")),
      );
    });
  }

  for (const [limit, sizes] of [
    [{ count: 3 }, [3, 3, 3, 3]],
    [{ count: 1, counts: "batches" }, [4, 4, 4]],
    [{ rate: { count: 10, perMs: 1_000 }, counts: "batches" }, [4, 4, 4]],
    [{ rate: { count: 600, perMs: 60_000 } }, [4, 4, 4]],
    [{ rate: { count: 10, perMs: 1_000, burst: 3 } }, [3, 3, 3, 3]],
    [{ ordered: true, counts: "batches", sharedAs: "all" }, [4, 4, 4]],
  ] as const) {
    it(`follows the limit ${JSON.stringify(limit)}`, async () => {
      const { made, calls } = aBatchTask({ size: 4, wait: "1h" }, echo, { limits: [limit] });
      await baton.worker({ tasks: [made] });

      await (await enqueueAll(baton.client, made, inputs(12))).ends();

      assert.deepEqual(
        calls.map(({ length }) => length),
        sizes,
      );
      const held = await baton.pool.query(
        "select key from baton.limit_key where in_use > 0 union select key from baton.batch_permit",
      );
      assert.deepEqual(held.rows, []);
    });
  }

  it("keeps its permit when its first item ends early", async () => {
    const gate = Promise.withResolvers<void>();
    const { made, calls } = aBatchTask(
      { size: 2 },
      (...given) => gate.promise.then(() => echo(...given)),
      { limits: [{ count: 1, counts: "batches" }] },
    );
    await baton.worker({
      tasks: [made],
      middleware: [{ run: (input, _, next) => (input === "cached" ? input : next()) }],
    });
    const first = await enqueueAll(baton.client, made, ["cached", { n: 1 }]);
    await first.jobs[0]?.result();

    const later = await baton.client.enqueue(made, { n: 2 });

    await until(async () => (await later.get()).state === "waiting");
    gate.resolve();
    await later.result();
    assert.deepEqual(calls, [[1], [2]]);
  });

  it("has only the first job of each ordered key", async () => {
    const { made, calls } = aBatchTask({ size: 10 }, echo, {
      limits: [{ key, count: 1, ordered: true }],
    });
    await baton.worker({ tasks: [made] });

    await (
      await enqueueAll(
        baton.client,
        made,
        inputs(4, (n) => n % 2),
      )
    ).ends();

    assert.deepEqual(calls, [
      [0, 1],
      [2, 3],
    ]);
  });

  it("has the next jobs of an ordered key in their order, also after failures, if its limit counts batches", async () => {
    const booked: number[] = [];
    const failing = new Set([3, 8, 21]);
    const { made, calls } = aBatchTask(
      { size: 8 },
      (items) => {
        for (const { input, succeed } of items) {
          if (failing.delete(input.n)) throw new Error("busy");
          succeed(booked.push(input.n));
        }
      },
      { limits: [{ key, ordered: true, counts: "batches" }], maxAttempts: 2 },
    );
    await baton.worker({ tasks: [made] });

    await (
      await enqueueAll(
        baton.client,
        made,
        inputs(48, (n) => n % 2),
      )
    ).ends();

    for (const tenant of [0, 1])
      assert.deepEqual(
        booked.filter((n) => n % 2 === tenant),
        inputs(24).map(({ n }) => 2 * n + tenant),
      );
    assert.ok(calls.length <= 24, JSON.stringify(calls));
  });

  it("lets no ordered item overtake one that its validator refuses, under an operator's limit", async () => {
    const booked: number[] = [];
    const made = task({
      name: randomUUID(),
      input: z.object({ n: z.number().refine((n) => n !== 2), tenant: z.number() }),
      batch: { size: 6 },
      run: (items) => items.forEach(({ input, succeed }) => succeed(booked.push(input.n))),
    });
    await baton.worker({ tasks: [made] });
    await baton.client.limits.set({
      name: made.name,
      task: made.name,
      key,
      ordered: true,
      counts: "batches",
    });

    const { jobs } = await enqueueAll(
      baton.client,
      made,
      inputs(6, (n) => n % 2),
    );
    await jobs[5]?.result();
    assert.deepEqual(booked, [0, 1, 3, 5]);

    await until(async () => (await jobs[2]?.get())?.state === "dead");
    await baton.client.limits.skip(jobs[2]?.id ?? "");
    assert.equal(await jobs[4]?.result(), 5);
  });

  it("waits to fill from when its delayed jobs are due, also under a limit", async () => {
    const { made, calls } = aBatchTask({ size: 3, wait: "1h" }, echo, { limits: [{ count: 100 }] });
    await baton.worker({ tasks: [made] });
    const { jobs, ends } = await enqueueAll(baton.client, made, inputs(3), { delay: "2h" });

    for (const job of jobs) {
      await baton.pool.query(
        "update baton.job set created_at = created_at - interval '2h', run_at = baton.clock() where id = $1",
        [job.id],
      );
      await until(async () => (await job.get()).state !== "scheduled");
    }

    await ends();
    assert.deepEqual(calls, [[0, 1, 2]]);
  });

  for (const bad of ["tenant", "${inptu.tenant}"]) {
    it(`with the key ${bad} is refused when its worker starts`, async () => {
      const { made } = aBatchTask({ size: 2, key: bad }, echo, { name: "index" });
      await assert.rejects(
        baton.worker({ tasks: [made] }),
        /task "index": batch.key.*write it like/,
      );
    });
  }
});
