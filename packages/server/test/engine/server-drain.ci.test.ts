/** The drain of a server, with real servers and workers. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { describe, it, type TestContext } from "node:test";

import { createClient, createWorker, task } from "@baton/sdk";
import { pino } from "pino";

import { readConfig } from "../../src/config/config.ts";
import { startServer } from "../../src/main.ts";
import { runCli } from "../cli.ts";
import { aDatabaseConnection, databaseUrl } from "../database.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";

/** The servers `one` and `two`. The client calls `two`, which the tests drain. */
async function aCluster(t: TestContext, settingsOfTwo: Readonly<Record<string, string>> = {}) {
  const cleanup = testCleanup(t);
  const url = databaseUrl(await aDatabaseConnection(cleanup));
  const apiKey = randomBytes(32).toString("hex");
  const start = async (name: string, settings: Readonly<Record<string, string>> = {}) => {
    const config = readConfig({
      DATABASE_URL: url,
      BATON_HTTP_PORT: "0",
      BATON_GRPC_PORT: "0",
      BATON_METRICS_PORT: "off",
      BATON_SERVER_NAME: name,
      BATON_ACCESS: "on",
      BATON_ADMIN_KEY: apiKey,
      ...settings,
    });
    const server = await startServer({ config, logger: pino({ level: "silent" }) });
    let stopped: Promise<void> | undefined;
    const stop = (): Promise<void> => (stopped ??= server.stop());
    cleanup.after(stop);
    return { address: `127.0.0.1:${server.grpcPort}`, httpPort: server.httpPort, stop };
  };
  const one = await start("one");
  const two = await start("two", settingsOfTwo);
  const aClient = (address: string, key = apiKey) => {
    const client = createClient({ address, apiKey: key });
    cleanup.after(() => client.close());
    return client;
  };
  const client = aClient(two.address);
  const starts: string[] = [];
  const gate = Promise.withResolvers<void>();
  const pay = task({
    name: "pay",
    run: async (order: string) => {
      starts.push(order);
      await gate.promise;
    },
  });
  const aWorker = (name: string, address: string, namespace = "default") => {
    const worker = createWorker({ name, address, namespace, apiKey, tasks: [pay], slots: 8 });
    cleanup.after(() => {
      gate.resolve();
      return worker.stop();
    });
    return worker;
  };
  const second = async (asking = client) =>
    (await asking.servers()).find(({ name }) => name === "two") ?? assert.fail("no such server");
  const drain = (wait: string) =>
    runCli(cleanup, ["cluster", "drain", "two", "--wait", wait], {
      env: { BATON_ADDRESS: one.address, BATON_API_KEY: apiKey },
    });
  return { one, two, apiKey, client, aClient, pay, starts, gate, aWorker, second, drain };
}

describe("the drain of a server", () => {
  it("serves and names a worker with one address, and runs each of its jobs once", async (t) => {
    const { one, two, client, pay, starts, gate, aWorker, second, drain } = await aCluster(t);
    const stranded = aWorker("stranded", two.address);
    await stranded.start();
    const jobs = await Promise.all(["a", "b", "c"].map((order) => client.enqueue(pay, order)));
    await until(() => starts.length === 3);

    await client.drainServer("two");
    await until(async () => (await client.workers()).some(({ health }) => health === "recovered"));
    const early = await drain("1ms");
    jobs.push(await client.enqueue(pay, "d"));
    await until(() => starts.length === 4);
    gate.resolve();
    await Promise.all(jobs.map((job) => job.result()));
    const { isDrained, dependentWorkers, workerCount } = await second();
    await aWorker("other", one.address).start();
    await stranded.drain();
    const late = await drain("1m");

    assert.equal(early.exitCode, 8, early.stderr);
    assert.match(early.stderr, /not safe to stop.*stranded/s);
    assert.deepEqual([isDrained, dependentWorkers, workerCount], [false, ["stranded"], 1]);
    assert.deepEqual([late.exitCode, late.stdout.trim()], [0, "two is drained, and safe to stop."]);
    assert.deepEqual(starts.toSorted(), ["a", "b", "c", "d"]);
  });

  it("is complete when a worker with all addresses has arrived elsewhere", async (t) => {
    const { one, two, client, pay, starts, gate, aWorker, second } = await aCluster(t);
    await client.drainServer("one");
    await until(async () => (await client.servers()).some(({ isDrained }) => isDrained));
    await aWorker("mover", `${one.address},${two.address}`).start();
    const job = await client.enqueue(pay, "a");
    await until(() => starts.length === 1);
    await client.undrainServer("one");

    await client.drainServer("two");
    await until(async () => (await second()).isDrained);

    assert.equal((await client.workers())[0]?.server, "one");
    gate.resolve();
    await job.result();
    assert.deepEqual(starts, ["a"]);
  });

  it("is not complete during the stop delay, even without workers", async (t) => {
    const { client } = await aCluster(t, { BATON_STOP_DELAY_MS: "1000" });

    const { isDraining, isDrained } = await client.drainServer("two");

    assert.deepEqual([isDraining, isDrained], [true, false]);
  });

  it("is named while it keeps a worker out, and lets it in when the other server is gone", async (t) => {
    const { one, two, client, pay, gate, aWorker, second } = await aCluster(t);
    const first = aWorker("first", one.address);
    await first.start();
    await first.drain();
    await client.drainServer("two");
    await until(async () => (await second()).isDrained);
    const job = await client.enqueue(pay, "a");
    const started = aWorker("late", two.address).start();

    await until(async () => (await client.refusals()).some(({ name }) => name === "late"));
    for (const read of [() => job.get(), () => client.diagnose()])
      await until(async () => JSON.stringify(await read()).includes("A server is drained"));
    await one.stop();
    await started;
    gate.resolve();
    await job.result();

    assert.equal((await second()).isDrained, false);
    assert.equal((await client.undrainServer("two")).isDraining, false);
  });

  it("counts the workers of all namespaces, but hides them from a restricted caller", async (t) => {
    const { two, apiKey, client, aClient, aWorker, second } = await aCluster(t);
    await aWorker("biller", two.address, "billing").start();
    const response = await fetch(`http://127.0.0.1:${two.httpPort}/api/v1/keys`, {
      method: "POST",
      headers: { authorization: `Bearer ${apiKey}`, "content-type": "application/json" },
      body: JSON.stringify({ name: "bo", roles: ["admin"], namespaces: ["default"] }),
    });
    const { key } = (await response.json()) as { readonly key: string };
    const restricted = aClient(two.address, key);
    const counts = [(await second()).workerCount, (await second(restricted)).workerCount];

    const { dependentWorkers } = await client.drainServer("two");
    const hidden = await second(restricted);

    assert.deepEqual(counts, [1, 0]);
    assert.deepEqual(dependentWorkers, ["biller (namespace billing)"]);
    assert.deepEqual([hidden.dependentWorkers, hidden.isDrained], [[], false]);
  });
});
