/** Databases for tests. Each test process has a real PostgreSQL of its own, and clones a template for each test that asks. */
import { hash, randomBytes } from "node:crypto";

import pg from "pg";

import { openDatabase, type Database, type DatabaseOptions } from "../src/db/db.ts";
import { Statement } from "../src/db/sql.ts";
import { lend } from "./lend-database.ts";
import { resetDatabase } from "./reset-database.ts";
import { startTestPostgres } from "./run-postgres.ts";
import { ensureTemplates, TEMPLATES, type Partitions } from "./templates.ts";

/** A test, or what collects the cleanups of a suite. */
type Cleanup = { readonly after: (cleanup: () => Promise<void>) => void };

interface Wanted extends Pick<DatabaseOptions, "planning" | "statementMsMax"> {
  /** "all" for tests of the schema and of retention. */
  readonly partitions?: Partitions;
  readonly connectionsMax?: number;
}

interface Clone {
  readonly connection: pg.ClientConfig;
  readonly drop: () => Promise<void>;
}

/**
 * Databases that were reset, with their open connections, by the options that they were opened with. A new connection costs
 * PostgreSQL more than most tests do, because it reads the catalog and plans each statement anew.
 */
const spares = new Map<string, (Clone & { readonly database: Database })[]>();

/**
 * Gives a migrated, empty database that no other test uses. After the test it is closed.
 *
 * @param t the test, or the suite whose tests share the database
 */
export async function aDatabase(t: Cleanup, wanted: Wanted = {}): Promise<Database> {
  const { partitions = "few", ...options } = wanted;
  const kind = JSON.stringify({ partitions, ...options });
  const free = spares.get(kind) ?? [];
  spares.set(kind, free);
  let own = free.pop();
  if (own === undefined) {
    const clone = await cloneOf(TEMPLATES[partitions]);
    own = { ...clone, database: open(clone.connection, options) };
  }
  const { database, drop } = own;
  const closed = open(own.connection, options);
  await closed.close();
  const loan = lend(database, closed);
  t.after(async () => {
    await loan.end();
    if (await resetDatabase(database)) return void free.push(own);
    await database.close();
    await drop();
  });
  return loan.database;
}

function open(connection: pg.ClientConfig, options: Partial<DatabaseOptions>): Database {
  // The pool takes these options with those of its connections. Spare databases must not keep the process alive.
  const pooled: pg.PoolConfig = {
    ...connection,
    allowExitOnIdle: true,
    ...(options.planning !== "fresh" && { Client: PreparingClient }),
  };
  return openDatabase({
    connection: pooled,
    connectionsMax: 10,
    applicationName: "test",
    onError: () => undefined,
    ...options,
  });
}

/** Prepares every statement. Steady plans depend on no parameter, so this only saves making them again. */
class PreparingClient extends pg.Client {
  constructor(config?: pg.ClientConfig) {
    super(config);
    const query = this.query.bind(this);
    Object.assign(this, {
      query: (given: string | pg.QueryConfig) =>
        typeof given === "string" || given.text.includes(";")
          ? query(given)
          : query({ ...given, name: given.name ?? hash("sha1", given.text) }),
    });
  }
}

/** Like {@link aDatabase}, for tests that hand a connection to a server or to another process. */
export async function aDatabaseConnection(
  t: Cleanup,
  partitions: Partitions = "few",
): Promise<pg.ClientConfig> {
  const { connection, drop } = await cloneOf(TEMPLATES[partitions]);
  t.after(drop);
  return connection;
}

/** Gives an empty database without Baton's schema, dropped after the test. */
export async function anEmptyDatabaseConnection(t: Cleanup): Promise<pg.ClientConfig> {
  const { connection, drop } = await cloneOf("template0");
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

let ownServer: Promise<{ readonly server: pg.ClientConfig; readonly admin: Database }> | undefined;

async function startOwnServer(): NonNullable<typeof ownServer> {
  const { connection } = await startTestPostgres({
    max_connections: "200",
    shared_buffers: "64MB",
  });
  await ensureTemplates(connection);
  return { server: connection, admin: open(connection, { planning: "fresh" }) };
}

async function cloneOf(template: string): Promise<Clone> {
  const { server, admin } = await (ownServer ??= startOwnServer());
  const administer = async (text: string): Promise<void> => {
    await admin.query(new Statement([text], []));
  };
  const name = `test_${randomBytes(8).toString("hex")}`;
  // PostgreSQL's own way writes each page to its log first, which takes three times as much work.
  await administer(`create database ${name} template ${template} strategy file_copy`);
  return {
    connection: { ...server, database: name },
    drop: () => administer(`drop database if exists ${name} with (force)`),
  };
}
