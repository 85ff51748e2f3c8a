/** `orchestrator.Orchestrator` on a real engine, called as its client and its worker do. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { before, describe, it } from "node:test";
import { Metadata } from "@grpc/grpc-js";

import { anEngine, type StartedEngine } from "../../../test/an-engine.ts";
import { aDatabase } from "../../../test/database.ts";
import { entranceTo } from "../../../test/fake-operations.ts";
import { startGrpc, type GrpcBench } from "../../../test/grpc.ts";
import { suiteCleanup } from "../../../test/suite.ts";
import { until } from "../../../test/until.ts";
import { OrchestratorService, type PullJobResponse } from "../gen/orchestrator/orchestrator.ts";

const service = OrchestratorService;

describe("orchestrator.Orchestrator", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  let bench: GrpcBench;
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup);
    bench = await startGrpc({}, { entrance: engine.entrance });
    cleanup.after(async () => bench[Symbol.asyncDispose]());
  });

  const submit = async (task: string, ...args: string[]): Promise<string> =>
    (await bench.answer(service.submitJob, { task, args })).jobId;
  const pull = async (workerId: string): Promise<PullJobResponse> => {
    let job: PullJobResponse | undefined;
    await until(async () => {
      job = await bench.answer(service.pullJob, { workerId });
      return job.found;
    });
    assert.ok(job !== undefined);
    return job;
  };

  it("gives a job to a worker that pulls, and its result to the client", async () => {
    const jobId = await submit("greet", "hello", "world");
    const queued = await bench.answer(service.getJobStatus, { jobId });
    assert.deepEqual(queued, { status: "queued", result: "" });
    await bench.answer(service.registerWorker, { workerId: "w1", host: "h" });
    const job = await pull("w1");
    assert.deepEqual([job.task, job.args], ["greet", ["hello", "world"]]);
    assert.equal((await bench.answer(service.getJobStatus, { jobId })).status, "in_progress");
    assert.deepEqual(await bench.answer(service.sendHeartbeat, { workerId: "w1" }), {
      alive: true,
    });
    const ended = await bench.answer(service.completeJob, { jobId: job.jobId, result: "done" });
    assert.deepEqual(ended, { success: true });
    const status = { status: "completed", result: "done" };
    assert.deepEqual(await bench.answer(service.getJobStatus, { jobId }), status);
    assert.deepEqual(await bench.answer(service.getJobStatus, { jobId: job.jobId }), status);
    const { jobs } = await bench.answer(service.listJobs, {});
    assert.deepEqual(jobs, [{ jobId, ...status }]);
  });

  it("takes no result of an attempt that is over", async () => {
    const jobId = await submit("greet", "late");
    const job = await pull("w2");
    assert.deepEqual(await bench.answer(service.completeJob, { jobId, result: "plain id" }), {
      success: true,
    });
    await bench.answer(service.completeJob, { jobId: job.jobId, result: "late" });
    assert.equal((await bench.answer(service.getJobStatus, { jobId })).result, "plain id");
  });

  it("gives the job of a worker out again that has restarted", async () => {
    const jobId = await submit("greet", "restart");
    await pull("w5");

    await bench.answer(service.registerWorker, { workerId: "w5", host: "h" });

    assert.equal((await engine.operations.jobGet(jobId)).failureCount, 0);
    assert.equal((await bench.answer(service.getJobStatus, { jobId })).status, "queued");
    await bench.answer(service.completeJob, { jobId: (await pull("w5")).jobId, result: "" });
  });

  it("keeps workers with one id apart that are in different namespaces", async () => {
    await submit("greet", "mine");
    const { jobId } = await pull("w6");
    await (await engine.entrance.enter({ namespace: "other" })).taskPut({ name: "greet" });
    const metadata = new Metadata();
    metadata.set("baton-namespace", "other");
    const { path, requestSerialize, responseDeserialize } = service.sendHeartbeat;

    const error = await new Promise((resolve) => {
      bench.client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        { workerId: "w6" },
        metadata,
        resolve,
      );
    });

    await bench.answer(service.completeJob, { jobId, result: "" });
    assert.equal(error, null);
  });

  it("gives no job to a worker that has cancelled its pull", async () => {
    const [arrived, left] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const taskList = async () => {
      arrived.resolve();
      await left.promise;
      return engine.operations.taskList();
    };
    const entrance = entranceTo({ ...engine.operations, taskList });
    await using slow = await startGrpc({}, { entrance });
    const jobId = await submit("greet", "cancelled");
    const { path, requestSerialize, responseDeserialize } = service.pullJob;
    const call = slow.client.makeUnaryRequest(
      path,
      requestSerialize,
      responseDeserialize,
      { workerId: "gone" },
      () => undefined,
    );
    await arrived.promise;

    call.cancel();
    // This call follows the cancellation on the same connection, so its answer shows that the server has seen both.
    await slow.answer(service.getJobStatus, { jobId });
    left.resolve();

    await until(async () => (await slow.answer(service.pullJob, { workerId: "w7" })).found);
    const ended = await slow.answer(service.completeJob, { jobId, result: "" });
    assert.deepEqual(ended, { success: true });
  });

  it("finds nothing for a worker when there is nothing", async () => {
    const { found } = await bench.answer(service.pullJob, { workerId: "idle" });
    assert.equal(found, false);
    const { status } = await bench.answer(service.getJobStatus, { jobId: "none" });
    assert.equal(status, "not_found");
  });

  it("keeps the lines that a worker sends to any server", async () => {
    await using other = await startGrpc({}, { entrance: engine.entrance });
    const jobId = await submit("greet", "log");
    const job = await pull("w3");
    const { path, requestSerialize, responseDeserialize } = service.streamLogs;
    const stream = other.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    stream.write({ jobId: job.jobId, workerId: "w3", message: "half way" });
    const [ack] = await once(stream, "data");
    stream.end();
    assert.deepEqual(ack, { received: true });
    const { items } = await engine.operations.logList({ jobId });
    assert.deepEqual(
      items.map(({ message }) => message),
      ["half way"],
    );
    await bench.answer(service.completeJob, { jobId: job.jobId, result: "" });
  });

  it("serves the calls of its first version", async () => {
    const { taskId } = await bench.answer(service.submitTask, { taskType: "greet", args: ["a"] });
    const status = () => bench.answer(service.getTaskStatus, { taskId });
    assert.deepEqual(await status(), { taskId, status: "pending", error: "" });
    await bench.answer(service.completeJob, { jobId: (await pull("w4")).jobId, result: "" });
    assert.equal((await status()).status, "complete");
  });
});
