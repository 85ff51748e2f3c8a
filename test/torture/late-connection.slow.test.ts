/**
 * A worker's connection is cut while a server with a slow database books it in, and the worker connects to another
 * server. The first server is late with an older connection: the newer one stays the worker's.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { aClient, aSite } from "../a-site.ts";
import { aServer } from "../server-process.ts";
import { aStage } from "../stage.ts";
import { aSteeredWorker } from "../steered-worker.ts";
import { aTcpProxy } from "../../packages/torture/src/tcp-proxy.ts";
import { WireWorker } from "../wire-worker.ts";

/** Long enough for a busy machine, and short enough to wait for its end. */
const MOVED_LEASE_MS = 8_000;
/** A lease that is over is found within this time. */
const REAPED_MS_MAX = 3_000;

test("a worker keeps its job when a slow server books an older connection of it", async (t) => {
  const stage = aStage(t);
  const database = await aDatabaseConnection(stage);
  const slowDatabase = await aTcpProxy(stage, `${database.host}/.s.PGSQL.${database.port}`);
  const [host, port] = slowDatabase.address.split(":");
  const slow = await aServer(stage, databaseUrl({ ...database, host, port: Number(port) }), {
    name: "slow",
  });
  const quick = await aServer(stage, databaseUrl(database), { name: "quick" });
  const client = aClient(stage, quick.address);
  const balancer = await aTcpProxy(stage, slow.address);

  const booking = slowDatabase.holdBack("insert into baton.worker");
  const connecting = aSteeredWorker(stage, {
    address: balancer.address,
    name: "moved",
    tasks: ["steered"],
    leaseMs: MOVED_LEASE_MS,
  });
  const letBookingPass = await booking;
  balancer.moveTo(quick.address);
  const worker = await connecting;
  const { id: jobId } = await client.enqueue("steered");
  const started = await worker.next("started");
  letBookingPass();
  // Time is what this is about: a worker that counts as disconnected loses its jobs after its lease.
  await sleep(MOVED_LEASE_MS + REAPED_MS_MAX);

  const workers = await client.workers();
  assert.deepEqual(
    workers.map(({ name, state, server }) => [name, state, server]),
    [["moved", "active", "quick"]],
  );
  worker.order({ ...started, kind: "return", value: "done" });
  assert.equal(await client.job(jobId).result(), "done");
  const { attempts } = await client.getJob(jobId);
  assert.deepEqual(
    attempts.map(({ attempt, outcome }) => [attempt, outcome]),
    [[1, "succeeded"]],
  );
});

test("a server closes the stream of a worker that has a newer connection elsewhere", async (t) => {
  const stage = aStage(t);
  const { address, url, client } = await aSite(stage);
  const second = await aServer(stage, url, { name: "second" });
  const older = await WireWorker.connect(stage, address);
  older.keepAlive();

  const newer = await WireWorker.connect(stage, second.address, { ...older.hello, connection: 2 });
  newer.keepAlive();

  const { reason } = await older.next("goodbye");
  assert.equal(reason, "connection_replaced");
  const { id: jobId } = await client.enqueue("wire");
  assert.equal((await newer.job()).jobId, jobId);
});
