/** The network between a server and PostgreSQL fails, or the server freezes while it writes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import type { Client } from "@baton/sdk";
import pg from "pg";

import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { untilLockWaits } from "../../packages/server/test/lock-waits.ts";
import { aClient } from "../a-site.ts";
import { aServer, type ServerProcess } from "../server-process.ts";
import { aStage, type Stage } from "../stage.ts";
import { aTcpProxy, type TcpProxy } from "../../packages/torture/src/tcp-proxy.ts";
import { until, within } from "../until.ts";
import { aTask, WireWorker } from "../wire-worker.ts";

const TASK = "noop";

/** Against a hang: a frozen server and a silent connection stay so for ever. */
const WAIT_MS_MAX = 120_000;
/** The default of BATON_DATABASE_CONNECTIONS. */
const POOL_CONNECTIONS = 12;

test("a server that freezes inside a transaction does not block the others", async (t) => {
  const stage = aStage(t);
  const { database, proxy, server, client } = await aProxiedServer(stage);
  const other = await aServer(stage, databaseUrl(database), { name: "other" });
  const atOther = aClient(stage, other.address);
  const observer = await anObserver(stage, database);
  // A first call also makes its lane and its connections, and would time out before it writes.
  await client.enqueue(TASK, 1, { idempotencyKey: "earlier" });
  proxy.delay(500);
  const cutOff = client.enqueue(TASK, 1, { idempotencyKey: "same" }).catch(() => undefined);

  await until("a transaction that writes", WAIT_MS_MAX, () => isWriting(observer));
  server.signal("SIGSTOP");
  const startMs = performance.now();
  const job = await within(
    WAIT_MS_MAX,
    "an answer to the same call at the other server",
    atOther.enqueue(TASK, 1, { idempotencyKey: "same" }),
  );
  t.diagnostic(`answered after ${Math.round(performance.now() - startMs)} ms`);

  proxy.delay(0);
  server.signal("SIGCONT");
  await cutOff;
  const again = await client.enqueue(TASK, 1, { idempotencyKey: "same" });
  assert.equal(again.id, job.id);
});

test("a server keeps its lease while calls take all its connections", async (t) => {
  const stage = aStage(t);
  const { database, client } = await aProxiedServer(stage);
  const [blocker, observer] = [
    await anObserver(stage, database),
    await anObserver(stage, database),
  ];
  const job = await client.enqueue(TASK, 1, { delayMs: 3_600_000 });
  await blocker.query("begin; select from baton.job for update");
  const calls = Promise.allSettled(Array.from({ length: 50 }, () => job.cancel()));
  await untilLockWaits(database, { count: POOL_CONNECTIONS });

  const renewals = new Set<string | undefined>();
  await until("three renewals", WAIT_MS_MAX, async () => {
    const { rows } = await observer.query<{ at: string }>(
      "select renewed_at::text as at from baton.server",
    );
    return renewals.add(rows[0]?.at).size > 3 || undefined;
  });

  await blocker.query("rollback");
  await calls;
});

test("a server whose database connections went silent works again after the network does", async (t) => {
  const stage = aStage(t);
  const { proxy, server, client } = await aProxiedServer(stage);
  // Several connections of the pool are open, and most of them idle.
  await Promise.all(Array.from({ length: 50 }, (_, index) => client.enqueue(TASK, index)));

  const endSilence = proxy.silence();
  const meanwhile = client.enqueue(TASK, 0, { idempotencyKey: "meanwhile" });
  await sleep(5_000);
  endSilence();
  const startMs = performance.now();

  await within(WAIT_MS_MAX, "the call of during the silence to be answered", meanwhile);
  for (let index = 0; index < 20; index += 1) await client.enqueue(TASK, index);
  await until("the server to be ready", WAIT_MS_MAX, () => isReady(server));
  const tookMs = Math.round(performance.now() - startMs);
  t.diagnostic(`works again after ${tookMs} ms`);
  const again = await client.enqueue(TASK, 0, { idempotencyKey: "meanwhile" });
  assert.equal(again.id, (await meanwhile).id);
});

test("every call is refused while the database is silent", async (t) => {
  const stage = aStage(t);
  const { proxy, server, client } = await aProxiedServer(stage);
  await client.enqueue(TASK, 0);
  // Without the client's own repeats.
  const post = async (path: string, body: object = {}): Promise<number> => {
    const response = await fetch(`${server.origin}/api/v1/${path}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    await response.body?.cancel();
    return response.status;
  };

  proxy.silence();
  const bulks = Array.from({ length: 8 }, (_, bulk) =>
    post("jobs/bulk", {
      jobs: [1, 2].map((job) => ({ task: TASK, idempotencyKey: `bulk ${bulk} ${job}` })),
    }),
  );
  const statuses = await Promise.all([
    ...bulks,
    post("jobs", { task: TASK }),
    post("jobs", { task: TASK, idempotencyKey: "key" }),
    post("jobs/cancel", { filter: { queue: "default" } }),
    post("queues/default/pause"),
  ]);

  assert.deepEqual(
    statuses,
    statuses.map(() => 503),
  );
});

test("jobs run exactly once over connections that are slow, and cut again and again", async (t) => {
  const stage = aStage(t);
  const { proxy, server, client } = await aProxiedServer(stage);
  const worker = await WireWorker.connect(stage, server.address, {
    tasks: [aTask(TASK)],
  });
  worker.keepAlive();
  proxy.delay(20);
  const count = 100;

  const submitting = Promise.all(
    Array.from({ length: count }, async (_, index) => {
      await sleep(index * 50);
      return client.enqueue(TASK, index, { idempotencyKey: `cut ${index}` });
    }),
  );
  const cutting = (async () => {
    for (let cut = 0; cut < 10; cut += 1) {
      await sleep(500);
      proxy.cut();
    }
  })();
  const ended = new Set<string>();
  while (ended.size < count) {
    const job = await within(WAIT_MS_MAX, `job ${ended.size + 1} to start`, worker.job());
    await worker.report(job);
    ended.add(job.jobId);
  }

  await cutting;
  const submitted = await submitting;
  assert.deepEqual(new Set(submitted.map((job) => job.id)), ended);
  const jobs = await Promise.all(submitted.map((job) => job.get()));
  assert.deepEqual(new Set(jobs.map((job) => job.state)), new Set(["succeeded"]));
  worker.cut();
});

interface ProxiedServer {
  /** Past the proxy. */
  readonly database: pg.ClientConfig;
  /** Between the server and PostgreSQL. */
  readonly proxy: TcpProxy;
  readonly server: ServerProcess;
  readonly client: Client;
}

async function aProxiedServer(stage: Stage): Promise<ProxiedServer> {
  const database = await aDatabaseConnection(stage);
  const proxy = await aTcpProxy(stage, `${database.host}/.s.PGSQL.${database.port}`);
  const [host, port] = proxy.address.split(":");
  const url = databaseUrl({ ...database, host, port: Number(port) });
  const server = await aServer(stage, url, { name: "proxied" });
  const client = aClient(stage, server.address);
  await client.tasks.put({ name: TASK });
  return { database, proxy, server, client };
}

async function anObserver(stage: Stage, database: pg.ClientConfig): Promise<pg.Client> {
  const observer = new pg.Client(database);
  await observer.connect();
  stage.after(() => observer.end());
  return observer;
}

/** Whether the proxied server has written something in a transaction that is open, and says nothing at present. */
async function isWriting(observer: pg.Client): Promise<true | undefined> {
  const { rowCount } = await observer.query(`
    select from pg_stat_activity
     where datname = current_database() and application_name = 'baton proxied'
       and state = 'idle in transaction' and backend_xid is not null`);
  return rowCount === 0 ? undefined : true;
}

async function isReady({ origin }: ServerProcess): Promise<true | undefined> {
  const response = await fetch(`${origin}/ready`);
  await response.body?.cancel();
  return response.ok ? true : undefined;
}
