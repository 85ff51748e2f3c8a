/**
 * The PostgreSQL of a run of tests. Apart from database.ts, because a file that imports node:test's hooks counts as a test
 * program and prints totals of its own, which the runner must not.
 */
import { chmod, mkdtemp, rm, statfs } from "node:fs/promises";
import os from "node:os";
import path from "node:path";

import pg from "pg";

import { startEmbeddedPostgres } from "../src/db/embedded/embedded.ts";

/** The variable that carries the server of the run: a `pg.ClientConfig` as JSON. */
export const TEST_POSTGRES = "BATON_TEST_POSTGRES";

/** A server for tests. */
export interface TestPostgres {
  /** Its maintenance database. */
  readonly connection: pg.ClientConfig;
  /** What the environment of test processes must contain. */
  readonly environment: Readonly<Record<string, string>>;
  /** Stops it and removes its data. */
  stop(): Promise<void>;
}

/** Starts a server for a whole run of tests. */
export async function startTestPostgres(
  settings: Readonly<Record<string, string>> = {},
): Promise<TestPostgres> {
  const directory = await mkdtemp(path.join(await roomyFolder(), "baton-test-"));
  // As root, PostgreSQL's account must be able to pass.
  await chmod(directory, 0o711);
  const server = await startEmbeddedPostgres({
    dataDirectory: path.join(directory, "data"),
    isThrowAway: true,
    settings,
  });
  // Hundreds of databases come and go, and none lives long enough to need it. Plans do not change in the middle of a test.
  await onServer(server.connection, async (client) => {
    await client.query("alter system set autovacuum = off");
    await client.query("select pg_reload_conf()");
  });
  return {
    connection: server.connection,
    environment: { [TEST_POSTGRES]: JSON.stringify(server.connection) },
    stop: async () => {
      await server.stop();
      await rm(directory, { recursive: true, force: true });
    },
  };
}

/** Of the data and the log of a run, with room to spare. */
const ROOM_BYTES = 4 * 1024 ** 3;

/** Memory where there is plenty: tests then wait for no disk, however busy it is. */
async function roomyFolder(): Promise<string> {
  const memory = "/dev/shm";
  const files = await statfs(memory).catch(() => undefined);
  const isRoomy = files !== undefined && files.bavail * files.bsize > ROOM_BYTES;
  return isRoomy && os.freemem() > 2 * ROOM_BYTES ? memory : os.tmpdir();
}

/** Runs `work` on one connection. */
export async function onServer(
  server: pg.ClientConfig,
  work: (client: pg.Client) => Promise<unknown>,
): Promise<void> {
  const client = new pg.Client(server);
  await client.connect();
  try {
    await work(client);
  } finally {
    await client.end();
  }
}
