/** PostgreSQL as providers offer it: behind a pooler, with few connections and few rights. */
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { before, describe, it, type TestContext } from "node:test";

import { createClient, createWorker, durable, task } from "@baton/sdk";
import pg from "pg";

import { aServer, runCli } from "../../test/cli.ts";
import {
  aDebianPostgres,
  aPgBouncer,
  lacksDebianPostgres,
  runClient,
  type DebianPostgres,
} from "../../test/debian-postgres.ts";
import { suiteCleanup, testCleanup } from "../../test/suite.ts";
import { until } from "../../test/until.ts";
import { examineDatabase } from "../cli/examine-database.ts";
import { aTcpProxy } from "../../../torture/src/tcp-proxy.ts";
import { ConnectionBudget } from "./connection-budget.ts";
import { openDatabase } from "./db.ts";
import { withRetry } from "./retry.ts";
import { openServerPools } from "./server-pools.ts";
import { sql } from "./sql.ts";

const quiet = () => undefined;
const common = (connectionString: string) => ({
  connection: { connectionString },
  applicationName: "test",
  onError: quiet,
});

describe("a managed PostgreSQL", { skip: lacksDebianPostgres() }, () => {
  const cleanup = suiteCleanup();
  let postgres: DebianPostgres;
  before(async () => {
    postgres = await aDebianPostgres(cleanup);
  });
  const urlOf = (name: string, port = postgres.port, user = name) =>
    `postgres://${user}@127.0.0.1:${port}/${name}`;
  const psql = (name: string, ...statements: string[]) =>
    runClient("psql", [
      urlOf(name, postgres.port, "postgres"),
      "-vON_ERROR_STOP=1",
      "-At",
      ...statements.map((one) => `-c${one}`),
    ]);
  let count = 0;
  /** A role with a database of the same name. */
  const aProject = async (limit = -1) => {
    const name = `project${(count += 1)}`;
    await psql(
      "postgres",
      `create user ${name} connection limit ${limit}`,
      `create database ${name} owner ${name}`,
    );
    return name;
  };
  const fiveConnections = {
    "a role": async () => urlOf(await aProject(5)),
    PgBouncer: async () =>
      urlOf(await aProject(), await aPgBouncer(cleanup, postgres, { default_pool_size: 5 })),
    "a pooler that refuses": async () =>
      urlOf(
        await aProject(),
        await aSupavisor(cleanup, await aPgBouncer(cleanup, postgres, {}), 5),
      ),
  };

  it("keeps the sessions of an application in transaction mode as they are", async (t) => {
    const port = await aPgBouncer(cleanup, postgres, {
      pool_mode: "transaction",
      default_pool_size: 1,
    });
    const url = urlOf(await aProject(), port);
    const application = await aClient(t, url);
    const settings = async () =>
      (await application.query("select name, setting from pg_settings")).rows.map(
        (row) => `${row.name}=${row.setting}`,
      );
    const own = await settings();

    await assert.rejects(aServer(testCleanup(t), { DATABASE_URL: url }), /pool_mode = session/);
    assert.match(
      (await runCli(t, ["migrate", "--status", "--database-url", url])).stderr,
      /pool_mode = session/,
    );
    assert.partialDeepStrictEqual(await examineDatabase(url), [{ check: "pooler" }]);

    assert.deepEqual(
      (await settings()).filter((one) => !own.includes(one)),
      [],
    );
  });

  it("does not end a session that the pooler has passed on to an application", async (t) => {
    const [name, port] = [await aProject(), await aPgBouncer(cleanup, postgres, {})];
    const proxy = await aTcpProxy(t, `127.0.0.1:${port}`);
    const db = open(t, `postgres://${name}@${proxy.address}/${name}`);
    const [{ pid } = assert.fail()] = await db.query<{ pid: number }>(
      sql`select pg_backend_pid() as pid`,
    );
    const held = proxy.holdBack("unheard");
    const failing = assert.rejects(db.query(sql`select 'unheard'`));
    await held;
    proxy.cut();
    await failing;
    let application: pg.Client | undefined;
    await until(async () => {
      application = await aClient(t, urlOf(name, port));
      return (await application.query(`select where pg_backend_pid() = ${pid}`)).rowCount === 1;
    });

    await db.query(sql`select`);

    assert.equal((await application?.query("select pg_sleep(0.1)"))?.rowCount, 1);
  });

  for (const [limiter, aUrl] of Object.entries(fiveConnections)) {
    it(`runs jobs, functions and lists on the five connections of ${limiter}`, async (t) => {
      assert.match(await work(t, await aUrl()), /uses (only )?5\b/);
    });
  }

  for (const limiter of ["a role", "PgBouncer"] as const) {
    it(`leaves each pool a connection when ${limiter} grants fewer than at the start`, async (t) => {
      const budget = new ConnectionBudget(12, 19, quiet);
      const listeners = { engine: { onError: quiet }, reads: { onError: quiet } };
      const pools = openServerPools(common(await fiveConnections[limiter]()), budget, listeners);
      const { db, reads, leases } = pools;
      t.after(() => Promise.all(Object.values(pools).map((pool) => pool.close())));
      await leases.query(sql`select`);
      await Promise.all([1, 2, 3, 4].map(() => db.query(sql`select pg_sleep(0.1)`)));

      await withRetry(reads, () => reads.query(sql`select`));
      const singles = [await db.connect("listener"), await db.connect("vacuum")];
      // No connection is left for a probe, and that is no outage.
      await db.query(sql`select pg_sleep(2)`);

      await Promise.all(singles.map((client) => client.end()));
      assert.equal(budget.count, 5);
    });
  }

  it("works without the rights that providers withhold", async (t) => {
    const name = await aProject();
    await psql(
      name,
      "revoke execute on function pg_current_wal_lsn, pg_walfile_name, pg_terminate_backend from public",
      "revoke select on pg_stat_replication, pg_replication_slots, pg_prepared_xacts from public",
      `revoke temporary on database ${name} from public, ${name}`,
    );
    const proxy = await aTcpProxy(t, `127.0.0.1:${postgres.port}`);
    const db = open(t, `postgres://${name}@127.0.0.1:1,${proxy.address}/${name}?sslmode=prefer`);
    for (let round = 0; round < 50; round += 1) await db.query(sql`select`);
    const sessions = await psql(
      "postgres",
      `select sessions from pg_stat_database where datname = '${name}'`,
    );
    assert.ok(Number(sessions) < 5, sessions);

    await assert.rejects(
      db.transaction(async (tx) => {
        proxy.cut();
        await tx.query(sql`select`);
      }),
    );
    await withRetry(db, () => db.query(sql`select`));

    assert.match(await work(t, urlOf(name)), /pg_read_all_stats/);
  });

  it("does not warn of fsync on Neon", async () => {
    const name = await aProject();
    await psql(name, `alter database ${name} set neon.timeline_id = 'f00d'`);

    assert.deepEqual(
      (await examineDatabase(urlOf(name))).map(({ check }) => check),
      ["pg_read_all_stats"],
    );
  });

  it("names the provider's URL that works, without the password", async () => {
    const port = await aPgBouncer(cleanup, postgres, { pool_mode: "transaction" });
    for (const [given, expected] of [
      ["aws-0-eu.pooler.supabase.com:6543", "aws-0-eu.pooler.supabase.com:5432"],
      ["db.project.supabase.co:6543", "db.project.supabase.co:5432"],
      ["ep-a-pooler.c-2.eu.aws.neon.tech", "ep-a.c-2.eu.aws.neon.tech"],
      ["a.postgres.database.azure.com:6432", "a.postgres.database.azure.com:5432"],
    ]) {
      // The parameters override the address.
      const [finding] = await examineDatabase(
        `postgres://me:secret@${given}/postgres?host=127.0.0.1&port=${port}`,
      );

      assert.equal(
        finding?.remedy.split(" ").at(-1),
        `postgres://me:PASSWORD@${expected}/postgres`,
      );
    }
  });
});

function open(t: TestContext, url: string) {
  const db = openDatabase({ ...common(url), connectionsMax: 1 });
  t.after(() => db.close());
  return db;
}

async function aClient(t: TestContext, url: string) {
  const client = new pg.Client(url).on("error", quiet);
  t.after(() => client.end());
  await client.connect();
  return client;
}

/** Runs a server under a mixed load. @returns its diagnosis */
async function work(t: TestContext, url: string) {
  const cleanup = testCleanup(t);
  const { address } = await aServer(cleanup, { DATABASE_URL: url });
  const ran: number[] = [];
  const note = task({
    name: "note",
    limits: [{ name: "some", count: 5 }],
    run: (n: number) => ran.push(n),
  });
  const calls = durable({ name: "calls", run: (n: number, ctx) => ctx.call("note", note, n) });
  const worker = createWorker({ address, tasks: [note], workflows: [calls] });
  const client = createClient({ address });
  cleanup.after(() => client.close());
  cleanup.after(() => worker.stop());
  await worker.start();
  const numbers = Array.from({ length: 40 }, (_, n) => n);
  await Promise.all(
    numbers.map(async (n) => {
      const options = { idempotencyKey: `key-${n}` };
      const started = await (n % 2
        ? client.enqueue(note, n, options)
        : client.runs.start(calls, n, options));
      await Promise.all([started.result(), client.listJobs()]);
    }),
  );
  assert.deepEqual(
    ran.toSorted((a, b) => a - b),
    numbers,
  );
  return JSON.stringify(await client.diagnose());
}

/** Refuses clients beyond its pool size at once, as Supabase's pooler does. @returns its port */
async function aSupavisor(cleanup: ReturnType<typeof suiteCleanup>, port: number, size: number) {
  const fields = "SFATAL\0CXX000\0MMaxClientsInSessionMode: max clients reached\0\0";
  const refusal = Buffer.from([69, 0, 0, 0, fields.length + 4, ...Buffer.from(fields)]);
  const clients = new Set<net.Socket>();
  const server = net.createServer({ noDelay: true }, (client) => {
    client.on("error", quiet).on("close", () => clients.delete(client));
    if (clients.size >= size) return void client.once("data", () => client.end(refusal));
    clients.add(client);
    client
      .pipe(net.connect({ port, host: "127.0.0.1", noDelay: true }).on("error", quiet))
      .pipe(client);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  cleanup.after(() => void server.close());
  return Number(Reflect.get(Object(server.address()), "port"));
}
