/** `baton worker` with tasks that crash it or block it, and with an isolated one. */
import assert from "node:assert/strict";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";
import { Worker as Thread } from "node:worker_threads";

import { JobFailedError, secret, type JobHandle } from "@baton/sdk";

import { aSite } from "./a-site.ts";
import { startProgram, type RunningProgram } from "./child-process.ts";
import { tellLogOnFailure } from "./log-tail.ts";
import { aStage } from "./stage.ts";
import { block, crash, isolated, mail, mailing } from "./troubled-tasks.ts";
import { until } from "./until.ts";

const WAIT_MS = 240_000;
const WAIT = { timeoutMs: WAIT_MS };
const BATON = path.resolve(import.meta.dirname, "../packages/server/src/cli/baton.ts");
const TASKS = path.resolve(import.meta.dirname, "troubled-tasks.ts");

/** A server, and a worker that has the shortest lease unless told otherwise. */
async function aTroubledSite(t: TestContext, { leaseMs = 2_000, way = "gRPC" } = {}) {
  const stage = aStage(t);
  const { client, server } = await aSite(stage, { BATON_SECRETS_KEY: "ab".repeat(32) });
  const directory = await mkdtemp(path.join(tmpdir(), "baton-troubled-"));
  const [file, logFile] = [path.join(directory, "starts"), path.join(directory, "worker.log")];
  stage.after(() => rm(directory, { recursive: true }));
  stage.after(() => tellLogOnFailure(stage, logFile));
  const startWorker = (): RunningProgram => {
    const started = startProgram({
      program: BATON,
      arguments: [
        "worker",
        "--tasks",
        TASKS,
        "--no-built-in",
        "--metrics-port",
        "off",
        `--lease-ms=${leaseMs}`,
      ],
      environment: { BATON_ADDRESS: way === "gRPC" ? server.address : server.origin },
      logFile,
    });
    stage.after(() => started.end("SIGKILL"));
    return started;
  };
  const worker = startWorker();
  await worker.message();
  /** Pids that have noted a run of a task. */
  const pidsOf = async (name: string): Promise<readonly number[]> => {
    const lines = (await readFile(file, "utf8").catch(() => "")).split("\n");
    return lines.filter((line) => line.startsWith(name)).map((line) => Number(line.split(" ")[1]));
  };
  const pidOf = (index: number): Promise<number> =>
    until("an isolated attempt", WAIT_MS, async () => (await pidsOf("isolated"))[index]);
  const log = (): Promise<string> => readFile(logFile, "utf8");
  return { client, file, worker, startWorker, pidsOf, pidOf, log };
}

async function errorOf(job: JobHandle): Promise<string> {
  await assert.rejects(job.result(WAIT), JobFailedError);
  const { state, error } = await job.get();
  return `${state} ${error?.code}: ${error?.message}`;
}

/** A zombie counts as ended: containers often have no process that collects orphans. */
async function untilEnded(pid: number): Promise<void> {
  await until(`the end of process ${pid}`, 120_000, async () => {
    const stat = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => ") Z ");
    return stat.includes(") Z ") ? true : undefined;
  });
}

/** Like a container's CPU limit: the process runs for 5 ms, and then stands still for the rest of each 100 ms. @returns the end of the limit */
function limitCpu({ pid }: RunningProgram): () => Promise<void> {
  const code = `
    const cell = new Int32Array(new SharedArrayBuffer(4));
    for (;;) for (const [signal, ms] of [["SIGSTOP", 95], ["SIGCONT", 5]]) {
      process.kill(${pid}, signal);
      Atomics.wait(cell, 0, 0, ms);
    }`;
  const thread = new Thread(code, { eval: true, execArgv: [] });
  return async () => {
    await thread.terminate();
    process.kill(pid, "SIGCONT");
  };
}

describe("a worker process", { concurrency: 2 }, () => {
  it("that a job crashes loses only that job", async (t) => {
    const { client, file, startWorker, pidsOf, ...site } = await aTroubledSite(t);
    await client.workflows.put(mailing);
    await client.queues.pause("default");
    const culprit = await client.enqueue(crash, { file });
    const input = { file, ms: 1_000 };
    const mails = await Promise.all([1, 2, 3].map(() => client.enqueue(mail, input)));
    const run = await client.runs.start(mailing, {});
    await client.queues.resume("default");

    let { worker } = site;
    await until("the culprit's end", WAIT_MS, async () => {
      if (!worker.isRunning) worker = startWorker();
      return (await culprit.get()).state === "dead" ? true : undefined;
    });

    assert.match(await errorOf(culprit), /^dead lost_too_often/);
    assert.equal((await pidsOf("crash")).length, 10);
    const results = await Promise.all([...mails, run].map((one) => one.result(WAIT)));
    assert.deepEqual(results, ["sent", "sent", "sent", "sent"]);
  });

  for (const way of ["gRPC", "its URL"] as const) {
    it(`that a job blocks for three leases keeps all its jobs, through ${way}`, async (t) => {
      const { client, file, pidsOf } = await aTroubledSite(t, { leaseMs: 7_000, way });
      await client.queues.pause("default");
      const blocking = await client.enqueue(block, { file, ms: 21_000 });
      const neighbour = await client.enqueue(mail, { file, ms: 1_000 });
      await client.queues.resume("default");

      await Promise.all([blocking, neighbour].map((job) => job.result(WAIT)));

      assert.deepEqual(
        [(await pidsOf("block")).length, (await neighbour.get()).attempts.length],
        [1, 1],
      );
    });
  }

  it("with little CPU keeps its first jobs, although one of them blocks it for two leases", async (t) => {
    const { client, file, pidsOf, worker } = await aTroubledSite(t, { leaseMs: 7_000 });
    await client.queues.pause("default");
    const blocking = await client.enqueue(block, { file, ms: 14_000 });
    const neighbour = await client.enqueue(mail, { file, ms: 1_000 });
    const endLimit = limitCpu(worker);

    try {
      await client.queues.resume("default");
      await Promise.all([blocking, neighbour].map((job) => job.result(WAIT)));

      assert.deepEqual(
        [(await pidsOf("block")).length, (await neighbour.get()).attempts.length],
        [1, 1],
      );
    } finally {
      await endLimit();
    }
  });

  it("that a job blocks beyond all timeouts names the cause and the option, and ends only that job", async (t) => {
    const { client, file, pidsOf, log } = await aTroubledSite(t);
    await client.queues.pause("default");
    const culprit = await client.enqueue(
      block,
      { file, ms: 9_000 },
      { attemptTimeoutMs: 2_000, maxAttempts: 5 },
    );
    const neighbour = await client.enqueue(
      mail,
      { file, ms: 1_000 },
      { attemptTimeoutMs: 2_000, maxAttempts: 5 },
    );
    await client.queues.resume("default");

    const error = await errorOf(culprit);

    assert.match(error, /^dead event_loop_blocked: .*blocked for \d{4} ms.*option isolate/);
    assert.match(await log(), /blocked for \d{4} ms.*option isolate/);
    assert.equal(await neighbour.result(WAIT), "sent");
    // On a busy machine the short lease can also expire before the first block.
    const codes = (await neighbour.get()).attempts.map((attempt) => attempt.error?.code);
    assert.ok(codes.includes("worker_blocked"), `its attempts ended with ${codes.join()}`);
    const runCount = (await pidsOf("block")).length;
    assert.ok(runCount <= 5, `the handler ran ${runCount} times`);
  });

  it("runs an isolated task that blocks, fails, crashes, is stopped or submits", async (t) => {
    const { client, file, worker, pidOf, log } = await aTroubledSite(t);
    await client.secrets.set("key", "hunter2-hunter2", { tasks: [] });
    const key = secret("key");

    const neighbour = await client.enqueue(mail, { file, ms: 4_000 });
    const blocking = await client.enqueue(isolated, { file, ms: 4_000, secret: key });
    assert.deepEqual([await blocking.result(WAIT), await neighbour.result(WAIT)], ["done", "sent"]);
    assert.deepEqual([(await blocking.get()).attempt, (await neighbour.get()).attempt], [1, 1]);
    const lines = JSON.stringify(await Array.fromAsync(blocking.logs()));
    assert.match(lines, /"started".*"secret"/);

    const waiting = await client.enqueue(isolated, { file, next: "wait" });
    await until("progress", WAIT_MS, async () => (await waiting.get()).progress ?? undefined);
    await waiting.cancel();
    assert.equal(await waiting.result(WAIT), "aborted");

    const stuck = await client.enqueue(isolated, { file, ms: 600_000 });
    const stuckPid = await pidOf(2);
    await stuck.cancel();
    assert.match(await errorOf(stuck), /^cancelled/);
    await untilEnded(stuckPid);

    const late = await client.enqueue(isolated, { file, ms: 600_000 }, { attemptTimeoutMs: 1_000 });
    assert.match(await errorOf(late), /^dead timed_out/);
    const crashing = await client.enqueue(isolated, { file, next: "crash" });
    assert.match(await errorOf(crashing), /^dead process_crashed: .*exited with code 3/);
    const refused = await errorOf(
      await client.enqueue(isolated, { file, next: "throw", secret: key }),
    );
    assert.match(refused, /^dead refused: refused /);
    const parent = await client.enqueue(isolated, { file, next: "enqueue" });
    assert.equal(await parent.result(WAIT), "sent");
    assert.doesNotMatch(lines + refused + (await log()), /hunter2/);
    assert.ok(worker.isRunning);
  });

  it("finishes an isolated job when it drains, and leaves none when it is killed", async (t) => {
    const { client, file, worker, startWorker, pidOf } = await aTroubledSite(t);
    const job = await client.enqueue(isolated, { file, ms: 2_000 });

    process.kill(await pidOf(0), "SIGTERM");
    await worker.end("SIGTERM");
    const { state, attempt } = await job.get();
    const next = startWorker();
    await client.enqueue(isolated, { file, ms: 600_000 });
    const pid = await pidOf(1);
    await next.end("SIGKILL");

    assert.deepEqual([state, attempt], ["succeeded", 1]);
    await untilEnded(pid);
  });
});
