/**
 * Databases for tests: real PostgreSQL, migrated templates for the whole run, a clone for each test that asks.
 *
 * `npm test` starts one server and passes it on in BATON_TEST_POSTGRES. A test file that is run by hand starts its
 * own and stops it at the end.
 */
import { createHash, randomBytes } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import path from "node:path";
import { after } from "node:test";

import type pg from "pg";

import { openDatabase, type Database, type DatabaseOptions } from "../src/db/db.ts";
import { migrate } from "../src/db/migrate.ts";
import { sql } from "../src/db/sql.ts";
import { onServer, startTestPostgres, TEST_POSTGRES, type TestPostgres } from "./run-postgres.ts";

/** A test, or what collects the cleanups of a suite. */
type Cleanup = { readonly after: (cleanup: () => Promise<void>) => void };

type Partitions = "few" | "all";

const MIGRATIONS = path.resolve(import.meta.dirname, "../migrations");
const TEMPLATE_KEY = 7_340_032;
/** Keeps partitions for today and tomorrow only. Copying and opening those of two weeks slows every small test. */
const FEW_PARTITIONS = sql`
  do $$
  declare partition regclass;
  begin
    for partition in
      select oid from pg_class
       where relispartition and relkind = 'r'
         and substring(relname from '[0-9]{8}$') > to_char(now() + interval '1 day', 'YYYYMMDD')
    loop
      execute format('drop table %s', partition);
    end loop;
    alter function baton.partition_ensure rename to partition_ensure_all;
    create function baton.partition_ensure(days_ahead integer) returns void
      language sql as 'select baton.partition_ensure_all(least(days_ahead, 1))';
  end $$`;

/**
 * Gives a migrated, empty database that nobody else uses. It is dropped after the test.
 *
 * @param t the test, or the suite whose tests share the database
 * @param options of its connections; "fresh" as for lists. `partitions`: "all" for tests of the schema and of retention
 */
export async function aDatabase(
  t: Cleanup,
  {
    partitions = "few",
    ...options
  }: Pick<DatabaseOptions, "planning" | "statementMsMax"> & {
    readonly partitions?: Partitions;
  } = {},
): Promise<Database> {
  const server = await testServer();
  const { connection, drop } = await cloneOf(server, await sharedTemplate(server, partitions));
  const database = openDatabase({
    connection,
    connectionsMax: 10,
    applicationName: "test",
    onError: () => undefined,
    ...options,
  });
  t.after(async () => {
    await database.close();
    await drop();
  });
  return database;
}

/** Like {@link aDatabase} with all partitions, for tests that hand a connection to another process. */
export async function aDatabaseConnection(t: Cleanup): Promise<pg.ClientConfig> {
  const server = await testServer();
  const { connection, drop } = await cloneOf(server, await sharedTemplate(server, "all"));
  t.after(drop);
  return connection;
}

/** Gives an empty database without Baton's schema, dropped after the test. */
export async function anEmptyDatabaseConnection(t: Cleanup): Promise<pg.ClientConfig> {
  const { connection, drop } = await cloneOf(await testServer(), "template0");
  t.after(drop);
  return connection;
}

/** The `DATABASE_URL` of a connection. */
export function databaseUrl(connection: pg.ClientConfig): string {
  const url = new URL(`postgres://localhost/${connection.database}`);
  url.username = connection.user ?? "";
  url.password = typeof connection.password === "string" ? connection.password : "";
  url.searchParams.set("host", connection.host ?? "");
  url.searchParams.set("port", String(connection.port));
  return url.href;
}

let ownServer: Promise<TestPostgres> | undefined;

// Here rather than when the server is started, because hooks cannot be added once tests run.
after(async () => {
  await (await ownServer)?.stop();
});

/**
 * Gives this process a server of its own, for tests of what all databases of a server share: transaction ids, buffers and
 * checkpoints. Call it before the first database, in a file that shares its process with no other.
 */
export async function useOwnServer(): Promise<void> {
  ownServer ??= startTestPostgres();
  await ownServer;
}

async function testServer(): Promise<pg.ClientConfig> {
  const given = process.env[TEST_POSTGRES];
  if (given !== undefined && ownServer === undefined) return parseConnection(given);
  ownServer ??= startTestPostgres();
  return (await ownServer).connection;
}

function parseConnection(text: string): pg.ClientConfig {
  const value: pg.ClientConfig = JSON.parse(text);
  return value;
}

const templates: Partial<Record<Partitions, Promise<string>>> = {};

/** The name of the migrated database. A process has one server. */
async function sharedTemplate(server: pg.ClientConfig, partitions: Partitions): Promise<string> {
  return (templates[partitions] ??= templateOf(server, partitions));
}

/** Makes the template once per server and text of the migrations; a second test process waits. */
async function templateOf(server: pg.ClientConfig, partitions: Partitions): Promise<string> {
  const name = `template_${partitions}_${await migrationsHash()}`;
  await onServer(server, async (client) => {
    await client.query("select pg_advisory_lock($1)", [TEMPLATE_KEY]);
    const { rowCount } = await client.query(
      "select from pg_database where datname = $1 and datistemplate",
      [name],
    );
    if (rowCount === 1) return;
    await client.query(`drop database if exists ${name} with (force)`);
    await client.query(`create database ${name} template template0`);
    const database = openDatabase({
      connection: { ...server, database: name },
      connectionsMax: 1,
      applicationName: "test template",
      onError: () => undefined,
    });
    try {
      await migrate(database);
      if (partitions === "few") await database.query(FEW_PARTITIONS);
    } finally {
      await database.close();
    }
    // Nobody may connect to it any more: a template in use cannot be cloned.
    await client.query(`alter database ${name} with is_template true allow_connections false`);
  });
  return name;
}

async function migrationsHash(): Promise<string> {
  const hash = createHash("sha256");
  for (const name of (await readdir(MIGRATIONS)).sort()) {
    hash.update(name).update(await readFile(path.join(MIGRATIONS, name)));
  }
  return hash.digest("hex").slice(0, 16);
}

async function cloneOf(
  server: pg.ClientConfig,
  template: string,
): Promise<{ readonly connection: pg.ClientConfig; readonly drop: () => Promise<void> }> {
  const name = `test_${randomBytes(8).toString("hex")}`;
  // PostgreSQL's own way writes each page to its log first, which takes three times as much work.
  await onServer(server, (client) =>
    client.query(`create database ${name} template ${template} strategy file_copy`),
  );
  return {
    connection: { ...server, database: name },
    drop: () =>
      onServer(server, (client) => client.query(`drop database if exists ${name} with (force)`)),
  };
}
