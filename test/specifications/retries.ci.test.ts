/** The keys `retry.*` of distributed-orchestrator, and `scheduler.job_timeout` of the Raft scheduler. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { before, describe, it } from "node:test";

import { task } from "@baton/sdk";
import { builtInTasks } from "@baton/tasks";
import { Client, credentials } from "@grpc/grpc-js";

import { OrchestratorService } from "../../packages/server/src/compat/gen/orchestrator/orchestrator.ts";
import { suiteCleanup, testCleanup } from "../../packages/server/test/suite.ts";
import { until } from "../../packages/server/test/until.ts";
import { aScheduler, type Scheduler } from "./a-scheduler.ts";
import { idIn } from "./outputs.ts";

const boom = task({
  name: "boom",
  run: (): never => {
    throw new Error("kaput");
  },
});
const twice = task({ name: "twice", maxAttempts: 2, run: () => null });
const hang = task({
  name: "hang",
  run: (_input, { signal }) => once(signal, "abort").then(() => signal.throwIfAborted()),
});
const JSON_TYPE = "-H 'content-type: application/json'";
const DEAD = { timeout: 120_000 };

describe("with retry.max_attempts", () => {
  const cleanup = suiteCleanup();
  let site: Scheduler;
  before(async () => {
    const environment = {
      CONDUCTOR_RETRY_MAX_ATTEMPTS: "25",
      CONDUCTOR_RETRY_INITIAL_BACKOFF: "1ms",
      CONDUCTOR_RETRY_MAX_BACKOFF: "1ms",
    };
    const echo = builtInTasks({}).filter(({ name }) => name === "echo");
    site = await aScheduler(cleanup, { environment, tasks: [boom, twice, ...echo] });
  });
  const post = async (route: string, body: string): Promise<string> =>
    idIn(await site.terminal.run(`curl -s localhost:8080${route} ${JSON_TYPE} -d '${body}'`));
  const attemptsOf = async (id: string): Promise<number> =>
    (await site.client.getJob(id)).maxAttempts;

  // Without the longest backoff, the last delays would take hours.
  it("a task that sets no number fails that often, within retry.max_backoff", DEAD, async () => {
    const id = await post("/job", '{"task":"boom","args":[]}');

    assert.equal(await attemptsOf(id), 25);
    await until(async () => (await site.client.getJob(id)).state === "dead");
    assert.equal((await site.client.getJob(id)).attempt, 25);
  });

  for (const [route, body] of [
    ["/job", '{"task":"echo","args":[]}'],
    ["/api/jobs", '{"name":"echo"}'],
    ["/api/v1/jobs", '{"task":"echo","input":1}'],
  ] as const) {
    it(`a built-in task has that number through ${route}`, async () => {
      assert.equal(await attemptsOf(await post(route, body)), 25);
    });
  }

  it("a job of orchestrator.Orchestrator has that number", async (t) => {
    const caller = new Client(`127.0.0.1:${site.server.grpcPort}`, credentials.createInsecure());
    t.after(() => caller.close());
    const { path, requestSerialize, responseDeserialize } = OrchestratorService.submitJob;

    const id = await new Promise<string>((resolve, reject) => {
      const request = { task: "echo", args: [] };
      caller.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, (error, job) =>
        job === undefined ? reject(new Error(error?.message)) : resolve(job.jobId),
      );
    });

    assert.equal(await attemptsOf(id), 25);
  });

  it("a step of a graph has that number", async () => {
    const id = await post("/api/jobs", '{"name":"graph","type":"dag","jobs":[{"name":"echo"}]}');

    const status = await site.terminal.until(
      `curl -s localhost:8080/api/job-status/${id}`,
      /Completed/,
    );

    assert.equal(await attemptsOf(idIn(status.slice(status.indexOf('"jobs"')))), 25);
  });

  it("a task or a job that sets a number keeps it", async () => {
    const jobs = [
      await site.client.enqueue(twice, null),
      await site.client.enqueue("echo", 1, { maxAttempts: 4 }),
    ];

    assert.deepEqual(await Promise.all(jobs.map(({ id }) => attemptsOf(id))), [2, 4]);
  });
});

it(
  "without retry.max_attempts, POST /job tries 3 times, after retry.initial_backoff and scheduler.job_timeout",
  DEAD,
  async (t) => {
    const environment = {
      CONDUCTOR_RETRY_INITIAL_BACKOFF: "24h",
      CONDUCTOR_SCHEDULER_JOB_TIMEOUT: "100ms",
    };
    const { client, terminal } = await aScheduler(testCleanup(t), { environment, tasks: [hang] });

    const id = idIn(
      await terminal.run(`curl -s localhost:8080/job -d '{"task":"hang","args":[]}'`),
    );

    await until(async () => (await client.getJob(id)).state === "scheduled");
    const { maxAttempts, attempts, runAt } = await client.getJob(id);
    const [{ error, finishedAt } = assert.fail()] = attempts;
    assert.deepEqual([maxAttempts, error?.code], [3, "timed_out"]);
    // The delay is random, up to the backoff. That is 1 s by default.
    assert.ok(Number(runAt) - Number(finishedAt) > 1_000);
    assert.equal((await (await client.enqueue(hang, null)).get()).maxAttempts, 10);
  },
);
