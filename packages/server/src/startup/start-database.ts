/** From nothing to a migrated database and its pools. */
import { addAbortListener } from "node:events";
import { existsSync } from "node:fs";

import type { Logger } from "pino";

import { AppError } from "../base/errors.ts";
import type { Config } from "../config/config.ts";
import { requireUsableDatabase } from "../db/check-database.ts";
import { ConnectionBudget, connectionsWanted } from "../db/connection-budget.ts";
import { openDatabase, type Database } from "../db/db.ts";
import { defaultDataDirectory } from "../db/embedded/data-directory.ts";
import { socketUrlOf } from "../db/embedded/answering.ts";
import { superviseEmbeddedPostgres, type SupervisedPostgres } from "../db/embedded/supervise.ts";
import { temporaryDataDirectory } from "../db/embedded/temporary-directory.ts";
import { migrate, upgradeTime } from "../db/migrate.ts";
import { OutageLog } from "../db/outage-log.ts";
import { ReadReplica } from "../db/replica/read-replica.ts";
import { openServerPools } from "../db/server-pools.ts";
import {
  noteRefusedServer,
  requireRightClock,
} from "../engine/cluster/transactions/refuse-server.ts";
import { DatabaseMeasure } from "../telemetry/database-measure.ts";
import { joinInstallation, type Installation } from "./join-installation.ts";
import type { StartOptions, Startup } from "./startup.ts";

export interface ServerDatabase extends Installation {
  readonly pools: ReturnType<typeof openServerPools>;
  readonly replica: ReadReplica | undefined;
  /** With its password. */
  readonly url: string;
  readonly budget: ConnectionBudget;
  readonly upgradedAt: Date | undefined;
  readonly measures: Readonly<Record<string, DatabaseMeasure>>;
  /** Absent with the user's own. */
  readonly postgres: (SupervisedPostgres & { readonly dataDirectory: string }) | undefined;
}

/** Starts PostgreSQL if it is the embedded one, migrates, and opens the pools. @throws AppError */
export async function startDatabase(startup: Startup): Promise<ServerDatabase> {
  const { config, logger, onStep, shutdown } = startup;
  onStep?.("starting PostgreSQL");
  const postgres = await startPostgres(config, logger);
  if (postgres !== undefined) shutdown.add("PostgreSQL", () => postgres.stop());
  const outages = new OutageLog(logger);
  const database = {
    connection: postgres?.connection ?? {
      connectionString: config.databaseUrl,
      currentPassword: config.databasePassword,
    },
    applicationName: `baton ${config.serverName}`.slice(0, 63),
    onError: (error: Error) => outages.failed(error),
  };
  onStep?.("migrating the schema");
  const connectionCount = await joinCluster(
    openDatabase({ ...database, connectionsMax: 1 }),
    startup,
  );
  const url = config.databaseUrl ?? socketUrlOf(database.connection);

  const measures = { engine: new DatabaseMeasure(), reads: new DatabaseMeasure() };
  const budget = new ConnectionBudget(config.databaseConnections, connectionCount, (count) =>
    logger.warn({ count }, "the database has refused a connection; this server uses fewer"),
  );
  const { db, reads, leases } = openServerPools(database, budget, {
    engine: measures.engine.listeners(outages),
    reads: measures.reads.listeners(outages),
  });
  measures.engine.pool = db.pool;
  measures.reads.pool = reads.pool;
  shutdown.add("the database connections", () => db.close());
  shutdown.add("the database connections for reading", () => reads.close());
  shutdown.add("the database connection for leases", () => leases.close());
  const replica =
    config.readDatabaseUrl === undefined
      ? undefined
      : await ReadReplica.open(config.readDatabaseUrl, db, {
          applicationName: database.applicationName,
          currentPassword: config.databasePassword,
          logger,
        });
  if (replica !== undefined) shutdown.add("the read replica", async () => replica.close());
  const installation = await joinInstallation(startup, db, postgres?.dataDirectory);
  return {
    ...installation,
    pools: { db, reads, leases },
    replica,
    url,
    budget,
    upgradedAt: await upgradeTime(db),
    measures,
    postgres,
  };
}

async function startPostgres(config: Config, logger: Logger): Promise<ServerDatabase["postgres"]> {
  if (config.databaseUrl !== undefined) return undefined;
  const usual = config.dataDirectory ?? (await defaultDataDirectory());
  const isAskedFor = config.compatibility.isTemporary === true;
  const temporary =
    isAskedFor && !existsSync(usual) ? await temporaryDataDirectory("baton-memory-") : undefined;
  if (isAskedFor) {
    logger.warn(
      temporary === undefined
        ? `storage.backend is memory, but the data directory ${usual} exists: jobs are stored there. Remove it for a temporary database.`
        : "storage.backend is memory: all jobs are lost when the server stops.",
    );
  }
  const dataDirectory = temporary?.path ?? usual;
  const postgres = await superviseEmbeddedPostgres({
    dataDirectory,
    isThrowAway: temporary !== undefined,
    onLog: (message) => logger.info(message),
  });
  const stopPostgres = postgres.stop.bind(postgres);
  const stop = async (): Promise<void> => {
    await stopPostgres();
    await temporary?.remove();
  };
  return Object.assign(postgres, { dataDirectory, stop });
}

/**
 * Checks the database and migrates its schema. It uses a connection of its own, because a migration can take long.
 *
 * @returns how many connections the server may use
 * @throws AppError invalid_config, schema_too_new, clock_wrong
 */
async function joinCluster(
  db: Database,
  { config, logger, signal, seat }: StartOptions,
): Promise<number> {
  using _ = signal && addAbortListener(signal, () => db.abandon());
  try {
    // The settings of the embedded PostgreSQL are Baton's own.
    const connectionCount =
      config.databaseUrl === undefined
        ? connectionsWanted(config.databaseConnections)
        : await requireUsableDatabase(
            db,
            { ...config, startingServer: config.serverName, connectionsMax: seat?.connectionsMax },
            (text, check) => logger.warn({ check }, text),
          );
    const { applied } = await migrate(db, {
      onApplied: (name) => logger.debug({ migration: name }, "applied a migration"),
    });
    if (applied.length > 0)
      logger.info({ count: applied.length, migration: applied.at(-1) }, "migrated");
    await requireRightClock(db, config.clockDifferenceMsMax, Date.now);
    return connectionCount;
  } catch (error) {
    if (error instanceof AppError) await noteRefusedServer(db, config.serverName, error);
    throw error;
  } finally {
    await db.close();
  }
}
