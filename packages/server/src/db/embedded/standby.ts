/** A synchronous standby of an embedded PostgreSQL, so that `baton torture` can switch databases without Patroni. */
import { execFile } from "node:child_process";
import { chown, rm, stat, writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

import pg from "pg";

import {
  startEmbeddedPostgres,
  type EmbeddedPostgres,
  type EmbeddedPostgresOptions,
} from "./embedded.ts";

/** Primary and standby both need these. */
export const REPLICATION_SETTINGS = {
  wal_level: "replica",
  max_wal_senders: "4",
  wal_keep_size: "256MB",
};

const CATCH_UP_MS_MAX = 120_000;
const POLL_MS = 50;

/**
 * Copies a running primary, and starts the copy as its standby.
 *
 * @param options of the standby, whose data directory must not exist yet
 */
export async function startStandby(
  primary: EmbeddedPostgres,
  primaryDirectory: string,
  options: EmbeddedPostgresOptions,
): Promise<EmbeddedPostgres> {
  const label = await connected(primary, async (client) => {
    await client.query("select pg_backup_start('standby', fast => true)");
    await copyLive(primaryDirectory, options.dataDirectory);
    const { rows } = await client.query<{ labelfile: string }>(
      "select labelfile from pg_backup_stop(wait_for_archive => false)",
    );
    return rows[0]?.labelfile ?? "";
  });
  for (const name of ["socket", "postgres/postmaster.pid"]) {
    await rm(path.join(options.dataDirectory, name), { recursive: true, force: true });
  }
  const pgdata = path.join(options.dataDirectory, "postgres");
  const { uid, gid } = await stat(pgdata);
  for (const [name, text] of Object.entries({ backup_label: label, "standby.signal": "" })) {
    const file = path.join(pgdata, name);
    await writeFile(file, text);
    await chown(file, uid, gid);
  }
  const { host, user, password } = primary.connection;
  return startEmbeddedPostgres({
    ...options,
    settings: { ...options.settings, primary_conninfo: `host='${host}' user=${user}` },
    environment: { ...options.environment, PGPASSWORD: String(password) },
  });
}

/** Resolves when the standby has every commit that the primary has confirmed, or will confirm. */
export function makeSynchronous(primary: EmbeddedPostgres): Promise<void> {
  return connected(primary, async (client) => {
    await client.query("alter system set synchronous_standby_names = '*'");
    await client.query("select pg_reload_conf()");
    const signal = AbortSignal.timeout(CATCH_UP_MS_MAX);
    const synchronous = "select from pg_stat_replication where sync_state = 'sync'";
    while ((await client.query(synchronous)).rowCount === 0) {
      await sleep(POLL_MS, undefined, { signal });
    }
    // Commits wait for the standby once the checkpointer has read the setting.
    await client.query("checkpoint");
    await client.query("select pg_logical_emit_message(true, 'baton', 'caught up')");
  });
}

export async function promote(standby: EmbeddedPostgres): Promise<void> {
  await connected(standby, (client) => client.query("select pg_promote()"));
}

/** With the owners of the files. Those that vanish meanwhile are not needed: the standby replays their removal. */
async function copyLive(from: string, to: string): Promise<void> {
  const env = { ...process.env, LC_ALL: "C" };
  await promisify(execFile)("cp", ["-a", from, to], { env }).catch((error: unknown) => {
    const complaints = String(error).trim().split("\n").slice(1);
    const isVanished = (line: string): boolean => line.endsWith("No such file or directory");
    if (complaints.length === 0 || !complaints.every(isVanished)) throw error;
  });
}

/** Runs `work` on a connection of its own. */
export async function connected<Result>(
  { connection }: EmbeddedPostgres,
  work: (client: pg.Client) => Promise<Result>,
): Promise<Result> {
  const client = new pg.Client({ ...connection, query_timeout: CATCH_UP_MS_MAX });
  // The statement under way fails with the same error.
  client.on("error", () => undefined);
  await client.connect();
  try {
    return await work(client);
  } finally {
    await client.end();
  }
}
