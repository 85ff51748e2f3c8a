/** What happens to an attempt while its input, result, chunks or records are on their way. A lock on their tables holds them back. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { before, describe, it } from "node:test";

import { durable, task, type StepContext } from "@baton/sdk";

import { STOP_SLACK_MS } from "../../src/base/limits.ts";
import { sql } from "../../src/db/sql.ts";
import { lockWaitCount } from "../lock-waits.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSite } from "./a-site.ts";

const LARGE = "x".repeat(10_000);
const streamed = (count: () => number) => (ctx: Pick<StepContext, "stream">) =>
  ctx.stream("out").write(1).then(count);
const TRANSFERS = sql`lock table baton.value_part, baton.stream_entry`;
const GRACE_MS = 5_000;
const STRICT = { maxAttempts: 1, cancelGraceMs: 0 };

describe("a slow transfer", () => {
  const cleanup = suiteCleanup();
  let site: Awaited<ReturnType<typeof aSite>>;
  let server: Awaited<ReturnType<typeof site.start>>;
  const stuck = task({
    name: "stuck",
    run: (_input, ctx) => once(ctx.signal, "abort").then(() => null),
  });
  /** Ends after the server has acted on all timeouts of this length that began before. */
  const outlast = async (attemptTimeoutMs: number) =>
    (await server.client.enqueue(stuck, null, { attemptTimeoutMs })).result();
  const whileHeld = <Result>(work: () => Promise<Result>, lock = TRANSFERS) =>
    site.db.transaction(async (tx) => {
      await tx.query(sql`set local idle_in_transaction_session_timeout = 0`);
      await tx.query(lock);
      return work();
    });
  const blocked = (table: string) => lockWaitCount(site.db, { table });

  before(async () => {
    const limits = { BATON_PAYLOAD_BYTES_MAX: "4096", BATON_VALUE_BYTES_MAX: "100000" };
    site = await aSite(cleanup, limits);
    server = await site.start();
    await server.work({ tasks: [stuck] });
  });

  it("loses no returned result to a timeout or a cancel, also across a reconnect", async () => {
    const { client } = server;
    let calls = 0;
    const pay = task({ name: "pay", ...STRICT, run: () => (calls += 1) && LARGE });
    const tell = streamed(() => (calls += 1));
    const say = task({ name: "say", ...STRICT, run: (_input, ctx) => tell(ctx).then(() => LARGE) });
    const worker = await server.work({ tasks: [pay, say] });

    const jobs = await whileHeld(async () => {
      const options = [{}, { attemptTimeoutMs: 500 }, { heartbeatTimeoutMs: 1_000 }];
      const made = await Promise.all(options.map((one) => client.enqueue(pay, null, one)));
      made.push(await client.enqueue(say, null, { attemptTimeoutMs: 500 }));
      await until(() => calls === 4);
      await made[0]?.cancel();
      worker.setSlots(5);
      await outlast(STOP_SLACK_MS + 200);
      return made;
    });

    for (const job of jobs) assert.equal(await job.result(), LARGE);
    assert.equal(calls, 4);
  });

  it("leaves a handler its whole timeout and no more, and does not delay its cancel", async () => {
    const { client } = server;
    const read = task({
      name: "read",
      maxAttempts: 1,
      run: (text: string, { signal }) => once(signal, "abort").then(() => text.length),
    });
    const options = [{}, { attemptTimeoutMs: 1_500 }, { heartbeatTimeoutMs: 1_500 }];
    const jobs = await Promise.all(options.map((one) => client.enqueue(read, LARGE, one)));
    const running = async () =>
      (await site.db.query(sql`select from baton.job where worker_id is not null`)).length;

    await whileHeld(async () => {
      await server.work({ tasks: [read] });
      await until(async () => (await running()) === 3);
      await outlast(1_600);
      const path = `/api/v1/jobs/${jobs[0]?.id}/cancel?batonValues=references`;
      assert.ok((await fetch(server.url + path, { method: "POST" })).ok);
      await until(async () => (await running()) < 3);
    });

    for (const job of jobs.slice(1)) assert.equal(await job.result(), LARGE.length);
  });

  it("loses no result of a handler, step or function to the stop of its worker", async () => {
    const { client } = server;
    let calls = 0;
    const run = () => (calls += 1) && LARGE;
    const tell = streamed(() => (calls += 1));
    const work = {
      tasks: [task({ name: "last", run })],
      workflows: [
        durable({ name: "step", run: (_input, ctx) => ctx.step("pay", run) }),
        durable({ name: "own", run: async () => run() }),
        durable({
          name: "chunks",
          run: (_input, ctx) =>
            Promise.all([ctx.step("a", tell), ctx.step("b", tell)]).then(() => LARGE),
        }),
      ],
    };
    const worker = await server.work(work);

    const started = await whileHeld(async () => {
      const made = [
        await client.enqueue("last"),
        ...(await Promise.all(work.workflows.map(({ name }) => client.runs.start(name, null)))),
      ];
      // Until its upload has begun, a function that is stopped may be replayed.
      await until(async () => calls === 5 && (await blocked("baton.value_part")) >= 3);
      void worker.stop();
      await outlast(1_200);
      return made;
    });
    await worker.closed;
    await server.work(work);

    for (const one of started) assert.equal(await one.result(), LARGE);
    assert.equal(calls, 5);
  });

  for (const ending of ["the stop of its worker", "a cancel"]) {
    it(`loses no finished step to ${ending} during a slow commit`, async () => {
      const calls: string[] = [];
      const ends = { a: Promise.withResolvers<void>(), b: Promise.withResolvers<void>() };
      const both = durable({
        name: ending.replaceAll(" ", "-"),
        cancelGraceMs: GRACE_MS,
        run: (_input, ctx) =>
          Promise.all(
            Object.entries(ends).map(([name, end]) =>
              ctx.step(name, async () => calls.push(name) && end.promise),
            ),
          ),
      });
      const worker = await server.work({ workflows: [both] });
      const run = await server.client.runs.start(both, null);
      await until(() => calls.length === 2);
      const isCancel = ending === "a cancel";
      if (isCancel) await run.cancel();

      await whileHeld(
        async () => {
          ends.a.resolve();
          await until(async () => (await blocked("baton.function_record")) > 0);
          ends.b.resolve();
          if (!isCancel) void worker.stop();
          await outlast(isCancel ? GRACE_MS + STOP_SLACK_MS + 200 : 1_200);
        },
        sql`lock table baton.function_record in share mode`,
      );
      await server.work({ workflows: [both] });
      await Promise.allSettled([run.result()]);

      const { state, steps } = await run.get();
      assert.equal(state, isCancel ? "cancelled" : "succeeded");
      assert.deepEqual(calls, ["a", "b"]);
      assert.deepEqual(
        steps.filter(({ name }) => name in ends).map((step) => step.state),
        ["succeeded", "succeeded"],
      );
    });
  }
});
