import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { aDatabase, aDatabaseConnection } from "../../test/database.ts";
import { until } from "../../test/until.ts";
import { aTcpProxy } from "../../../torture/src/tcp-proxy.ts";
import { openDatabase, type Database, type Db } from "./db.ts";
import { isConnectionError } from "./errors.ts";
import { sql } from "./sql.ts";

describe("openDatabase", () => {
  it("fails a transaction whose connection breaks between two of its statements", async (t) => {
    const db = await aDatabase(t);

    const failed = db.transaction(async (tx) => {
      await terminate(db, await pidOf(tx));
      await tx.query(sql`select 1`);
    });

    await assert.rejects(failed, isConnectionError);
    assert.deepEqual(await db.query(sql`select 1 as one`), [{ one: 1 }]);
  });

  it("breaks off a connection that leaves a statement without an answer, and goes on with another one", async (t) => {
    const connection = await aDatabaseConnection(t);
    const db = openDatabase({
      connection,
      connectionsMax: 1,
      applicationName: "test",
      onError: () => undefined,
      // The statements after it have this limit, too.
      answerMsMax: 4_000,
    });
    t.after(() => db.close());

    const silent = db.query(sql`select pg_sleep(60)`);

    await assert.rejects(silent, isConnectionError);
    assert.deepEqual(await db.query(sql`select 1 as one`), [{ one: 1 }]);
  });

  describe("whose connections a firewall has forgotten", () => {
    it("replaces them, the idle ones too", async (t) => {
      const { db, proxy } = await aProxiedDatabase(t);
      await Promise.all([1, 2, 3].map(() => db.query(sql`select pg_sleep(0.1)`)));

      proxy.silence()();
      await assert.rejects(db.query(sql`select 1`), isConnectionError);
      const answers = await Promise.all([1, 2, 3].map(() => db.query(sql`select 1 as one`)));

      assert.deepEqual(answers.flat(), [{ one: 1 }, { one: 1 }, { one: 1 }]);
    });

    it("never runs a statement late that it has given up", async (t) => {
      const { db, proxy } = await aProxiedDatabase(t);
      await db.query(sql`create table submitted (id integer)`);
      const pid = await pidOf(db);
      const sending = proxy.holdBack("insert into submitted");
      const lost = db.query(sql`insert into submitted values (1)`);
      const arrive = await sending;
      proxy.silence()();
      await assert.rejects(lost, isConnectionError);

      await until(async () => !(await isConnected(db, pid)));
      arrive();

      assert.deepEqual(await db.query(sql`select id from submitted`), []);
    });

    it("lets a long statement end on a connection that works", async (t) => {
      const { db } = await aProxiedDatabase(t);

      assert.equal((await db.query(sql`select pg_sleep(5)`)).length, 1);
    });
  });

  it("asks PostgreSQL to notice a client that froze or vanished", async (t) => {
    const db = await aDatabase(t);
    const names = ["idle_in_transaction_session_timeout", "client_connection_check_interval"];

    const settings = await db.query(sql`
      select name, setting, source
        from pg_settings
       where name = any(${names})
       order by name desc`);

    assert.deepEqual(settings, [
      { name: names[0], setting: "10000", source: "session" },
      { name: names[1], setting: "2000", source: "session" },
    ]);
  });

  it("takes a transaction that PostgreSQL ended for idling for a broken connection", async (t) => {
    const db = await aDatabase(t);

    const failed = db.transaction(async (tx) => {
      const pid = await pidOf(tx);
      await tx.query(sql`set local idle_in_transaction_session_timeout = 10`);
      await until(async () => !(await isConnected(db, pid)));
      await tx.query(sql`select 1`);
    });

    await assert.rejects(failed, isConnectionError);
  });

  it("drops a connection that leads to a demoted primary", async (t) => {
    const db = await aDatabase(t);
    let pid = 0;

    const failed = db.transaction(async (tx) => {
      pid = await pidOf(tx);
      await tx.query(sql`set transaction read only`);
      await tx.query(sql`create table refused ()`);
    });

    await assert.rejects(failed, isConnectionError);
    await until(async () => !(await isConnected(db, pid)));
  });

  it("survives the end of a connection that it has opened for its caller", async (t) => {
    const db = await aDatabase(t);
    const client = await aConnection(t, db);
    const { rows } = await client.query<{ pid: number }>("select pg_backend_pid() as pid");

    await terminate(db, rows[0]?.pid ?? 0);

    await assert.rejects(client.query("select 1"), isConnectionError);
  });
});

/** One that watches its connections, which lead through a proxy. */
async function aProxiedDatabase(t: TestContext) {
  const connection = await aDatabaseConnection(t);
  const proxy = await aTcpProxy(t, `${connection.host}/.s.PGSQL.${connection.port}`);
  const [host, port] = proxy.address.split(":");
  const db = openDatabase({
    connection: { ...connection, host, port: Number(port) },
    connectionsMax: 3,
    applicationName: "test",
    onError: () => undefined,
    // Longer than a test may run: only noticing the silence ends a statement.
    answerMsMax: 24 * 3_600_000,
  });
  t.after(() => db.close());
  return { db, proxy };
}

async function isConnected(db: Db, pid: number): Promise<boolean> {
  const rows = await db.query(sql`select from pg_stat_activity where pid = ${pid}`);
  return rows.length > 0;
}

async function aConnection(t: TestContext, db: Database) {
  const client = await db.connect("test");
  t.after(() => client.end().catch(() => undefined));
  return client;
}

async function pidOf(tx: Db): Promise<number> {
  const [row] = await tx.query<{ pid: number }>(sql`select pg_backend_pid() as pid`);
  return row?.pid ?? 0;
}

/** Ends a connection from the server's side, as its crash would. Resolves when the news has come. */
async function terminate(db: Db, pid: number): Promise<void> {
  await db.query(sql`select pg_terminate_backend(${pid}, 5000)`);
  await nextTurn();
}
