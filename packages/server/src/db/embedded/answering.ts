import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { backoffMs } from "@baton/sdk/internal";
import pg from "pg";

import { AppError } from "../../base/errors.ts";
import { ignoringCodes } from "../error-code.ts";
import { POSTGRES_USER, type DataDirectory } from "./data-directory.ts";
import { LOOPBACK } from "./loopback-port.ts";
import { isAlive } from "./postmaster.ts";

/** Long, because a machine that is busy swapping or reading its programs from a slow disk is not a hung server. */
export const SILENCE_MS_MAX_DEFAULT = 60_000;
const CONNECT_TIMEOUT_MS_MAX = 10_000;

/** The process of a server, and where it listens. */
export interface Postmaster {
  readonly directory: DataDirectory;
  readonly pid: number;
  /** On loopback. Absent: it has a Unix socket. */
  readonly port?: number | undefined;
}

export function connectionOf({ directory, port }: Postmaster, database: string): pg.ClientConfig {
  return {
    host: port === undefined ? directory.socketDirectory : LOOPBACK,
    // All named, because pg would take what is missing from PGPORT, PGSSLMODE and the like.
    port: port ?? 5432,
    ssl: directory.trust ?? false,
    user: POSTGRES_USER,
    password: directory.password,
    // PostgreSQL's default path begins with the user's name, which here is that of our schema: statements that forget
    // the schema would work here, and fail on a database with another user.
    options: "-c search_path=public",
    database,
  };
}

/**
 * Connects until it works and Baton's database is there, the server is gone, or nothing has been heard from it for
 * too long.
 *
 * @param options `silenceMsMax`: being busy with recovery or shutdown is no silence
 * @throws AppError data_directory_unusable, postgres_start_failed when the server refuses Baton
 */
export async function untilAnswering(
  server: Postmaster,
  options: {
    readonly silenceMsMax: number;
    readonly signal?: AbortSignal | undefined;
  },
): Promise<"ready" | "gone" | "silent"> {
  const { silenceMsMax, signal } = options;
  const timeoutMs = Math.min(silenceMsMax, CONNECT_TIMEOUT_MS_MAX);
  let silentSince = Date.now();
  for (let polls = 0; ; polls += 1) {
    const answer = await connectOnce(server, timeoutMs);
    if (answer === "ready") return "ready";
    if (answer === "busy") silentSince = Date.now();
    if (!(await isAlive(server.pid))) return "gone";
    if (Date.now() - silentSince > silenceMsMax) return "silent";
    await sleep(backoffMs(polls, 10, 200), undefined, { ...(signal && { signal }) });
  }
}

async function connectOnce(
  server: Postmaster,
  timeoutMs: number,
): Promise<"ready" | "busy" | "silent"> {
  const client = new pg.Client({
    ...connectionOf(server, "postgres"),
    application_name: "baton start",
    connectionTimeoutMillis: timeoutMs,
  });
  client.on("error", () => undefined);
  try {
    await client.connect();
    await ensureDatabase(client);
    return "ready";
  } catch (error) {
    return classify(error, server.directory);
  } finally {
    await client.end().catch(() => undefined);
  }
}

function classify(error: unknown, directory: DataDirectory): "busy" | "silent" {
  if (!(error instanceof pg.DatabaseError)) return "silent";
  const code = error.code ?? "";
  // Starting up, recovering or shutting down.
  if (code.startsWith("57P")) return "busy";
  if (code.startsWith("28")) {
    throw new AppError(
      "data_directory_unusable",
      `PostgreSQL on ${directory.path} does not accept the password in ${path.join(directory.path, "baton.json")}. ` +
        "Restore that file from a backup, or choose another data directory with BATON_DATA_DIRECTORY.",
      { directory: directory.path },
      { cause: error },
    );
  }
  throw new AppError(
    "postgres_start_failed",
    `The embedded PostgreSQL on ${directory.path} runs, but refuses its owner: ${error.message}.`,
    { directory: directory.path, sqlState: code },
    { cause: error },
  );
}

async function ensureDatabase(client: pg.Client): Promise<void> {
  const { rowCount } = await client.query("select from pg_database where datname = $1", [
    POSTGRES_USER,
  ]);
  if (rowCount === 1) return;
  // Another Baton that starts at the same time may just have made it.
  await client.query(`create database ${POSTGRES_USER}`).catch(ignoringCodes("42P04", "23505"));
}

/** A result of {@link connectionOf} as a URL for pg and libpq. */
export function socketUrlOf({
  user,
  password,
  database,
  host,
  port,
  ssl,
  options,
}: pg.ClientConfig): string {
  const text = (value: unknown): string => encodeURIComponent(String(value));
  const tls = ssl
    ? `verify-full&sslrootcert=${text(Reflect.get(Object(ssl), "sslrootcert"))}`
    : "disable";
  const query = `host=${text(host)}&sslmode=${tls}&options=${text(options)}`;
  return `postgresql://${user}:${text(password)}@${host === LOOPBACK ? host : "localhost"}:${port}/${database}?${query}`;
}
