/** Workers that serve `proto.WorkerService`, on a real engine: the test serves what they serve, and calls what they call. */
import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";
import { ServerServiceService } from "@baton/sdk/contract";
import { Server, ServerCredentials, status } from "@grpc/grpc-js";

import { anEngine, type StartedEngine } from "../../../test/an-engine.ts";
import { aDatabase } from "../../../test/database.ts";
import { startGrpc, type GrpcBench } from "../../../test/grpc.ts";
import { suiteCleanup } from "../../../test/suite.ts";
import { until } from "../../../test/until.ts";
import { runEvery } from "../../base/loop.ts";
import { LOCAL_ADMINISTRATOR, type Caller } from "../../base/scope.ts";
import {
  MasterServiceService,
  WorkerServiceService,
  type AssignJobRequest,
  type Job,
  type WorkerCancelJobRequest,
} from "../gen/conductor/master.ts";

const master = MasterServiceService;

interface FakeWorker {
  readonly address: string;
  readonly assigned: Job[];
  readonly cancelled: WorkerCancelJobRequest[];
}

async function aWorker(cleanup: ReturnType<typeof suiteCleanup>): Promise<FakeWorker> {
  const assigned: Job[] = [];
  const cancelled: WorkerCancelJobRequest[] = [];
  const server = new Server();
  server.register<AssignJobRequest, { accepted: boolean; message: string }>(
    WorkerServiceService.assignJob.path,
    (
      { request }: { readonly request: AssignJobRequest },
      callback: (error: null, answer: { accepted: boolean; message: string }) => void,
    ) => {
      if (request.job !== undefined) assigned.push(request.job);
      callback(null, { accepted: true, message: "" });
    },
    WorkerServiceService.assignJob.responseSerialize,
    WorkerServiceService.assignJob.requestDeserialize,
    "unary",
  );
  server.register<WorkerCancelJobRequest, { cancelled: boolean; message: string }>(
    WorkerServiceService.cancelJob.path,
    (
      { request }: { readonly request: WorkerCancelJobRequest },
      callback: (error: null, answer: { cancelled: boolean; message: string }) => void,
    ) => {
      cancelled.push(request);
      callback(null, { cancelled: true, message: "" });
    },
    WorkerServiceService.cancelJob.responseSerialize,
    WorkerServiceService.cancelJob.requestDeserialize,
    "unary",
  );
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (error, port) => {
    if (error === null) resolve(port);
    else reject(error);
  });
  cleanup.after(async () => server.forceShutdown());
  return { address: `worker-1:${await promise}`, assigned, cancelled };
}

/** Sends heartbeats until the end of a test or suite. @returns what stops them earlier */
function keepAlive(
  cleanup: ReturnType<typeof suiteCleanup>,
  beat: () => Promise<unknown>,
): () => Promise<void> {
  const stopping = new AbortController();
  const loop = runEvery(
    { signal: stopping.signal, intervalMs: 200, onError: () => undefined },
    beat,
  );
  const stop = async (): Promise<void> => {
    stopping.abort();
    await loop;
  };
  cleanup.after(stop);
  return stop;
}

describe("workers that register with proto.MasterService", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  let bench: GrpcBench;
  let worker: FakeWorker;
  const start = async (): Promise<GrpcBench> => {
    const started = await startGrpc({}, { entrance: engine.entrance });
    cleanup.after(async () => started.grpc.shutdown(1_000));
    return started;
  };
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup);
    worker = await aWorker(cleanup);
    bench = await start();
    const registered = await bench.answer(master.registerWorker, {
      ...{ workerId: "worker-1", address: worker.address, maxConcurrentJobs: 2 },
      capabilities: { resize: "true", zone: "eu" },
    });
    assert.equal(registered.success, true, registered.message);
    keepAlive(cleanup, () =>
      bench.answer(master.heartbeat, { workerId: "worker-1", stats: undefined }),
    );
  });

  const assignedJob = async (jobId: string): Promise<Job> => {
    const find = (): Job | undefined => worker.assigned.findLast(({ id }) => id.startsWith(jobId));
    await until(() => find() !== undefined);
    const job = find();
    assert.ok(job !== undefined);
    return job;
  };
  const submit = async (payload: string, maxRetries = 0): Promise<string> => {
    await until(async () =>
      (await engine.operations.taskList()).some(({ name }) => name === "resize"),
    );
    const answer = await bench.answer(master.submitJob, {
      ...{ type: "resize", payload: Buffer.from(payload), priority: 1 },
      ...{ maxRetries, timeoutSeconds: 0 },
    });
    assert.equal(answer.status, "success", answer.message);
    return answer.jobId;
  };
  const report = (job: Job, result: { success: boolean; output?: string; error?: string }) =>
    bench.answer(master.reportResult, {
      jobId: job.id,
      workerId: "worker-1",
      result: {
        success: result.success,
        output: Buffer.from(result.output ?? ""),
        error: result.error ?? "",
        durationMs: 1,
      },
    });

  it("are given jobs, and report their results", async () => {
    const jobId = await submit("cat.png");
    const job = await assignedJob(jobId);
    assert.deepEqual([job.type, job.payload.toString()], ["resize", "cat.png"]);
    assert.equal((await report(job, { success: true, output: "small cat" })).success, true);
    const { job: ended } = await bench.answer(master.getJobStatus, { jobId });
    assert.deepEqual(
      [ended?.status, ended?.result?.output.toString()],
      ["completed", '"small cat"'],
    );
  });

  it("see a job again that they could not do, as often as it may be tried", async () => {
    const jobId = await submit("dog.png", 2);
    await report(await assignedJob(jobId), { success: false, error: "no dog" });
    await until(() => worker.assigned.filter(({ id }) => id.startsWith(jobId)).length === 2);
    await report(await assignedJob(jobId), { success: false, error: "still no dog" });
    const { job } = await bench.answer(master.getJobStatus, { jobId });
    assert.deepEqual([job?.status, job?.errorMessage], ["failed", "still no dog"]);
  });

  it("are told when a job is cancelled", async () => {
    const jobId = await submit("bird.png");
    const job = await assignedJob(jobId);
    await bench.answer(master.cancelJob, { jobId });
    await until(() => worker.cancelled.length > 0);
    assert.deepEqual(worker.cancelled, [
      { workerId: "worker-1", jobId: job.id, reason: "user_cancelled" },
    ]);
  });

  it("go on with another server after their next heartbeat", async () => {
    const heartbeat = { workerId: "worker-1", stats: undefined };
    await bench.grpc.shutdown(1_000);
    bench = await start();
    assert.equal((await bench.answer(master.heartbeat, heartbeat)).ack, true);
    await report(await assignedJob(await submit("fish.png")), { success: true });
    const unknown = await bench.answer(master.heartbeat, { workerId: "nobody", stats: undefined });
    assert.equal(unknown.ack, false);
  });

  it("hear from JoinCluster whether a server is a member", async () => {
    const join = (nodeId: string) =>
      bench.answer(master.joinCluster, { nodeId, address: "m:7000" });

    const [member, stranger] = [await join("test-server"), await join("m2")];

    assert.deepEqual(
      [member.success, stranger.success, stranger.leader],
      [true, false, "test-server"],
    );
    assert.match(stranger.message, /"m2".*DATABASE_URL/);
  });

  for (const [problem, request] of [
    ["no port", { workerId: "w", address: "worker", maxConcurrentJobs: 1 }],
    ["no room", { workerId: "w", address: "worker:1", maxConcurrentJobs: 0 }],
    ["no id", { workerId: "", address: "worker:1", maxConcurrentJobs: 1 }],
    ["the id of another one", { workerId: "worker-1", address: "worker:1", maxConcurrentJobs: 1 }],
    ["another machine", { workerId: "w", address: "192.0.2.7:80", maxConcurrentJobs: 1 }],
  ] as const) {
    it(`are refused with ${problem}`, async () => {
      const answer = await bench.answer(master.registerWorker, { ...request, capabilities: {} });
      assert.equal(answer.success, false);
      const { refusals } = await bench.answer(ServerServiceService.listRefusals, {});
      assert.ok(
        refusals.some(({ name, message }) => {
          return name === request.workerId && message === answer.message;
        }),
      );
    });
  }

  it("are shown as not let in when they send heartbeats without a registration", async () => {
    await bench.answer(master.heartbeat, { workerId: "stranger", stats: undefined });

    const { refusals } = await bench.answer(ServerServiceService.listRefusals, {});
    const [stranger] = refusals.filter(({ name }) => name === "stranger");
    assert.deepEqual([stranger?.kind, stranger?.code], ["worker", "worker_not_found"]);
  });
});

describe("a registered worker", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  let namespaceCount = 0;
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup);
  });
  const aCaller = (ended?: AbortSignal): Caller => ({
    name: "worker",
    permissions: new Set(["workers:connect", "jobs:read"]),
    ended,
  });

  /** A namespace with one worker of one slot. Calls come from `from.caller`. */
  const aSite = async (t: TestContext, caller = aCaller()) => {
    namespaceCount += 1;
    const enterAs = (who: Caller) => engine.entrance.enterAs(who, namespace);
    const namespace = `site-${namespaceCount}`;
    await (await enterAs(LOCAL_ADMINISTRATOR)).taskPut({ name: "web_scraping" });
    const operations = await enterAs(LOCAL_ADMINISTRATOR);
    const from = { caller };
    const aServer = async (): Promise<GrpcBench> => {
      const entrance = { enterAs, enter: () => enterAs(from.caller) };
      const started = await startGrpc({}, { entrance, payloadBytesMax: 100 });
      cleanup.after(async () => started[Symbol.asyncDispose]());
      return started;
    };
    const [bench, worker] = [await aServer(), await aWorker(t)];
    const register = (address = worker.address, at = bench) =>
      at.answer(master.registerWorker, {
        workerId: "w",
        address,
        maxConcurrentJobs: 1,
        capabilities: {},
      });
    const beat = () => bench.answer(master.heartbeat, { workerId: "w", stats: undefined });
    await register();
    const fallSilent = keepAlive(t, beat);
    const submit = async (task = "web_scraping", priority = 0): Promise<string> => {
      const [job] = await operations.submit([{ task, priority, input: "7", maxAttempts: 1 }]);
      return job?.jobId ?? assert.fail();
    };
    const assigned = async (index: number): Promise<Job> => {
      await until(() => worker.assigned.length > index);
      return worker.assigned[index] ?? assert.fail();
    };
    const succeed = async (jobId: string, output = "1", at = bench): Promise<boolean> => {
      const result = { success: true, output: Buffer.from(output), error: "", durationMs: 1 };
      return (await at.answer(master.reportResult, { jobId, workerId: "w", result })).success;
    };
    return {
      operations,
      from,
      bench,
      worker,
      aServer,
      register,
      beat,
      fallSilent,
      submit,
      assigned,
      succeed,
    };
  };

  for (const type of ["image_processing", "web_scraping", "data_analysis", "test_sleep"]) {
    it(`gets any payload of ${type}, also after Baton's worker has given it a schema`, async (t) => {
      const { bench, operations, assigned } = await aSite(t, LOCAL_ADMINISTRATOR);
      await operations.taskPut({ name: type, inputSchema: '{"required":["operation"]}' });
      const payload = Buffer.from('{"url": "example.com/image.jpg"}');
      const request = { type, payload, priority: 5, maxRetries: 3, timeoutSeconds: 0 };

      const { status: answer, message } = await bench.answer(master.submitJob, request);

      assert.equal(answer, "success", message);
      assert.deepEqual((await assigned(0)).payload, payload);
    });
  }

  it("connects with a key that allows only some of its tasks", async (t) => {
    const { submit, assigned } = await aSite(t, { ...aCaller(), tasks: new Set(["web_scraping"]) });

    const jobId = await submit();

    assert.equal((await assigned(0)).id, `${jobId}.1`);
  });

  it("is listed once, with its id, address and slots, also after restarts", async (t) => {
    const { bench, from, worker, register, aServer } = await aSite(t);
    await register();
    await register(worker.address, await aServer());
    from.caller = LOCAL_ADMINISTRATOR;

    const { workers } = await bench.answer(master.listWorkers, { statusFilter: "" });

    assert.deepEqual(
      workers.map(({ id, address, maxConcurrentJobs }) => [id, address, maxConcurrentJobs]),
      [["w", worker.address.replace("worker-1", "127.0.0.1"), 1]],
    );
  });

  it("gets waiting jobs of all its tasks by priority, each with its payload and one attempt", async (t) => {
    const { submit, assigned, succeed } = await aSite(t);
    await submit();
    const first = await assigned(0);
    const low = await submit("image_processing", 1);
    const high = await submit("data_analysis", 100);

    await succeed(first.id);
    await succeed((await assigned(1)).id);

    assert.deepEqual([(await assigned(1)).id, (await assigned(2)).id], [`${high}.1`, `${low}.1`]);
    assert.equal(first.payload.toString(), "7");
  });

  it("gets its job again after a restart, and cannot end it by the old id", async (t) => {
    const { submit, assigned, succeed, register } = await aSite(t);
    const jobId = await submit();
    const { id } = await assigned(0);

    await register();

    assert.equal((await assigned(1)).id, `${jobId}.2`);
    assert.deepEqual([await succeed(id), await succeed(jobId)], [false, true]);
  });

  it("loses a job without a failure when it is silent, and recovers with a heartbeat", async (t) => {
    const { operations, submit, assigned, fallSilent, beat } = await aSite(t);
    const jobId = await submit();
    await assigned(0);

    await fallSilent();

    await until(async () => (await operations.jobGet(jobId)).state !== "running");
    const { state, failureCount } = await operations.jobGet(jobId);
    assert.deepEqual([state, failureCount], ["queued", 0]);
    const health = async () => (await operations.workerList())[0]?.health ?? "";
    await until(async () => /suspected|failed/.test(await health()));
    keepAlive(t, beat);
    assert.equal((await assigned(1)).id, `${jobId}.2`);
    assert.equal(await health(), "recovered");
  });

  it("is told of a cancelled job while all its slots are busy", async (t) => {
    const { operations, worker, submit, assigned } = await aSite(t);
    const jobId = await submit();
    const { id } = await assigned(0);

    await operations.cancel(jobId, "test");

    await until(() => worker.cancelled.length > 0);
    assert.deepEqual(worker.cancelled, [{ workerId: "w", jobId: id, reason: "user_cancelled" }]);
  });

  it("gets jobs again after roles have changed", async (t) => {
    const access = new AbortController();
    const { operations, from, submit, assigned } = await aSite(t, aCaller(access.signal));

    from.caller = aCaller();
    access.abort();

    await until(async () =>
      (await operations.workerList()).some(({ state }) => state !== "active"),
    );
    const jobId = await submit();
    assert.equal((await assigned(0)).id, `${jobId}.1`);
  });

  it("reports to another server, which also knows that its id is taken", async (t) => {
    const { aServer, register, submit, assigned, succeed } = await aSite(t);
    const other = await aServer();
    await submit();

    assert.equal(await succeed((await assigned(0)).id, "1", other), true);
    assert.match((await register("worker:1", other)).message, /another id/);
  });

  it("cannot store a result above the limit of payloads", async (t) => {
    const { operations, submit, assigned, succeed } = await aSite(t);
    const jobId = await submit();

    await succeed((await assigned(0)).id, "x".repeat(101));

    assert.equal((await operations.jobGet(jobId)).error?.code, "payload_too_large");
  });

  it("gets no more jobs while it cannot be reached, and the status says so", async (t) => {
    const { operations, bench, submit } = await aSite(t);
    const request = { workerId: "deaf", address: "worker:1", maxConcurrentJobs: 1 };
    await bench.answer(master.registerWorker, { ...request, capabilities: { own: "true" } });
    keepAlive(t, () => bench.answer(master.heartbeat, { workerId: "deaf", stats: undefined }));

    const jobId = await submit("own");

    await until(async () => (await operations.refusalList()).some(({ name }) => name === "deaf"));
    const { state, attempt } = await operations.jobGet(jobId);
    assert.deepEqual([state, attempt], ["queued", 1]);
  });

  for (const [who, caller, code] of [
    [
      "who may only read",
      { name: "viewer", permissions: new Set(["jobs:read"] as const) },
      status.PERMISSION_DENIED,
    ],
    ["of another namespace", { ...aCaller(), namespaces: new Set(["other"]) }, status.NOT_FOUND],
  ] as const) {
    it(`cannot be kept alive, found or replaced by a caller ${who}`, async (t) => {
      const { from, register, beat } = await aSite(t);

      from.caller = caller;

      await assert.rejects(beat(), { code });
      await assert.rejects(register("worker:1"), { code });
      await assert.rejects(register(), { code });
    });
  }
});
