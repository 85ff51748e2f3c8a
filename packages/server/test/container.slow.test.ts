/** Servers and workers under the conventions of Kubernetes: service variables, probes, SIGTERM and a read-only root. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { createClient } from "@baton/sdk";
import pg from "pg";

import { freePorts } from "../src/local-cluster/free-ports.ts";
import { startCli } from "./cli.ts";
import { aDatabaseConnection, databaseUrl } from "./database.ts";
import { untilLockWaits } from "./lock-waits.ts";

const SERVICE = "tcp://127.0.0.1:9";

async function aServerProcess(t: TestContext, database: pg.ClientConfig, env = {}) {
  const [http, grpc] = await freePorts(2);
  const server = startCli(t, ["server", `--http-port=${http}`, `--grpc-port=${grpc}`], {
    env: { DATABASE_URL: databaseUrl(database), BATON_METRICS_PORT: "off", ...env },
  });
  const status = async (path: string): Promise<number> =>
    (await fetch(`http://127.0.0.1:${http}${path}`)).status;
  return { ...server, status, address: `127.0.0.1:${grpc}` };
}

/** On its own loopback address, where the usual ports are free. */
async function aServerAtPort(t: TestContext, database: pg.ClientConfig) {
  const [BATON_HOST, PORT] = ["127.0.0.84", String(await freePorts(1))];
  const server = startCli(t, ["server", "--platform-port"], {
    env: { DATABASE_URL: databaseUrl(database), BATON_METRICS_PORT: "off", BATON_HOST, PORT },
  });
  const address = `http://${BATON_HOST}:${PORT}`;
  return {
    ...server,
    address,
    status: async (path: string) => (await fetch(address + path)).status,
  };
}

async function aServerWhoseMigrationWaits(t: TestContext, start = aServerProcess) {
  const holder = new pg.Client(await aDatabaseConnection(t));
  const { host, port, user, password, database } = holder;
  await holder.on("error", () => undefined).connect();
  t.after(() => holder.end());
  await holder.query("begin; lock baton.migration");
  const server = await start(t, { host, port, user, password, database });
  await untilLockWaits({ host, port, user, password, database }, { table: "baton.migration" });
  return { server, release: () => holder.query("commit") };
}

describe("a server whose migration waits", () => {
  it("is alive, not ready, and ready afterwards", async (t) => {
    const { server, release } = await aServerWhoseMigrationWaits(t);
    const paths = ["/health", "/ready", "/api/v1/jobs"];

    assert.deepEqual(await Promise.all(paths.map(server.status)), [200, 503, 503]);
    await release();
    await server.line(/\bready\b/);
    assert.deepEqual(await Promise.all(paths.map(server.status)), [200, 200, 200]);
  });

  for (const [port, start] of Object.entries({
    "its HTTP port": aServerProcess,
    PORT: aServerAtPort,
  }))
    it(`serves a request that has waited for it at ${port}`, async (t) => {
      const { server, release } = await aServerWhoseMigrationWaits(t, start);
      const early = server.status("/api/v1/jobs");
      assert.equal(await server.status("/ready"), 503);

      await release();

      assert.equal(await early, 200);
    });

  it("stops on SIGTERM", async (t) => {
    const { server } = await aServerWhoseMigrationWaits(t);

    server.child.kill("SIGTERM");

    assert.equal((await server.ended).exitCode, 0);
  });
});

describe("with service variables and without a temporary folder", () => {
  it(
    "a worker connects, and script steps run",
    { skip: process.platform !== "linux" },
    async (t) => {
      const env = {
        TMPDIR: "/dev/null/missing",
        BATON_HTTP_PORT: SERVICE,
        BATON_METRICS_PORT: SERVICE,
        BATON_WORKER_METRICS_PORT: SERVICE,
      };
      const server = await aServerProcess(t, await aDatabaseConnection(t), env);
      const worker = startCli(t, ["worker", `--address=${server.address}`], { env });
      await Promise.all([server.line(/\bready\b/), worker.line(/\bconnected\b/)]);
      const client = createClient({ address: server.address });
      t.after(() => client.close());

      const run = await client.runs.start({
        definition: { name: "sum", steps: { sum: { script: "1 + 1" } } },
      });

      assert.equal(await run.result({ timeoutMs: 20_000 }), 2);
      server.child.kill("SIGTERM");
      assert.equal((await server.ended).exitCode, 0);
    },
  );
});
