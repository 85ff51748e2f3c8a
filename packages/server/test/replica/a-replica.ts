/** A primary, its streaming standby behind a proxy, and a server that reads it. */
import { chmod, readFile } from "node:fs/promises";
import path from "node:path";

import { pino } from "pino";

import { openDatabase } from "../../src/db/db.ts";
import { startEmbeddedPostgres, type EmbeddedPostgres } from "../../src/db/embedded/embedded.ts";
import { connected, REPLICATION_SETTINGS, startStandby } from "../../src/db/embedded/standby.ts";
import { migrate } from "../../src/db/migrate.ts";
import { ReadReplica } from "../../src/db/replica/read-replica.ts";
import type { StandbyOptions } from "../../src/db/replica/standby.ts";
import { aTcpProxy } from "../../../torture/src/tcp-proxy.ts";
import { aDirectory } from "../a-directory.ts";
import { SECRET_KEYS } from "../access/calls/doors.ts";
import { OTHER_SERVER } from "../access/calls/servers.ts";
import { anEngine } from "../an-engine.ts";
import type { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

export type Stage = Awaited<ReturnType<typeof aReplica>>;

export const ask = (postgres: EmbeddedPostgres, text: string) =>
  connected(postgres, async (client) => (await client.query(text)).rows);
export const socketOf = ({ connection }: EmbeddedPostgres): string =>
  `${connection.host}/.s.PGSQL.${connection.port}`;

export async function aReplica(cleanup: ReturnType<typeof suiteCleanup>) {
  const directory = aDirectory(cleanup);
  await chmod(directory, 0o711);
  const start = async (name: string, of?: EmbeddedPostgres, settings = {}) => {
    const options = {
      dataDirectory: path.join(directory, name),
      isThrowAway: true,
      installed: process.env["BATON_TEST_POSTGRES"] || undefined,
      settings: { ...REPLICATION_SETTINGS, ...settings },
    };
    const postgres = await (of
      ? startStandby(of, path.dirname(of.logFile), options)
      : startEmbeddedPostgres(options));
    cleanup.after(() => postgres.stop());
    return postgres;
  };
  const primary = await start("primary");
  const db = openDatabase({
    connection: primary.connection,
    ...{ connectionsMax: 10, applicationName: "test", onError: () => undefined },
  });
  cleanup.after(() => db.close());
  await migrate(db);
  const standby = await start("standby", primary, {
    ...{ log_statement: "all", hot_standby_feedback: "on", max_standby_streaming_delay: "0" },
  });
  const proxy = await aTcpProxy(cleanup, socketOf(standby));
  const { user, password } = primary.connection;
  const urlOf = (hosts: string, database = "baton"): string =>
    `postgres://${user}:${String(password)}@${hosts}/${database}`;
  const open = async (url: string, options: Partial<StandbyOptions> = {}) => {
    const logger = pino({ level: "silent" });
    const opened = await ReadReplica.open(url, db, { applicationName: "test", logger, ...options });
    cleanup.after(() => opened.close());
    return opened;
  };
  const log: string[] = [];
  const logger = pino({}, { write: (line) => void log.push(line) });
  const replica = await open(urlOf(proxy.address), { logger });
  const engine = await anEngine(db, cleanup, { replica, secretKeys: SECRET_KEYS });
  const other = await anEngine(db, cleanup, { name: OTHER_SERVER, secretKeys: SECRET_KEYS });
  return {
    ...{ primary, standby, proxy, db, replica, engine, other, log, start, open, urlOf },
    /** By the standby's own log. */
    statementCount: async () =>
      (await readFile(standby.logFile, "latin1")).split(/statement: |execute /).length,
  };
}

/** Probes until the hosts have these states. */
export function reach(replica: ReadReplica, ...states: readonly string[]): Promise<void> {
  return until(async () => {
    await replica.examine();
    return replica.standbys.every(({ state }, index) => state === states[index]);
  });
}
