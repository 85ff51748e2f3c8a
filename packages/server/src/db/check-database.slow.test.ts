import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aPlayedWorker, anEngine } from "../../test/an-engine.ts";
import { runCli } from "../../test/cli.ts";
import {
  aDebianPostgres,
  aPgBouncer,
  lacksDebianPostgres,
  runClient,
  type DebianPostgres,
} from "../../test/debian-postgres.ts";
import { suiteCleanup } from "../../test/suite.ts";
import { until } from "../../test/until.ts";
import { textFault } from "../app/text-fault.ts";
import { databaseHealth } from "../engine/diagnosis/store/metrics.ts";
import { checkDatabase } from "./check-database.ts";
import { openDatabase, type Database } from "./db.ts";
import { migrate } from "./migrate.ts";
import { sql } from "./sql.ts";

describe("checkDatabase on Debian's PostgreSQL", { skip: lacksDebianPostgres() }, () => {
  const cleanup = suiteCleanup();
  let postgres: DebianPostgres;
  let admin: Database;
  before(async () => {
    postgres = await aDebianPostgres(cleanup);
    admin = open("postgres", "postgres");
    await migrate(admin);
  });
  const psql = (...statements: readonly string[]): Promise<string> =>
    runClient("psql", [postgres.url, "-vON_ERROR_STOP=1", ...statements.map((one) => `-c${one}`)]);

  function open(user: string, database: string, port = postgres.port): Database {
    const db = openDatabase({
      connection: { connectionString: `postgres://${user}@127.0.0.1:${port}/${database}` },
      connectionsMax: 5,
      applicationName: "test",
      onError: () => undefined,
    });
    cleanup.after(() => db.close());
    return db;
  }

  it("finds only that the test has turned fsync off", async () => {
    assert.deepEqual(
      (await checkDatabase(admin)).map(({ check }) => check),
      ["fsync"],
    );
  });

  it("finds what a role may not do", async () => {
    await psql("create database bare", "create user guest connection limit 5");
    await psql("alter user guest set default_transaction_read_only = on");

    assert.deepEqual(await found(open("guest", "bare")), [
      "error read_only",
      "warning max_connections",
      "error privileges",
      "warning pg_read_all_stats",
    ]);
    assert.ok((await found(open("guest", "postgres"))).includes("warning privileges"));
  });

  it("needs no superuser, and counts the connections of other roles", async (t) => {
    await psql("create user own", "create database own owner own");
    const db = open("own", "own");
    await migrate(db);
    const others = await Promise.all(Array.from({ length: 20 }, () => admin.connect("other")));
    t.after(() => Promise.all(others.map((other) => other.end())));

    assert.deepEqual(await found(db), ["warning pg_read_all_stats"]);
    assert.ok(((await databaseHealth(db))[0]?.connection_count ?? 0) > others.length);
  });

  for (const [encoding, verb, complaint] of [
    ["LATIN1", "refuses", /encoding 'UTF8'/],
    ["SQL_ASCII", "accepts", /^applied 0001-jobs/],
  ] as const) {
    it(`${verb} a new installation in ${encoding}, and opens an existing one`, async () => {
      const name = encoding.toLowerCase();
      await psql(`create database ${name} encoding '${encoding}' template template0`);
      const db = open("postgres", name);
      const args = ["migrate", "--database-url", postgres.url.replace(/postgres$/, name)];
      assert.match((await runCli(cleanup, args)).stderr, complaint);

      await migrate(db);

      assert.deepEqual(await found(db), ["warning encoding"]);
      assert.match((await runCli(cleanup, args)).stdout, /up to date/);
    });
  }

  it("blames the caller for a character that LATIN1 lacks", async () => {
    const written = open("postgres", "latin1").query(sql`select ${"€"}::text`);

    await assert.rejects(written, (error) => textFault(error)?.code === "invalid_argument");
  });

  it("finds a prepared transaction, an absent standby and a slot that has lost its log", async () => {
    await psql(
      "begin; prepare transaction 'forgotten'",
      "select pg_create_physical_replication_slot('stale', true)",
    );
    await psql(
      "alter system set synchronous_standby_names = 'absent'",
      "alter system set max_slot_wal_keep_size = 0",
      "select pg_reload_conf()",
    );
    const expected =
      "warning synchronous_standby,warning prepared_transaction,warning replication_slot";

    await until(async () => {
      await psql("select pg_switch_wal()", "checkpoint");
      return (await found(admin)).join() === expected;
    });

    await psql(
      "alter system reset all",
      "select pg_reload_conf()",
      "rollback prepared 'forgotten'",
      "select pg_drop_replication_slot('stale')",
    );
    assert.deepEqual(await found(admin), []);
  });

  describe("behind PgBouncer", () => {
    for (const [mode, roundRobin] of [
      ["transaction", 0],
      ["transaction", 1],
      ["statement", 0],
    ] as const) {
      it(`refuses the start in ${mode} mode, with server_round_robin ${roundRobin}`, async () => {
        const port = await aPgBouncer(cleanup, postgres, {
          pool_mode: mode,
          server_round_robin: roundRobin,
          min_pool_size: 4,
        });
        const url = `postgres://postgres@127.0.0.1:${port}/postgres`;

        const { stderr } = await runCli(cleanup, [
          "server",
          "--database-url",
          url,
          "--http-port",
          "0",
          "--grpc-port",
          "0",
        ]);

        assert.match(stderr, /Cannot use the database.*pool_mode = session/);
      });
    }

    it("says how large the pool must be", async () => {
      await psql("create database small");
      const port = await aPgBouncer(cleanup, postgres, { default_pool_size: 10 });

      const [finding] = await checkDatabase(open("postgres", "small", port));

      assert.match(`${finding?.message} ${finding?.remedy}`, /Only 10 .* at least 19/);
    });

    it("runs jobs in session mode", async () => {
      await psql("create database pooled");
      const db = open("postgres", "pooled", await aPgBouncer(cleanup, postgres, {}));
      assert.deepEqual(await found(db), []);
      await migrate(db);
      const engine = await anEngine(db, cleanup);
      const worker = await aPlayedWorker(engine);

      await engine.operations.submit([{ task: "noop", input: "1" }]);
      const job = await worker.job();
      await worker.succeed(job);

      assert.equal((await engine.operations.jobGet(job.id)).state, "succeeded");
    });
  });
});

async function found(db: Database): Promise<readonly string[]> {
  return (await checkDatabase(db))
    .filter(({ check }) => check !== "fsync")
    .map(({ severity, check }) => `${severity} ${check}`);
}
