import { existsSync } from "node:fs";
import { join } from "node:path";

import { Command } from "commander";

import type { Config } from "../../config/config.ts";
import { requireUsableDatabase } from "../../db/check-database.ts";
import { openDatabase, type Database } from "../../db/db.ts";
import { defaultDataDirectory } from "../../db/embedded/data-directory.ts";
import { superviseEmbeddedPostgres } from "../../db/embedded/supervise.ts";
import { migrate, migrationStatus } from "../../db/migrate.ts";
import { explainingDatabaseErrors } from "../database-error.ts";
import { configOf, withSettingOptions, type SettingFlags } from "../input/setting-options.ts";
import { note, writeJson, writeLine } from "../output/output.ts";
import { tableText } from "../output/table.ts";
import { usageError } from "../../base/shell/cli-error.ts";

interface Flags extends SettingFlags {
  readonly status?: true;
  readonly json?: true;
}

/** Options that say where the database is. */
const DATABASE_SETTINGS = [
  "BATON_PROFILE",
  "BATON_CONFIG_FILE",
  "DATABASE_URL",
  "BATON_DATABASE_PASSWORD_COMMAND",
  "BATON_DATA_DIRECTORY",
] as const;

/** `baton migrate` */
export function createCommand(): Command {
  const command = new Command("migrate")
    .description("Updates the database schema. A server does this itself when it starts.")
    .option("--status", "only list applied and pending migrations")
    .option("--json", "print JSON");
  return withSettingOptions(command, DATABASE_SETTINGS).action(async (flags: Flags) => {
    const config = configOf(flags);
    if (flags.status) await requireDatabase(config);
    await explainingDatabaseErrors(() =>
      withDatabase(config, (db) =>
        flags.status ? printStatus(db, flags) : applyMissing(db, flags),
      ),
    );
  });
}

async function applyMissing(db: Database, flags: Flags): Promise<void> {
  // Warnings are about running servers, which log them.
  await requireUsableDatabase(db, { connectionCount: 1 }, () => undefined);
  const { applied } = await migrate(db, { onApplied: (name) => note(`applied ${name}`) });
  if (flags.json) return writeJson({ applied });
  await writeLine(
    applied.length === 0
      ? "The schema is up to date."
      : `${applied.length} migrations were applied.`,
  );
}

async function printStatus(db: Database, flags: Flags): Promise<void> {
  const { applied, pending } = await migrationStatus(db);
  if (flags.json) {
    return writeJson({
      applied: applied.map(({ name, appliedAt }) => ({ name, appliedAt })),
      pending,
    });
  }
  const rows = [
    ...applied.map(({ name, appliedAt }) => ({ name, state: appliedAt.toISOString() })),
    ...pending.map((name) => ({ name, state: "missing" })),
  ];
  await writeLine(
    tableText(
      [
        { head: "MIGRATION", cell: ({ name }) => name },
        { head: "APPLIED", cell: ({ state }) => state },
      ],
      rows,
    ),
  );
}

/** `--status` must not create the embedded database that it is asked about. */
async function requireDatabase({ databaseUrl, dataDirectory }: Config): Promise<void> {
  if (databaseUrl !== undefined) return;
  const directory = dataDirectory ?? (await defaultDataDirectory());
  if (existsSync(join(directory, "postgres"))) return;
  throw usageError(
    `There is no database in ${directory} yet; a server makes it when it starts. To look at another one, set ` +
      "DATABASE_URL or BATON_DATA_DIRECTORY.",
  );
}

/** The user's own PostgreSQL, or the embedded one, which no server may be using meanwhile. */
async function withDatabase(config: Config, work: (db: Database) => Promise<void>): Promise<void> {
  if (config.databaseUrl !== undefined) {
    return withConnection(
      { connectionString: config.databaseUrl, currentPassword: config.databasePassword },
      work,
    );
  }
  const dataDirectory = config.dataDirectory ?? (await defaultDataDirectory());
  const postgres = await superviseEmbeddedPostgres({ dataDirectory });
  try {
    await withConnection(postgres.connection, work);
  } finally {
    await postgres.stop();
  }
}

async function withConnection(
  connection: Parameters<typeof openDatabase>[0]["connection"],
  work: (db: Database) => Promise<void>,
): Promise<void> {
  const db = openDatabase({
    connection,
    connectionsMax: 1,
    applicationName: "baton migrate",
    onError: () => undefined,
  });
  try {
    await work(db);
  } finally {
    await db.close();
  }
}
