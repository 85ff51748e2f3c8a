/** Baton's own slowness, with default leases and real processes. Each law is judged by what the handlers saw. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { createClient, createWorker, durable, task } from "@baton/sdk";
import type { BatchItem, Client } from "@baton/sdk";
import pg from "pg";

import { aTcpProxy } from "../../packages/torture/src/tcp-proxy.ts";
import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { sized } from "../../packages/server/test/seed.ts";
import { aClient } from "../a-site.ts";
import { aServer, type ServerProcess } from "../server-process.ts";
import { aStage } from "../stage.ts";
import { until } from "../until.ts";
import { isolatedParent } from "./calling-tasks.ts";

/** Longer than a server's and a worker's lease together. */
const STALL_MS = sized({ usual: 16_000, full: 120_000 });
/** Longer than the default timeout of a client's call. */
const LONG_STALL_MS = sized({ usual: 36_000, full: 120_000 });
/** Long enough for a reaper to act after a stall, if it wrongly would. */
const AFTERMATH_MS = 14_000;
const WAIT_MS = 120_000;
const QUIET = { debug() {}, info() {}, warn() {}, error() {} };

/** Servers that each reach the database through a proxy of their own. */
async function aCluster(t: TestContext, serverCount: number) {
  const stage = aStage(t);
  const database = await aDatabaseConnection(stage);
  const socket = path.join(database.host ?? "", `.s.PGSQL.${database.port}`);
  const nodes = [];
  for (let number = 1; number <= serverCount; number += 1) {
    const link = await aTcpProxy(stage, socket);
    const [host, port] = link.address.split(":");
    const url = databaseUrl({ ...database, host, port: Number(port) });
    const environment = { BATON_SYSTEM_WORKER: "off" };
    nodes.push({
      link,
      server: await aServer(stage, url, { name: `server-${number}`, environment }),
    });
  }
  const [first = assert.fail()] = nodes;
  const last = nodes.at(-1) ?? first;
  const start = async (options: Parameters<typeof createWorker>[0]): Promise<void> => {
    const worker = createWorker({ ...options, logger: QUIET });
    stage.after(() => worker.stop());
    await worker.start();
  };
  return {
    stage,
    database,
    nodes,
    first,
    last,
    start,
    client: aClient(stage, last.server.address),
  };
}

/**
 * One job of each kind, whose handlers wait until they are released.
 *
 * @param abortOnLeaseExpiry the handlers then ignore their signals, so there is nothing to abort
 */
function aShop(abortOnLeaseExpiry?: true) {
  const starts: string[] = [];
  const released = new AbortController();
  const work = async (name: string, ctx: { readonly signal: AbortSignal }): Promise<string> => {
    starts.push(name);
    const signals = abortOnLeaseExpiry ? [released.signal] : [released.signal, ctx.signal];
    await sleep(2 ** 30, null, { signal: AbortSignal.any(signals) }).catch(() => null);
    if (!abortOnLeaseExpiry) ctx.signal.throwIfAborted();
    return "done";
  };
  const tasks = [
    task({
      name: "plain",
      abortOnLeaseExpiry,
      maxAttempts: 1,
      run: (_: object, ctx) => work("plain", ctx),
    }),
    task({
      name: "charge",
      abortOnLeaseExpiry,
      idempotent: false,
      run: (_: object, ctx) => work("charge", ctx),
    }),
    task({
      name: "ordered",
      abortOnLeaseExpiry,
      limits: [{ key: "${input.account}", ordered: true }],
      run: (_: object, ctx) => work("ordered", ctx),
    }),
  ];
  const order = durable({
    name: "order",
    abortOnLeaseExpiry,
    run: async (_: null, ctx) => {
      await ctx.step("pay", (step) => work("pay", step), { idempotent: false });
      return ctx.step("ship", () => (starts.push("ship"), "done"), { idempotent: false });
    },
  });
  const submit = async (client: Client) => {
    const jobs = await Promise.all(tasks.map((one) => client.enqueue(one, { account: "A" })));
    const all = [...jobs, await client.runs.start(order, null)];
    await until("four handlers", WAIT_MS, () => (starts.length === 4 ? true : undefined));
    return async (): Promise<void> => {
      const ends = await Promise.all(all.map((one) => one.result({ timeoutMs: WAIT_MS })));
      assert.deepEqual(
        [ends, starts.toSorted()],
        [Array(4).fill("done"), ["charge", "ordered", "pay", "plain", "ship"]],
      );
    };
  };
  return { code: { tasks, workflows: [order] }, submit, release: () => released.abort() };
}

describe("a healthy worker keeps its jobs", { concurrency: 2 }, () => {
  for (const [name, abortOnLeaseExpiry, serverCount, addressOf] of [
    ["two servers, gRPC", undefined, 2, (server: ServerProcess) => server.address],
    ["one server, URL", undefined, 1, (server: ServerProcess) => server.origin],
    ["abortOnLeaseExpiry, two servers, URL", true, 2, (server: ServerProcess) => server.origin],
  ] as const) {
    it(`while the database is silent (${name})`, async (t) => {
      const { nodes, first, start, client } = await aCluster(t, serverCount);
      const shop = aShop(abortOnLeaseExpiry);
      await start({ ...shop.code, address: addressOf(first.server) });
      const requireOnce = await shop.submit(client);

      const mends = nodes.map(({ link }) => link.silence());
      await sleep(STALL_MS);
      for (const mend of mends) mend();
      await sleep(AFTERMATH_MS);
      shop.release();

      await requireOnce();
    });
  }

  it("whose handlers end while the database refuses connections", async (t) => {
    const { nodes, first, start, client } = await aCluster(t, 2);
    const shop = aShop();
    await start({ ...shop.code, address: first.server.address });
    const requireOnce = await shop.submit(client);

    const mends = await Promise.all(nodes.map(({ link }) => link.refuse()));
    await sleep(STALL_MS);
    shop.release();
    await sleep(1_000);
    for (const mend of mends) await mend();

    await requireOnce();
  });

  it("while its only server is frozen", async (t) => {
    const { first, start, client } = await aCluster(t, 1);
    const shop = aShop();
    await start({ ...shop.code, address: first.server.address });
    const requireOnce = await shop.submit(client);

    first.server.signal("SIGSTOP");
    await sleep(STALL_MS);
    first.server.signal("SIGCONT");
    await sleep(AFTERMATH_MS);
    shop.release();

    await requireOnce();
  });

  it("while a load balancer is slow to admit its only server after a restart", async (t) => {
    const stage = aStage(t);
    const url = databaseUrl(await aDatabaseConnection(stage));
    const environment = { BATON_SYSTEM_WORKER: "off", BATON_STOP_DELAY_MS: "1000" };
    const before = await aServer(stage, url, { name: "before", environment });
    const balancer = await aTcpProxy(stage, before.address);
    const shop = aShop();
    const worker = createWorker({ ...shop.code, address: balancer.address, logger: QUIET });
    stage.after(() => worker.stop());
    await worker.start();
    const requireOnce = await shop.submit(aClient(stage, balancer.address));

    await before.stop();
    const after = await aServer(stage, url, { name: "after", environment });
    await sleep(AFTERMATH_MS);
    balancer.moveTo(after.address);
    shop.release();

    await requireOnce();
  });

  for (const fault of ["is frozen", "has lost the database"] as const) {
    it(`when its server ${fault}, and another one is healthy`, async (t) => {
      const { nodes, start, stage } = await aCluster(t, 2);
      const address = nodes.map(({ server }) => server.address).join();
      const shop = aShop();
      await start({ ...shop.code, address });
      const [worker] = await aClient(stage, address).workers();
      const [own, other] = worker?.server === "server-1" ? nodes : nodes.toReversed();
      assert.ok(own !== undefined && other !== undefined);
      const requireOnce = await shop.submit(aClient(stage, other.server.address));

      if (fault === "is frozen") own.server.signal("SIGSTOP");
      else own.link.silence();
      await sleep(AFTERMATH_MS);
      shop.release();

      await requireOnce();
    });
  }

  it("while a lock keeps the server from reading its stream", async (t) => {
    const { stage, database, first, start, client } = await aCluster(t, 1);
    let startCount = 0;
    const locked = Promise.withResolvers<void>();
    const chatty = task({
      name: "chatty",
      // So the test notices a lease that expires.
      abortOnLeaseExpiry: true,
      heartbeatTimeoutMs: 5_000,
      run: async (_: null, { log, heartbeat, signal }) => {
        startCount += 1;
        while (!(await Promise.race([locked.promise.then(() => true), sleep(100)]))) heartbeat();
        for (const endMs = performance.now() + STALL_MS; performance.now() < endMs; heartbeat()) {
          for (let line = 0; line < 50; line += 1) log.info("x".repeat(10_000));
          await sleep(100, null, { signal });
        }
      },
    });
    await start({ tasks: [chatty], address: first.server.address });
    const job = await client.enqueue(chatty, null);
    await until("the handler", WAIT_MS, () => (startCount > 0 ? true : undefined));
    const locker = new pg.Client(database);
    await locker.connect();
    stage.after(() => locker.end());

    await locker.query("begin; lock table baton.job, baton.log_line");
    locked.resolve();
    await sleep(STALL_MS);
    await locker.query("commit");
    await job.result({ timeoutMs: WAIT_MS });

    assert.equal(startCount, 1);
  });
});

describe("the calls of a handler take effect once", { concurrency: 3 }, () => {
  type Cluster = Awaited<ReturnType<typeof aCluster>>;
  const outages: Record<string, (cluster: Cluster) => Promise<() => unknown>> = {
    "the database stalls": ({ first }) => Promise.resolve(first.link.stall()),
    "the database refuses connections": ({ first }) => first.link.refuse(),
    "the server is frozen": ({ first }) => {
      first.server.signal("SIGSTOP");
      return Promise.resolve(() => first.server.signal("SIGCONT"));
    },
  };
  for (const [name, begin] of Object.entries(outages)) {
    it(`while ${name}, and other callers fail after their timeout`, async (t) => {
      const cluster = await aCluster(t, 1);
      const { stage, first, start } = cluster;
      const client = createClient({ address: first.server.address, logger: QUIET });
      stage.after(() => client.close());
      const directory = await mkdtemp(path.join(tmpdir(), "baton-calls-"));
      stage.after(() => rm(directory, { recursive: true }));
      const gate = path.join(directory, "gate");
      const [starts, effects]: [string[], string[]] = [[], []];
      const isDown = Promise.withResolvers<void>();
      const inOutage = async (way: string, call: () => Promise<unknown>): Promise<void> => {
        starts.push(way);
        await isDown.promise;
        await call();
      };
      const child = task({
        name: "child",
        on: "happened",
        run: ({ of }: { of: string }) => void effects.push(of),
      });
      const listener = durable({
        name: "listener",
        run: async (_: null, ctx) => {
          await ctx.waitFor("go");
          await ctx.step("note", () => void effects.push("signal"));
        },
      });
      const parent = task({
        name: "parent",
        maxAttempts: 1,
        run: ({ runId }: { runId: string }, ctx) =>
          inOutage("task", () =>
            Promise.all([
              ctx.enqueue(child, { of: "first of a group" }),
              ctx.enqueue(child, { of: "second of a group" }),
              client.enqueueMany(child, [{ of: "bulk" }]),
              client.emit("happened", { of: "event" }),
              client.runs.signal(runId, { name: "go" }),
              client.getJob(ctx.job.id),
            ]),
          ),
      });
      const batch = task({
        name: "batch",
        maxAttempts: 1,
        batch: { size: 1 },
        run: (items: readonly BatchItem<null, null>[]) =>
          inOutage("batch", async () => {
            for (const item of items) {
              await client.enqueue(child, { of: "batch" }, { idempotencyKey: item.idempotencyKey });
              item.succeed(null);
            }
          }),
      });
      const order = durable({
        name: "order",
        run: async (_: null, ctx) => {
          // The step then runs in a later job than the one that began the function.
          await ctx.call("first", child, { of: "call" });
          const submit = () => client.enqueue(child, { of: "step" });
          await ctx.step("submit", () => inOutage("step", submit), { maxAttempts: 1 });
        },
      });
      const tasks = [child, parent, batch, isolatedParent];
      await start({ tasks, workflows: [listener, order], address: first.server.address });
      const listening = await client.runs.start(listener, null);
      const all = [
        listening,
        await client.enqueue(parent, { runId: listening.id }),
        await client.enqueue(batch, null),
        await client.enqueue(isolatedParent, { gate }),
        await client.runs.start(order, null),
      ];
      const haveStarted = () => starts.length === 3 && existsSync(`${gate}.started`);
      await until("four handlers", WAIT_MS, () => haveStarted() || undefined);

      const mend = await begin(cluster);
      isDown.resolve();
      const outsider = assert.rejects(client.enqueue(child, { of: "outsider" }));
      await Promise.all([writeFile(gate, ""), sleep(LONG_STALL_MS), outsider]);
      await mend();

      await Promise.all(all.map((one) => one.result({ timeoutMs: WAIT_MS })));
      for await (const job of client.jobs({ task: "child" })) await client.job(job.id).result();
      // The outsider's call was in doubt, and may have been executed.
      assert.deepEqual(effects.filter((one) => one !== "outsider").toSorted(), [
        ...["batch", "bulk", "call", "event", "first of a group", "isolated"],
        ...["second of a group", "signal", "step"],
      ]);
      assert.equal(starts.length, 3);
    });
  }
});

describe("a handler with abortOnLeaseExpiry", () => {
  it("is aborted before its job starts on the other side of a partition", async (t) => {
    const { first, last, start, client } = await aCluster(t, 2);
    const events: string[] = [];
    const exclusive = task({
      name: "exclusive",
      abortOnLeaseExpiry: true,
      run: async (_: null, { job, signal }) => {
        events.push(`start ${job.attempt}`);
        if (job.attempt === 1) await sleep(2 ** 30, null, { signal }).catch(() => null);
        events.push(`end ${job.attempt}`);
        return job.attempt;
      },
    });
    await start({ tasks: [exclusive], address: first.server.address });
    const job = await client.enqueue(exclusive, null);
    await until("the handler", WAIT_MS, () => events[0]);
    await start({ tasks: [exclusive], address: last.server.address });

    first.link.silence();

    assert.equal(await job.result({ timeoutMs: WAIT_MS }), 2);
    assert.deepEqual(events, ["start 1", "end 1", "start 2", "end 2"]);
  });
});
