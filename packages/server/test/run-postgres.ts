/** PostgreSQL servers for tests. */
import { execFile } from "node:child_process";
import { existsSync, rmSync } from "node:fs";
import { chmod, cp, mkdtemp, rm, statfs } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";

import { PLATFORM } from "@baton/sdk/internal";
import pg from "pg";

import { startEmbeddedPostgres, type EmbeddedPostgres } from "../src/db/embedded/embedded.ts";
import { renameFolder } from "../src/db/embedded/initialise.ts";
import { signalPostmaster } from "../src/db/embedded/postmaster.ts";
import { until } from "./until.ts";

/** The variable that names the folder of a run. It has the prepared data, and the data of all servers of the run. */
export const TEST_FOLDER = "BATON_TEST_POSTGRES_FOLDER";
const PREPARED = "prepared";

/** For glibc. A process that returns memory after each large value spends much of its time in page faults. */
export const KEEP_FREED_MEMORY = {
  MALLOC_MMAP_THRESHOLD_: String(32 << 20),
  MALLOC_TRIM_THRESHOLD_: String(128 << 20),
};

/** A server for tests. */
export interface TestPostgres {
  /** Its maintenance database. */
  readonly connection: pg.ClientConfig;
  /** Stops it and removes its data. The end of the process does the same. */
  stop(): Promise<void>;
}

/** Starts a server. In a run, it begins with a copy of the prepared data. */
export async function startTestPostgres(
  settings: Readonly<Record<string, string>> = {},
): Promise<TestPostgres> {
  const run = process.env[TEST_FOLDER];
  const folder = await aFolder(run);
  const dataDirectory = path.join(folder, "data");
  if (run !== undefined) {
    await until(() => existsSync(path.join(run, PREPARED)));
    const prepared = path.join(run, PREPARED);
    // Node's own copy does not keep the owner.
    if (PLATFORM.hasFileModes) await promisify(execFile)("cp", ["-a", prepared, dataDirectory]);
    else await cp(prepared, dataDirectory, { recursive: true });
  }
  const server = await startOn(dataDirectory, settings);
  const kill = (): void => {
    signalPostmaster(server.pid, "SIGQUIT");
    // Windows removes no open files. The run does that at its end.
    if (PLATFORM.hasSignals) rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  };
  process.on("exit", kill);
  void server.exited.then(() => process.off("exit", kill));
  return {
    connection: server.connection,
    stop: async () => {
      await server.stop();
      await rm(folder, { recursive: true, force: true, maxRetries: 5 });
    },
  };
}

/** Makes the data with which the servers of a run begin. */
export async function prepareData(
  run: string,
  fill: (server: pg.ClientConfig) => Promise<unknown>,
): Promise<void> {
  const draft = path.join(await aFolder(run), "data");
  const server = await startOn(draft, {});
  try {
    // The default of 4,096 rounds costs each connection 3 ms. PostgreSQL 15 lacks the setting.
    await onServer(server.connection, async (client) => {
      const password = client.escapeLiteral(String(server.connection.password));
      await client.query(
        "select set_config(name, '1', false) from pg_settings where name = 'scram_iterations'",
      );
      await client.query(`alter role current_user password ${password}`);
    });
    await fill(server.connection);
  } finally {
    await server.stop();
  }
  await rm(server.logFile, { recursive: true, maxRetries: 5 });
  await rm(path.join(draft, "socket"), { recursive: true });
  await renameFolder(draft, path.join(run, PREPARED));
}

function startOn(
  dataDirectory: string,
  settings: Readonly<Record<string, string>>,
): Promise<EmbeddedPostgres> {
  return startEmbeddedPostgres({
    dataDirectory,
    installed: process.env["BATON_TEST_POSTGRES"] || undefined,
    isThrowAway: true,
    environment: KEEP_FREED_MEMORY,
    // No database lives long enough to need autovacuum, and plans do not change in the middle of a test.
    settings: { autovacuum: "off", ...settings },
  });
}

/** A new folder for data. @param parent default: memory where there is plenty, so that tests wait for no disk */
export async function aFolder(parent?: string): Promise<string> {
  const folder = await mkdtemp(path.join(parent ?? (await roomyFolder()), "baton-test-"));
  // As root, PostgreSQL's account must be able to pass.
  await chmod(folder, 0o711);
  return folder;
}

/** Of the data and the log of a run, with room to spare. */
const ROOM_BYTES = 4 * 1024 ** 3;

async function roomyFolder(): Promise<string> {
  const memory = "/dev/shm";
  const files = await statfs(memory).catch(() => undefined);
  const isRoomy = files !== undefined && files.bavail * files.bsize > ROOM_BYTES;
  return isRoomy && os.freemem() > 2 * ROOM_BYTES ? memory : os.tmpdir();
}

/** Runs `work` on one connection. */
export async function onServer<Result>(
  server: pg.ClientConfig,
  work: (client: pg.Client) => Promise<Result>,
): Promise<Result> {
  const client = new pg.Client(server);
  await client.connect();
  try {
    return await work(client);
  } finally {
    await client.end();
  }
}
