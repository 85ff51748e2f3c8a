/** Jobs that were sent to a worker which cannot begin them. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";
import { promisify } from "node:util";

import { credentials } from "@grpc/grpc-js";
import { JobFailedError, task, type JobHandle } from "@baton/sdk";

import { aTcpProxy } from "../../../torture/src/tcp-proxy.ts";
import { aDirectory } from "../a-directory.ts";
import { aServer } from "../cli.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { aBlockableWorker, WAIT } from "./a-blockable-worker.ts";

describe("a worker that cannot begin its jobs", { concurrency: 3 }, () => {
  const baton = new TestedBaton();

  async function aProcess(t: TestContext, options: object = {}) {
    const { client, server } = baton;
    // Several of these processes start at the same time, and none is meant to lose its lease for lack of CPU.
    const usual = { address: server.address, leaseMs: 60_000 };
    const worker = await aBlockableWorker(t, client, { ...usual, ...options });
    const other = task({ name: worker.name, idempotent: false, run: () => "other worker" });
    return { ...worker, addWorker: () => baton.worker({ tasks: [other] }) };
  }

  const sent = (job: JobHandle) => until(async () => (await job.get()).state === "running");
  const endOf = async (job: JobHandle) => [await job.result(WAIT), (await job.get()).attempt];

  for (const prefetch of [undefined, 0])
    it(`returns those that arrive during a block, and keeps the one that runs: prefetch ${prefetch}`, async (t) => {
      const { block, enqueue, addWorker, release } = await aProcess(t, { prefetch });
      const blocker = await block();

      const job = await enqueue("waits");
      await addWorker();

      assert.deepEqual(await endOf(job), ["other worker", 1]);
      assert.deepEqual(await release(), ["blocker"]);
      assert.deepEqual(await endOf(blocker), ["blocked worker", 1]);
    });

  it("returns those that have arrived together with the job that blocks", async (t) => {
    const { name, file, said, addWorker, release } = await aProcess(t, { slots: 2, prefetch: 1 });
    const inputs = [{ id: "blocker", file }, { id: "has a slot" }, { id: "has none" }];
    const [, ...jobs] = await baton.client.enqueueMany(name, inputs);
    await said("blocker");

    await addWorker();

    for (const job of jobs) assert.deepEqual(await endOf(job), ["other worker", 1]);
    assert.deepEqual(await release(), ["blocker"]);
  });

  it("runs a returned job once itself, if there is no other worker", async (t) => {
    const { name, file, said, release } = await aProcess(t);
    const inputs = [{ id: "blocker", file }, { id: "waits" }];
    const [, job = assert.fail()] = await baton.client.enqueueMany(name, inputs);
    await said("blocker");
    await until(async () => (await job.get()).state === "queued");

    assert.deepEqual(await release(), ["blocker", "waits"]);
    assert.deepEqual(await endOf(job), ["blocked worker", 1]);
  });

  it("returns them if the application blocks an idle worker", async (t) => {
    const { file, child, said, enqueue, addWorker, release } = await aProcess(t);
    child.stdin.write(file);
    await said("application");

    const job = await enqueue("waits");
    await addWorker();

    assert.deepEqual(await endOf(job), ["other worker", 1]);
    assert.deepEqual(await release(), ["application"]);
  });

  it("returns them through another server than that of its stream", async (t) => {
    const other = await aServer(t, { DATABASE_URL: baton.server.databaseUrl });
    // Renewals try the stream's server last.
    const address = `${baton.server.address},${other.address}`;
    const { block, enqueue, addWorker, release } = await aProcess(t, { address });
    await block();

    const job = await enqueue("waits");
    await until(async () => (await job.get()).state === "running");
    await addWorker();

    assert.deepEqual(await endOf(job), ["other worker", 1]);
    assert.deepEqual(await release(), ["blocker"]);
  });

  it("says at its start that it has no thread to protect it", async () => {
    const warnings: string[] = [];
    const warn = (message: string) => void warnings.push(message);
    const logger = { debug: () => undefined, info: () => undefined, warn, error: warn };
    const tasks = [task({ name: randomUUID(), run: () => undefined })];

    await baton.worker({ tasks, logger, credentials: credentials.createInsecure() });

    assert.match(warnings.join(), /cannot renew the lease from a thread.*use the option tls/);
  });

  it("starts although its thread fails to load, and gives the thread Yarn's resolver", async (t) => {
    const resolver = path.join(aDirectory(t), ".pnp.cjs");
    writeFileSync(
      resolver,
      'if (!require("node:worker_threads").isMainThread) throw new Error("no package");',
    );
    const program = `
      const { createWorker, task } = await import("@baton/sdk");
      const worker = createWorker({ address: process.argv[1], tasks: [task({ name: "unthreaded", run() {} })] });
      await worker.start();
      console.log("started");
      await worker.stop();`;

    const { stdout, stderr } = await promisify(execFile)(
      process.execPath,
      ["--conditions=source", "--input-type=module", "--eval", program, baton.server.address],
      { env: { ...process.env, NODE_OPTIONS: `--require ${resolver}` } },
    );

    assert.match(stdout, /^started$/m);
    assert.match(stdout + stderr, /cannot renew the lease from a thread.*no package/);
  });

  it("renews its lease without the thread when its stream goes silent", async (t) => {
    const proxy = await aTcpProxy(t, baton.server.address);
    const gate = Promise.withResolvers<string>();
    const name = randomUUID();
    const work = task({ name, idempotent: false, run: () => gate.promise });
    const options = {
      name,
      address: proxy.address,
      credentials: credentials.createInsecure(),
      leaseMs: 16_000,
    };
    await baton.worker({ ...options, tasks: [work] });
    const job = await baton.client.enqueue(name, {});
    await sent(job);

    const letNewOnesPass = proxy.silence();
    letNewOnesPass();
    const renewed = "select from baton.worker where name = $1 and renewed_at is not null";
    await until(async () => (await baton.pool.query(renewed, [name])).rowCount === 1);
    gate.resolve("kept");

    assert.deepEqual(await endOf(job), ["kept", 1]);
  });

  it("does not start a job whose deadline has passed while its process was suspended", async (t) => {
    const { child, enqueue, release } = await aProcess(t);
    child.kill("SIGSTOP");
    const job = await enqueue("late", { deadline: "1s" });
    await sent(job);
    const clock = await enqueue("clock", { deadline: "1s", requires: { own: "nothing" } });
    await assert.rejects(clock.result(WAIT), JobFailedError);

    child.kill("SIGCONT");

    await assert.rejects(job.result(WAIT), JobFailedError);
    assert.deepEqual([(await job.get()).error?.code, await release()], ["deadline_exceeded", []]);
  });

  it("leaves no doubt about a job whose deadline passes while it waits for a slot", async () => {
    const gate = Promise.withResolvers<void>();
    const work = task({ name: randomUUID(), idempotent: false, run: () => gate.promise });
    await baton.worker({ tasks: [work], slots: 1, prefetch: 1 });
    await sent(await baton.client.enqueue(work.name, {}));

    const job = await baton.client.enqueue(work.name, {}, { deadline: "1s" });

    await assert.rejects(job.result(WAIT), JobFailedError).finally(gate.resolve);
    assert.equal((await job.get()).error?.code, "deadline_exceeded");
  });
});
