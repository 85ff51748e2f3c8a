/** The handlers count their own effects, as a bank without idempotency keys would. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { describe, it } from "node:test";

import { durable, RetryAfter, Snooze, task, type TaskSettings } from "@baton/sdk";

import { aBatchTask, enqueueAll, inputs } from "../batches/a-batch-task.ts";
import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

function aFailingTask(settings: Partial<TaskSettings> = {}) {
  const attempts: number[] = [];
  const made = task({
    name: randomUUID(),
    maxAttempts: 3,
    retry: { baseMs: 1 },
    ...settings,
    run(fails: boolean, ctx) {
      attempts.push(ctx.job.attempt);
      if (fails) throw new RangeError("no response");
    },
  });
  return { made, attempts };
}

describe("idempotent: false", () => {
  const baton = new TestedBaton();
  const compensate = (): void => undefined;

  async function lastRecord(runId: string) {
    const { rows } = await baton.pool.query(
      `select head::json as head from baton.function_record
        where run_id = $1 and head::json ->> 'name' = 'pay' and head::json ->> 'state' <> 'waiting'`,
      [runId],
    );
    return rows[0].head;
  }

  it("on a call keeps a failed batch from running in halves", async () => {
    const { made, calls } = aBatchTask({ size: 3, wait: "1h" }, () => assert.fail());
    const flow = durable({
      name: randomUUID(),
      run: (n: number, ctx) => ctx.call("pay", made, { n }, { idempotent: false, compensate }),
    });
    await baton.worker({ tasks: [made], workflows: [flow] });

    const started = await Promise.all([1, 2, 3].map((n) => baton.client.runs.start(flow, n)));
    const runs = await Promise.all(started.map(({ id }) => baton.client.runs.wait(id)));

    assert.equal(calls.length, 1);
    for (const run of runs) assert.equal(run.unresolved?.[0]?.reason, "in_doubt");
  });

  const CALLS = [
    { ofCall: { idempotent: false }, ofTask: {}, count: 1 },
    { ofCall: { idempotent: false, compensate }, ofTask: { idempotent: true }, count: 1 },
    { ofCall: { idempotent: true, compensate }, ofTask: { idempotent: false }, count: 1 },
    { ofCall: { compensate }, ofTask: {}, count: 3 },
    { ofCall: {}, ofTask: { idempotent: true }, count: 3 },
  ];
  it("on a call or on its task prevents retries, and nothing else does", async () => {
    for (const { ofCall, ofTask, count } of CALLS) {
      const { made, attempts } = aFailingTask(ofTask);
      const name = randomUUID();
      const flow = durable({
        name,
        run: (_: null, ctx) => ctx.call("pay", made.name, true, ofCall),
      });
      await baton.worker({ tasks: [made], workflows: [flow] });

      const run = await baton.client.runs.wait((await baton.client.runs.start(name)).id);

      assert.equal(attempts.length, count, JSON.stringify({ ofCall, ofTask }));
      const { isIdempotent, isInDoubt } = await lastRecord(run.id);
      assert.deepEqual([isIdempotent, isInDoubt], [count === 1 ? false : undefined, true]);
      assert.equal(run.steps[1]?.error?.code, "RangeError");
    }
  });

  it("on a task is in the record of a call that has succeeded", async () => {
    const { made } = aFailingTask({ idempotent: false });
    const flow = durable({
      name: randomUUID(),
      run: (_: null, ctx) => ctx.call("pay", made, false),
    });
    await baton.worker({ tasks: [made], workflows: [flow] });

    const { id } = await baton.client.runs.wait((await baton.client.runs.start(flow, null)).id);

    assert.partialDeepStrictEqual(await lastRecord(id), {
      state: "succeeded",
      isIdempotent: false,
    });
  });

  it("repeats only those items of a batch that ask for it", async () => {
    const { made, calls } = aBatchTask(
      { size: 5, waitMs: 0 },
      (items) => {
        for (const item of items) {
          const error = [new RetryAfter(1), new Snooze(1), new Error("no response")][item.input.n];
          if (item.job.attempt > 1 || item.input.n === 4) item.succeed("paid");
          else if (error !== undefined) item.fail(error);
        }
      },
      { idempotent: false, maxAttempts: 5 },
    );
    await baton.worker({ tasks: [made] });

    const { ends } = await enqueueAll(baton.client, made, inputs(5));

    assert.deepEqual(await ends(), ["paid", "paid", "in_doubt", "in_doubt", "paid"]);
    assert.equal(calls.flat().length, 7);
  });

  it("ends the job that a shutdown interrupts, and requeues those that have not begun", async () => {
    const begun: number[] = [];
    const made = task({
      name: randomUUID(),
      idempotent: false,
      async run({ n }: { n: number }, ctx) {
        if (begun.push(n) > 1) return "paid";
        await once(ctx.signal, "abort");
        throw new Error("the connection was closed");
      },
    });
    const first = await baton.worker({ tasks: [made], slots: 1, prefetch: 2 });
    const { ends } = await enqueueAll(baton.client, made, inputs(3));
    await until(() => begun.length > 0);

    await first.stop();
    await baton.worker({ tasks: [made] });

    assert.deepEqual(await ends(), ["in_doubt", "paid", "paid"]);
    assert.equal(begun.length, 3);
  });
});
