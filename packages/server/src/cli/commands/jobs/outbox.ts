import { BatonError, createOutbox, OUTBOX_SQL, type Outbox, type OutboxEntry } from "@baton/sdk";
import { Command, InvalidArgumentError, Option } from "commander";

import { reasonOf } from "../../../base/error-reason.ts";
import { AppError } from "../../../base/errors.ts";
import { isUuid } from "../../../base/job-id.ts";
import { sdkLogger } from "../../../base/sdk-logger.ts";
import { isOnHostsOf } from "../../../db/connection-string.ts";
import { urlWarnings } from "../../../db/login/check-url.ts";
import { openPlainPool, type PlainPool } from "../../../db/plain-pool.ts";
import { networkOf, withConnectionOptions, type ConnectionFlags } from "../../client.ts";
import { parseDuration, parseInteger } from "../../input/option-values.ts";
import { note, writeJson, writeLine, writeRawLine, writeView } from "../../output/output.ts";
import { quarantineText } from "../../output/quarantine-text.ts";
import { tableText, type Column } from "../../output/table.ts";
import { agoText } from "../../output/time-text.ts";
import { openLifetime } from "../../run/lifetime.ts";
import { createLogger } from "../../run/log.ts";
import { apiKeyFor } from "../../saved-keys.ts";
import { passwordByCommand, type CurrentPassword } from "../../../db/login/password.ts";
import { usageError, CliError } from "../../../base/shell/cli-error.ts";

interface Flags {
  readonly databaseUrl?: string;
  readonly json?: true;
}

interface ListFlags extends Flags {
  readonly state?: OutboxEntry["state"];
  readonly limit: number;
}

const STATES = ["pending", "set_aside"] as const satisfies readonly OutboxEntry["state"][];

/** Not DATABASE_URL, which names Baton's own database. */
const URL_VARIABLE = "BATON_OUTBOX_DATABASE_URL";

/** `baton outbox` */
export function createCommand(): Command {
  const outbox = new Command("outbox").description(
    "Installs and relays the outbox, for jobs and runs that start in your own transactions.",
  );
  const onDatabase = (name: string, description: string): Command =>
    outbox
      .command(name)
      .description(description)
      .addOption(
        new Option("--database-url <url>", "your application's database").env(URL_VARIABLE),
      );
  outbox
    .command("sql")
    .description("Prints the SQL that creates the outbox, for your own migrations.")
    .action(() => writeRawLine(OUTBOX_SQL.trimEnd()));
  onDatabase("install", "Creates the outbox. Safe to run again.")
    .option("--json", "print JSON")
    .action(async (flags: Flags) => {
      await useOutbox(flags, (own) => own.install());
      await (flags.json ? writeJson({ isInstalled: true }) : writeLine("The outbox is installed."));
    });
  withConnectionOptions(
    onDatabase("relay", "Sends the entries of one namespace to Baton until it is stopped."),
  )
    .option(
      "--poll-interval-ms <duration>",
      "interval between polls while the outbox is empty (default: 100ms)",
      parseDuration,
    )
    .action(relay);
  onDatabase("list", "Lists entries that have not been relayed, oldest first.")
    .addOption(stateOption())
    .option("--limit <n>", "maximum number to show, 1 to 10000", parseInteger(1, 10_000), 100)
    .option("--json", "print JSON")
    .action(async ({ state, limit, ...flags }: ListFlags) => {
      const entries = await useOutbox(flags, (own) => own.list({ state, limit }));
      if (flags.json) return writeView({ entries });
      return entries.length === 0 ? note("No entries.") : writeLine(tableText(COLUMNS, entries));
    });
  for (const [change, description, done] of [
    ["retry", "Makes quarantined entries pending again.", "Retried"],
    ["discard", "Deletes quarantined entries, or by id also refused ones.", "Discarded"],
  ] as const) {
    onDatabase(change, description)
      .argument("[ids...]", "ids of the entries")
      .option("--all", "all quarantined entries")
      .option("--json", "print JSON")
      .action(async (ids: readonly string[], flags: Flags & { readonly all?: true }) => {
        if (ids.length > 0 === (flags.all ?? false)) throw usageError("Give either ids or --all.");
        const wrong = ids.find((id) => !isUuid(id));
        if (wrong !== undefined)
          throw usageError(`An entry's id is a UUID, got ${JSON.stringify(wrong)}.`);
        const count = await useOutbox(flags, (own) => own[change](flags.all ? "all" : ids));
        if (count < ids.length) note("Ids of entries that are not quarantined were skipped.");
        if (count < ids.length && change === "discard")
          note(
            "They may have been delivered. If a refused one is still listed, repeat this while a current server or relay takes entries.",
          );
        await (flags.json ? writeJson({ count }) : writeLine(`${done}: ${count}`));
      });
  }
  withConnectionOptions(
    onDatabase("prune", "Deletes old results of ctx.transaction whose runs Baton no longer has."),
  )
    .option("--older-than <duration>", "keep younger results (default: 30d)", parseDuration)
    .option("--json", "print JSON")
    .action(async (flags: Flags & ConnectionFlags & { readonly olderThan?: number }) => {
      const options = { ...(await connectionOf(flags)), olderThanMs: flags.olderThan };
      const count = await useOutbox(flags, (own) => own.prune(options));
      await (flags.json ? writeJson({ count }) : writeLine(`Pruned: ${count}`));
    });
  return outbox;
}

/** Help shows the words of the table. The option also takes the states as JSON has them. */
function stateOption(): Option {
  const words = STATES.map(quarantineText);
  return new Option("--state <state>", "only entries in this state")
    .choices(words)
    .argParser((text) => {
      const state = STATES.find((one) => quarantineText(one) === text.toLowerCase());
      if (state !== undefined) return state;
      throw new InvalidArgumentError(`Allowed choices are ${words.join(", ")}.`);
    });
}

async function relay(
  flags: Flags & ConnectionFlags & { readonly pollIntervalMs?: number },
): Promise<void> {
  const { address, namespace, pollIntervalMs } = flags;
  const connection = await connectionOf(flags);
  const log = createLogger("info");
  const pool = await poolOf(flags);
  const lifetime = openLifetime(() => process.exit(1));
  try {
    log.info({ address, namespace }, "outbox relay started");
    await createOutbox(pool).relay({
      ...connection,
      pollIntervalMs,
      logger: sdkLogger(log),
      signal: lifetime.stopping,
    });
    log.info("outbox relay stopped");
  } finally {
    lifetime.release();
    await pool.close();
  }
}

async function connectionOf(flags: ConnectionFlags) {
  const { address, namespace } = flags;
  return { address, namespace, apiKey: await apiKeyFor(address), ...networkOf(flags) };
}

async function poolOf({ databaseUrl }: Flags): Promise<PlainPool> {
  if (!databaseUrl)
    throw usageError(`Name your application's database with --database-url or ${URL_VARIABLE}.`);
  try {
    for (const text of await urlWarnings(databaseUrl)) note(`Warning: ${text}`);
    return openPlainPool(databaseUrl, passwordFor(databaseUrl));
  } catch (error) {
    if (!(error instanceof AppError)) throw error;
    throw usageError(error.message.replace("DATABASE_URL", URL_VARIABLE));
  }
}

/** Beside `DATABASE_URL`, the password command is that of Baton's database. The outbox may be on another host, which must not get that password. */
function passwordFor(databaseUrl: string): CurrentPassword | undefined {
  const { BATON_DATABASE_PASSWORD_COMMAND: command, DATABASE_URL: own } = process.env;
  if (!command || /\/\/[^/]*:[^/]+@|password\s*=/.test(databaseUrl)) return undefined;
  if (!own || isOnHostsOf(databaseUrl, own)) return passwordByCommand(command);
  note(
    "Warning: BATON_DATABASE_PASSWORD_COMMAND is not used, because DATABASE_URL does not name the outbox's host and port.",
  );
  return undefined;
}

async function useOutbox<Result>(
  flags: Flags,
  work: (outbox: Outbox) => Promise<Result>,
): Promise<Result> {
  const pool = await poolOf(flags);
  try {
    return await work(createOutbox(pool));
  } catch (error) {
    if (error instanceof BatonError) throw error;
    const message = `Cannot use the outbox: ${reasonOf(error)}. Check ${URL_VARIABLE}, and that the outbox is installed there.`;
    throw new CliError("database_unusable", message, {}, { cause: error });
  } finally {
    await pool.close();
  }
}

const COLUMNS: readonly Column<OutboxEntry>[] = [
  { head: "ID", cell: ({ id }) => id },
  { head: "NAMESPACE", cell: ({ namespace }) => namespace },
  { head: "KIND", cell: ({ kind }) => kind },
  { head: "NAME", cell: ({ name }) => name },
  { head: "STATE", cell: ({ state }) => quarantineText(state) },
  { head: "CREATED", cell: ({ createdAt }) => agoText(createdAt) },
  {
    head: "ERROR",
    cell: ({ error }) => (error ? `${error.code}: ${error.message}` : ""),
    isElastic: true,
  },
];
