import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { Fatal, type EnqueueOptions, type Task } from "@baton/sdk";
import { task as defineTask, type JobKey } from "@baton/sdk";

import { runInProcess } from "../cli-in-process.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aManagedServer, type ManagedServer } from "./a-managed-server.ts";

describe("the keys of jobs", () => {
  const cleanup = suiteCleanup();
  let baton: ManagedServer;
  before(async () => {
    baton = await aManagedServer(cleanup);
  });

  const twoTasks = async () => [await baton.aTask(), await baton.aTask()] as const;
  const countOf = async ({ name }: Task<unknown>) =>
    (await baton.client.listJobs({ task: name })).jobs.length;
  const bulk = (
    task: Task<unknown>,
    all: readonly EnqueueOptions[],
    inputOf = (index: number) => index,
  ) =>
    baton.client.enqueueMany(
      all.map((options, index) => ({ task, input: inputOf(index), options })),
    );
  /** For each job, the index of the first one with its id. */
  const firstsOf = (jobs: readonly { readonly id: string }[]) =>
    jobs.map(({ id }) => jobs.findIndex((one) => one.id === id));

  const sources: Readonly<
    Record<string, (task: Task<unknown>, uniqueKey: string) => Promise<unknown>>
  > = {
    "a client": (task, uniqueKey) => baton.client.enqueue(task, 1, { uniqueKey }),
    "a fetch client": (task, uniqueKey) => baton.fetchClient.enqueue(task.name, 1, { uniqueKey }),
    "a bulk": (task, uniqueKey) => bulk(task, [{ uniqueKey }, { uniqueKey }]),
    "a stream": (task, uniqueKey) => baton.client.submitStream([{ task, options: { uniqueKey } }]),
    "the outbox": async (task, uniqueKey) => {
      const tx = await baton.pool.connect();
      await tx.query("begin");
      await baton.client.enqueue(task, 1, { uniqueKey, tx });
      await tx.query("commit").finally(() => tx.release());
      await until(
        async () => (await baton.pool.query("select from baton_outbox.entry")).rowCount === 0,
      );
    },
    "a handler": async ({ name }, uniqueKey) => {
      const parent = defineTask({
        name: `parent-${name}`,
        run: async (_input: unknown, ctx) => void (await ctx.enqueue(name, 1, { uniqueKey })),
      });
      const worker = await baton.worker({ tasks: [parent] });
      await (await baton.client.enqueue(parent, null)).result();
      await worker.stop();
    },
    "a subscription": async ({ name }, uniqueKey) => {
      await baton.client.appEvents.subscribe({ event: name, task: name, uniqueKey });
      await baton.client.emit(name, 1);
    },
    "a task's declaration": async ({ name }, uniqueKey) => {
      await baton.client.holds.pause("task", name);
      await baton.worker({
        tasks: [defineTask({ name, on: { event: name, uniqueKey }, run: () => 1 })],
      });
      await baton.client.emit(name, 1);
    },
    "the CLI": ({ name }, key) =>
      runInProcess(["submit", name, "1", "--unique-key", key], {
        env: { BATON_ADDRESS: baton.address },
      }),
  };
  for (const [source, submit] of Object.entries(sources)) {
    it(`gives each task its own unique key, for jobs from ${source}`, async () => {
      const [thumbnail, metadata] = await twoTasks();
      await baton.client.enqueue(thumbnail, 1, { uniqueKey: source, uniqueScope: "namespace" });

      for (const task of [thumbnail, metadata, metadata]) await submit(task, source);

      assert.deepEqual([await countOf(thumbnail), await countOf(metadata)], [1, 1]);
    });
  }

  it("keeps one job of a task and key while callers with both scopes race", async () => {
    const task = await baton.aTask();
    const keys = Array.from({ length: 30 }, (_, index) => `race-${index}`);

    await Promise.all(
      keys.flatMap((uniqueKey, index) => {
        const scopes = ["task", "namespace"] as const;
        return (index % 2 === 0 ? scopes : scopes.toReversed()).map((uniqueScope) =>
          baton.client.enqueue(task.name, 1, { uniqueKey, uniqueScope }),
        );
      }),
    );

    assert.equal(await countOf(task), keys.length);
  });

  it("returns another task's job if both have the scope namespace", async () => {
    const [one, other] = await twoTasks();
    const shared = { uniqueKey: "shared", uniqueScope: "namespace" } as const;
    const first = await baton.client.enqueue(one, 1, shared);

    const second = await baton.client.enqueue(other, 1, shared);

    assert.deepEqual([second.id, second.isDuplicate], [first.id, true]);
  });

  it("does not let a task's own key swallow a job with the scope namespace", async () => {
    const [one, other] = await twoTasks();
    await baton.client.enqueue(one, 1, { uniqueKey: "own" });

    const job = await baton.client.enqueue(other, 1, {
      uniqueKey: "own",
      uniqueScope: "namespace",
    });

    assert.equal(job.isDuplicate, false);
  });

  it("refuses an idempotency key of another task, and accepts a retry with another scope", async () => {
    const [one, other] = await twoTasks();
    const keys = { idempotencyKey: "once", uniqueKey: "once" };
    const first = await baton.client.enqueue(one, 1, { ...keys, uniqueScope: "namespace" });

    await assert.rejects(baton.client.enqueue(other, 1, keys), { code: "idempotency_conflict" });
    assert.equal((await baton.client.enqueue(one, 1, keys)).id, first.id);
  });

  it("redrives a job unless a job of its own task has its key", async () => {
    const run = () => {
      throw new Fatal("no");
    };
    const [one, other] = [await baton.aTask({ run }), await baton.aTask({ run })];
    const worker = await baton.worker({ tasks: [one, other] });
    const dead = await baton.client.enqueueMany(
      [one, other].map((task) => ({ task, options: { uniqueKey: "dead", tags: ["dead"] } })),
    );
    await dead.settled();
    await worker.stop();
    await baton.client.enqueue(one.name, 1, { uniqueKey: "dead" });

    await assert.rejects(baton.client.redrive(dead[0]?.id ?? ""), { code: "unique_conflict" });
    assert.equal((await baton.client.redriveMany({ tag: "dead" })).redrivenCount, 1);
    assert.equal((await dead[1]?.get())?.state, "queued");
  });

  it("deduplicates a bulk by unique keys, also against an earlier job", async () => {
    const task = await baton.aTask();
    const earlier = await baton.client.enqueue(task, 9, { uniqueKey: "c" });

    const jobs = await bulk(
      task,
      ["a", "b", "a", "c", "c"].map((uniqueKey) => ({ uniqueKey, delay: "1h" })),
    );

    assert.deepEqual(firstsOf([...jobs, earlier]), [0, 1, 0, 3, 3, 3]);
    assert.deepEqual(
      [...jobs].map(({ isDuplicate }) => isDuplicate),
      [false, false, true, true, true],
    );
    assert.deepEqual([jobs[2]?.state, (await jobs[2]?.get())?.input], ["scheduled", 0]);
  });

  it("takes 10,000 jobs with one key", async () => {
    const task = await baton.aTask();

    await bulk(
      task,
      Array.from({ length: 10_000 }, () => ({ uniqueKey: "many" })),
    );

    assert.equal(await countOf(task), 1);
  });

  it("deduplicates a bulk by idempotency keys, and refuses it for a conflict", async () => {
    const task = await baton.aTask();
    const twice = (options: EnqueueOptions) => [options, options];

    const jobs = await bulk(task, twice({ idempotencyKey: "same" }), () => 1);
    await assert.rejects(
      bulk(task, twice({ idempotencyKey: "differs" })),
      /index 1: The idempotency key/,
    );
    await assert.rejects(
      bulk(task, twice({ uniqueKey: "u", onConflict: "reject" })),
      /index 1: The unique key/,
    );

    assert.deepEqual([firstsOf(jobs), await countOf(task)], [[0, 0], 1]);
  });

  for (const isInBulk of [false, true])
    it(`answers a repeated submit with the job that its unique key found (in one bulk: ${isInBulk})`, async () => {
      const task = await baton.aTask();
      const options = { uniqueKey: "found", idempotencyKey: task.name };
      const [first] = await bulk(
        task,
        [{ uniqueKey: "found" }, ...(isInBulk ? [options] : [])],
        () => 1,
      );
      await baton.client.enqueue(task, 1, options);
      await first?.cancel();

      const again = await baton.client.enqueue(task, 1, options);

      assert.deepEqual([again.id, again.isDuplicate, await countOf(task)], [first?.id, true, 1]);
    });

  it("refuses a submit whose unique key belongs to a job that is being cancelled", async () => {
    const [started, stopped] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const task = defineTask({
      name: "slow-to-stop",
      run: async (_input: number, ctx) => {
        started.resolve();
        await stopped.promise;
        ctx.signal.throwIfAborted();
      },
    });
    const worker = await baton.worker({ tasks: [task] });
    const wrong = await baton.client.enqueue(task, 1, { uniqueKey: "order" });
    await started.promise;
    await wrong.cancel();
    const replace = () => baton.client.enqueue(task, 2, { uniqueKey: "order" });

    const refusal = await replace().catch(String).finally(stopped.resolve);

    assert.match(JSON.stringify(refusal), /is being cancelled/);
    await wrong.result().catch(String);
    assert.equal((await replace()).isDuplicate, false);
    await worker.stop();
  });

  it("gives a debounced job the last input of its bulk, also when a commit is lost", async () => {
    const task = await baton.aTask();
    const debounce = { key: "page", delay: "1h" } as const;
    const wasLost = baton.loseCommitOf(/insert into baton\.debounce/);

    const jobs = await bulk(task, [
      { debounce, idempotencyKey: "early" },
      { debounce },
      { debounce },
    ]);
    const again = await baton.client.enqueue(task, 0, { debounce, idempotencyKey: "early" });

    assert.deepEqual(
      [wasLost(), firstsOf([...jobs, again]), (await again.get()).input],
      [true, [0, 0, 0, 0], 2],
    );
  });

  it("does not count a repeated key against a limit that drops jobs", async () => {
    const task = await baton.aTask({ limits: [{ count: 2, whenFull: "drop" }] });

    const jobs = await bulk(
      task,
      ["a", "a", "b"].map((uniqueKey) => ({ uniqueKey })),
    );

    assert.deepEqual(
      [...jobs].map(({ state }) => state),
      ["queued", "queued", "queued"],
    );
  });

  it("refuses a bulk in which a key would return a job that the same bulk replaces", async () => {
    const task = await baton.aTask({ limits: [{ count: 1, whenFull: "replace" }] });

    await assert.rejects(
      bulk(
        task,
        ["a", "b", "a"].map((uniqueKey) => ({ uniqueKey })),
      ),
      /index 2: A full limit has cancelled/,
    );

    assert.equal(await countOf(task), 0);
  });

  for (const name of ["client", "fetchClient"] as const) {
    it(`finds and cancels a job by each kind of key, with the ${name}`, async () => {
      const [task, other] = await twoTasks();
      const key = `Łódź & ${name}`;
      const find = (of: Task<unknown>, by: JobKey) =>
        name === "client" ? baton.client.findJob(of, by) : baton.fetchClient.findJob(of, by);
      const keyed = await baton.client.enqueue(task.name, 1, {
        uniqueKey: key,
        idempotencyKey: key,
      });
      const debounced = await baton.client.enqueue(task, 1, { debounce: { key, delay: "1h" } });
      const keys = [{ uniqueKey: key }, { idempotencyKey: key }, { debounceKey: key }];
      const idsOf = (of: Task<unknown>) =>
        Promise.all(keys.map(async (by) => (await find(of, by))?.id));
      assert.deepEqual(await idsOf(task), [keyed.id, keyed.id, debounced.id]);
      assert.deepEqual(await idsOf(other), [undefined, undefined, undefined]);

      await (await find(task, { uniqueKey: key }))?.cancel();
      await (await find(task, { debounceKey: key }))?.cancel();

      assert.deepEqual(await idsOf(task), [undefined, keyed.id, undefined]);
      for (const bad of [
        {},
        { uniqueKey: "" },
        { uniqueKey: "a", debounceKey: "a" },
        { key: "a" },
        { uniqueKey: "\0" },
        "a",
      ])
        await assert.rejects(find(task, bad as JobKey), { code: "invalid_argument" });
    });
  }
});
