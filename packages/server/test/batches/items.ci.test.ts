/** What happens to one item of a batch happens to no other. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, it } from "node:test";

import { durable, Fatal, secret, task, type BatchItem } from "@baton/sdk";
import { z } from "zod";

import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { aBatchTask, echo, enqueueAll, inputs } from "./a-batch-task.ts";

describe("an item", () => {
  const baton = new TestedBaton({ BATON_SECRETS_KEY: "ab".repeat(32) });

  it("gets only its own outcome", async () => {
    const made = task({
      name: "outcomes",
      input: z.number().refine((n) => n >= 0),
      maxAttempts: 1,
      batch: { size: 10 },
      run(items) {
        const reused = { n: 0 };
        for (const { input, succeed, fail } of items.reverse()) {
          if (input <= 2) succeed(Object.assign(reused, { n: input }));
          if (input === 2 || input === 3) fail(new RangeError("no"));
          if (input === 4) succeed(1n);
        }
      },
    });
    await baton.worker({ tasks: [made] });

    const { ends } = await enqueueAll(baton.client, made, [-1, 0, 1, 2, 3, 4, 5]);

    assert.deepEqual(await ends(), [
      "invalid_input",
      { n: 0 },
      { n: 1 },
      "outcome_conflict",
      "RangeError",
      "invalid_result",
      "outcome_missing",
    ]);
  });

  for (const [error, maxAttempts, aloneCount] of [
    [new Fatal("bad", { code: "Error" }), 1, 1],
    [new Error("bad"), 3, 3],
  ] as const) {
    it(`that makes its batch throw ${error.name} is the only one of 100 to die`, async () => {
      const { made, calls } = aBatchTask(
        { size: 100, wait: "1h" },
        (items, ctx) => {
          if (items.some(({ input }) => input.n === 0)) throw error;
          echo(items, ctx);
        },
        { maxAttempts },
      );
      await baton.worker({ tasks: [made] });

      const { ends } = await enqueueAll(baton.client, made, inputs(100));

      assert.deepEqual(
        await ends(),
        inputs(100).map(({ n }) => n || "Error"),
      );
      const sizes = calls.filter((call) => call.includes(0)).map(({ length }) => length);
      assert.equal(sizes.filter((size) => size === 1).length, aloneCount);
      assert.ok(sizes.length <= 7 + aloneCount);
    });
  }

  it("is retried after a handler has left out its whole batch", async () => {
    const { made } = aBatchTask(
      { size: 2 },
      (items, ctx) =>
        echo(
          items.filter(({ job }) => job.attempt > 1),
          ctx,
        ),
      { maxAttempts: 2 },
    );
    await baton.worker({ tasks: [made] });

    const { ends } = await enqueueAll(baton.client, made, inputs(2));

    assert.deepEqual(await ends(), [0, 1]);
  });

  it("is not repeated by a handler that cannot give an outcome", async () => {
    const calls: number[][] = [];
    const made = task({
      name: "silent",
      batch: { size: 2 },
      run: (items: BatchItem<{ n: number }>[]) =>
        void calls.push(items.map((item) => item.input.n)),
    });
    await baton.worker({ tasks: [made] });

    const { ends } = await enqueueAll(baton.client, made, inputs(2));

    assert.deepEqual([await ends(), calls], [["outcome_missing", "outcome_missing"], [[0, 1]]]);
  });

  it("keeps an outcome from before a throw, while the others back off together", async () => {
    const { made } = aBatchTask(
      { size: 3 },
      ([first]) => {
        first?.succeed();
        throw new Error("down");
      },
      { retry: { baseMs: 86_400_000, maxMs: 86_400_000 } },
    );
    await baton.worker({ tasks: [made] });

    const { jobs } = await enqueueAll(baton.client, made, inputs(3));

    await jobs[0]?.result();
    // The success can commit before the two retries do.
    const readAll = () => Promise.all(jobs.map((job) => job.get()));
    await until(async () => (await readAll()).every(({ state }) => state !== "running"));
    const [, second, third] = await readAll();
    assert.deepEqual(
      [second?.state, second?.failureCount, second?.runAt],
      ["scheduled", 0, third?.runAt],
    );
  });

  it("that hangs is the only one to time out, and what was done before is not repeated", async () => {
    const { made, calls } = aBatchTask(
      { size: 3 },
      async (items) => {
        for (const item of items) {
          if (item.input.n === 1) await Promise.withResolvers().promise;
          item.succeed(item.input.n);
        }
      },
      { attemptTimeoutMs: 200, cancelGraceMs: 0 },
    );
    await baton.worker({ tasks: [made], slots: 1 });

    assert.deepEqual(await (await enqueueAll(baton.client, made, inputs(3))).ends(), [
      0,
      "timed_out",
      2,
    ]);
    assert.equal(calls.flat().filter((n) => n === 0).length, 1);
  });

  it("that is cancelled stays with its batch, and succeeds if its work was done", async () => {
    const gate = Promise.withResolvers<void>();
    const { made, calls } = aBatchTask(
      { size: 3 },
      async (items, ctx) => {
        await gate.promise;
        for (const item of items.slice(1)) item.succeed([item.signal.aborted, ctx.signal.aborted]);
      },
      { cancelGraceMs: 0 },
    );
    await baton.worker({ tasks: [made] });
    const { jobs, ends } = await enqueueAll(baton.client, made, inputs(3));
    await until(() => calls.length === 1);

    for (const job of jobs.slice(0, 2)) await job.cancel();

    await until(
      async () => (await baton.pool.query("select from baton.overdue_attempt")).rowCount === 2,
    );
    gate.resolve();
    assert.deepEqual(await ends(), ["cancelled", [true, false], [false, false]]);
  });

  it("is not cancelled by the rethrown abort of another", async () => {
    const { made, calls } = aBatchTask({ size: 2 }, async (items) => {
      for (const { input, signal, succeed } of items) {
        if (input.n === 0) await once(signal, "abort");
        signal.throwIfAborted();
        succeed(input.n);
      }
    });
    await baton.worker({ tasks: [made] });
    const { jobs, ends } = await enqueueAll(baton.client, made, inputs(2));
    await until(() => calls.length === 1);

    await jobs[0]?.cancel();

    assert.deepEqual(await ends(), ["cancelled", 1]);
  });

  it("does not show the secret of another", async () => {
    const { made, calls } = aBatchTask({ size: 2 }, (items, ctx) => {
      const said = `with ${String(items[1]?.input.tenant)}`;
      ctx.log.info(said);
      for (const item of items) item.succeed(said);
    });
    await baton.worker({ tasks: [made] });
    await baton.client.secrets.set("token", "hunter2-hunter2", { tasks: [] });

    const { jobs, ends } = await enqueueAll(baton.client, made, [
      { n: 0 },
      { n: 1, tenant: secret("token") },
    ]);

    assert.doesNotMatch(
      JSON.stringify([await ends(), await Array.fromAsync(jobs[0]?.logs() ?? [])]),
      /hunter2/,
    );
    assert.deepEqual(calls, [[0, 1]]);
  });

  it("answers its own call of a function", async () => {
    const double = task({
      name: "double",
      batch: { size: 2, wait: "1h" },
      run: (items: BatchItem<number, number>[]) =>
        items.forEach((item) => item.succeed(2 * item.input)),
    });
    const caller = durable({
      name: "caller",
      run: async (n: number, ctx) => 1 + (await ctx.call("double", double, n)),
    });
    await baton.worker({ tasks: [double], workflows: [caller] });

    const runs = await Promise.all([1, 2].map((n) => baton.client.runs.start(caller, n)));

    assert.deepEqual(await Promise.all(runs.map((run) => run.result())), [3, 5]);
  });
});
