/** Which worker gets a job of the orchestrator's API, on a real engine. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { anEngine, aPlayedWorker } from "../../../test/an-engine.ts";
import { aDatabase } from "../../../test/database.ts";
import { startGrpc } from "../../../test/grpc.ts";
import { until } from "../../../test/until.ts";
import { sql } from "../../db/sql.ts";
import type { TaskDefinition } from "../../engine/queues/domain/task-view.ts";
import { OrchestratorService as service } from "../gen/orchestrator/orchestrator.ts";

async function aSite(t: TestContext) {
  const stops: (() => Promise<void>)[] = [];
  t.after(async () => {
    for (const stop of stops.toReversed()) await stop();
  });
  const db = await aDatabase(t);
  const engine = await anEngine(db, { after: (stop) => stops.push(stop) });
  const bench = await startGrpc({}, { entrance: engine.entrance });
  stops.push(async () => bench[Symbol.asyncDispose]());
  const pull = () => bench.answer(service.pullJob, { workerId: "go" });
  return {
    db,
    engine,
    operations: engine.operations,
    submit: async (task = "echo") =>
      (await bench.answer(service.submitJob, { task, args: [] })).jobId,
    pull,
    pulledId: async (): Promise<string> => {
      let jobId = "";
      await until(async () => (jobId = (await pull()).jobId) !== "");
      return jobId;
    },
    queueOf: async (jobId: string) => (await engine.operations.jobGet(jobId)).queue,
  };
}

describe("a job of the orchestrator's API", () => {
  const echo: TaskDefinition = { name: "echo" };

  it("goes to a worker that pulls when its task has no other one, and a native job does not", async (t) => {
    const { db, operations, submit, pull, pulledId, queueOf } = await aSite(t);
    await operations.taskPut(echo);
    const [native] = await operations.submit([{ task: "echo", input: "[]", priority: 9 }]);
    const jobId = await submit();

    assert.equal(await pulledId(), `${jobId}.1`);

    assert.equal((await pull()).found, false);
    assert.equal(await queueOf(native?.jobId ?? ""), "default");
    assert.deepEqual(await db.query(sql`select options from baton.job where id = ${jobId}`), [
      { options: { heartbeatTimeoutMs: 35_000 } },
    ]);
  });

  it("goes to the first worker of its task that connects, without a heartbeat timeout", async (t) => {
    const { engine, operations, submit } = await aSite(t);
    await operations.taskPut(echo);
    const [moved, waiting] = [await submit(), await submit("later")];
    await operations.taskPut({ name: "later" });
    await operations.queuePause("orchestrator", undefined);
    await operations.pullQueueFill();
    await operations.queueResume("orchestrator");
    assert.equal((await operations.jobGet(moved)).queue, "orchestrator");

    const worker = await aPlayedWorker(engine, { tasks: [echo, { name: "later" }] });

    const jobs = [await worker.job(), await worker.job()];
    assert.deepEqual(new Set(jobs.map(({ id }) => id)), new Set([moved, waiting]));
    assert.deepEqual(
      jobs.map(({ options }) => options?.heartbeatTimeoutMs),
      [undefined, undefined],
    );
  });

  it("is pulled only if its task was once one of the pull workers", async (t) => {
    const { operations, submit, pull, pulledId, queueOf } = await aSite(t);
    await operations.cancel(await submit("theirs"), undefined);
    for (const name of ["pay", "theirs"]) await operations.taskPut({ name });
    const [pay, theirs] = [await submit("pay"), await submit("theirs")];

    assert.equal(await pulledId(), `${theirs}.1`);

    assert.equal((await pull()).found, false);
    assert.equal(await queueOf(pay), "default");
  });

  it("obeys the limit of the queue that it moves to", async (t) => {
    const { engine, operations, submit } = await aSite(t);
    await operations.limitPut({ name: "one", queue: "default", count: 1 });
    const ids = [await submit(), await submit()];

    const worker = await aPlayedWorker(engine, { tasks: [echo] });

    const first = await worker.job();
    const second = ids.find((id) => id !== first.id) ?? "";
    await until(async () => (await operations.jobGet(second)).state !== "queued");
    assert.equal((await operations.jobGet(second)).state, "waiting");
    await worker.succeed(first);
    assert.equal((await worker.job()).id, second);
  });

  for (const [reason, prepare] of Object.entries({
    "its worker is busy": async ({ engine, submit }) => {
      const worker = await aPlayedWorker(engine, { tasks: [echo], slots: 1 });
      await submit();
      await worker.job();
    },
    "its queue is paused": async ({ operations }) => {
      await operations.taskPut(echo);
      await operations.queuePause("default", undefined);
    },
    "its task has a queue of its own": ({ operations }) =>
      operations.taskPut({ ...echo, queue: "payments" }),
    "its task requires labels": ({ operations }) =>
      operations.taskPut({ ...echo, requires: { zone: "eu" } }),
  } satisfies Record<string, (site: Awaited<ReturnType<typeof aSite>>) => Promise<unknown>>)) {
    it(`is not pulled when ${reason}`, async (t) => {
      const site = await aSite(t);
      await prepare(site);
      const jobId = await site.submit();

      const { found } = await site.pull();

      assert.equal(found, false);
      assert.notEqual(await site.queueOf(jobId), "orchestrator");
    });
  }
});
