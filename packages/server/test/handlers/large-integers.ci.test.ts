/** An integer that a number would round reaches TypeScript code exactly, or stops it visibly. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createClient, durable, task } from "@baton/sdk";
import { createFetchClient } from "@baton/sdk/fetch";
import { testFunction } from "@baton/sdk/testing";
import { z } from "zod";

import { aTappedServer, type TappedServer } from "../combinations/a-tapped-server.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const ID = 9_007_199_254_740_993n;

const cleanup = suiteCleanup();
let baton: TappedServer;
before(async () => {
  baton = await aTappedServer(cleanup);
});

describe("a large integer in a job", () => {
  it("fails a task without the option once, and still reaches its hook and lists", async () => {
    const seen: unknown[] = [];
    const remove = task({
      name: "remove",
      run: () => assert.fail("the handler has run"),
      onFailure: ({ rawInput }) => void seen.push(rawInput),
    });
    await baton.worker({ tasks: [remove] });

    const job = await baton.client.enqueue("remove", { userId: ID });

    await assert.rejects(job.result(), /input.userId is 9007199254740993, .*largeIntegers/);
    await until(() => seen.length > 0);
    const { jobs } = await baton.client.listJobs({ task: "remove" }, { includePayloads: true });
    assert.deepEqual(
      jobs.map(({ input, attempt, error }) => [input, attempt, error?.code]),
      [[{ userId: ID }, 1, "invalid_input"]],
    );
    assert.deepEqual(seen, [{ userId: ID }]);
  });

  it("passes a checkpoint and a result as a bigint, to the clients that have chosen that", async (t) => {
    const next = task({
      name: "next",
      largeIntegers: "bigint",
      input: z.object({ id: z.int64() }),
      async run({ id }, ctx) {
        await ctx.saveCheckpoint({ id: id + 2n });
        return ctx.loadCheckpoint();
      },
    });
    await baton.worker({ tasks: [next] });
    const { grpcPort, httpPort } = baton.server;
    const exact = createClient({ address: `127.0.0.1:${grpcPort}`, largeIntegers: "bigint" });
    t.after(() => exact.close());
    const url = `http://127.0.0.1:${httpPort}`;

    const jobs = await baton.client.enqueueMany(next, [{ id: ID }, { id: 1n }]);

    const states = (await jobs.settled()).map(({ status }) => status);
    assert.deepEqual(states, ["rejected", "fulfilled"]);
    const id = jobs[0]?.id ?? "";
    for (const job of [exact.job(id), createFetchClient({ url, largeIntegers: "bigint" }).job(id)])
      assert.deepEqual(await job.result(), { id: ID + 2n });
    for (const job of [baton.client.job(id), createFetchClient({ url }).job(id)])
      await assert.rejects(job.result(), { code: "invalid_result" });
  });
});

describe("a large integer in a run", () => {
  const undone: unknown[] = [];
  const order = (largeIntegers?: "bigint") =>
    durable({
      name: "order",
      largeIntegers,
      async run(_input: unknown, ctx) {
        await ctx.step("charge", () => 1, { compensate: () => void undone.push("charge") });
        const id: unknown = await ctx.waitFor("paid");
        return ctx.step("book", () => id);
      },
    });

  it("reaches the job of a script step with the step's option", async () => {
    const script = task({
      name: "script",
      largeIntegers: "bigint",
      run: (input: unknown) => input,
    });
    await baton.worker({ tasks: [script], queues: ["own"] });
    const options = { largeIntegers: "bigint", queue: "own" } as const;
    const steps = { next: { script: "input + 1n", input: 1, ...options } };

    const definition = { name: "count", steps, output: "${next.output}" };
    const run = await baton.client.runs.start({ definition }, null);

    assert.deepEqual(await run.result(), { code: "input + 1n", input: 1, largeIntegers: "bigint" });
  });

  it("fails a run that has not begun", async () => {
    await baton.worker({ workflows: [order()] });

    const run = await baton.client.runs.start("order", { userId: ID });

    const { state, error, input } = await baton.client.runs.wait(run.id);
    assert.deepEqual([state, error?.code, input], ["failed", "invalid_input", { userId: ID }]);
  });

  it("pauses a run at a signal, without compensations, until the function has the option", async () => {
    const run = await testFunction(order(), null);

    await run.signal("paid", ID);

    assert.match(run.error?.message ?? "", /signal:paid: payload is 9007199254740993/);
    await run.deploy(order("bigint"));
    assert.deepEqual([await run.result(), undone], [ID, []]);
  });

  it("pauses a run that has begun with it as its input", async () => {
    const run = await testFunction(order("bigint"), { userId: ID });

    await run.deploy(order());

    assert.deepEqual([run.state, undone], ["paused", []]);
  });
});
