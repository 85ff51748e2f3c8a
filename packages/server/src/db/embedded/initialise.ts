import { execFile } from "node:child_process";
import {
  appendFile,
  chown,
  mkdtemp,
  readdir,
  readFile,
  rename,
  rm,
  writeFile,
} from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

import { reasonOf } from "../../base/error-reason.ts";
import { AppError } from "../../base/errors.ts";
import { errorCode, ignoringCodes } from "../error-code.ts";
import { surroundings, type PostgresBinaries } from "./binaries.ts";
import { POSTGRES_USER, type DataDirectory } from "./data-directory.ts";
import { isAlive } from "./postmaster.ts";
import { exists } from "./socket-directory.ts";

const DRAFT_PREFIX = "initialising-";
const RENAME_TRIES = 50;
const RENAME_PAUSE_MS = 200;

export interface InitialiseOptions {
  readonly signal?: AbortSignal;
  /** Without waiting for the disk. @default false */
  readonly isThrowAway?: boolean;
}

/**
 * Makes PostgreSQL's data if there are none, and checks that existing ones are of this major version.
 *
 * Works in a directory aside that is renamed when complete, so that a process killed half way leaves nothing that
 * looks like data. Of two processes at once, the first to finish wins.
 *
 * @returns whether new data were made
 * @throws AppError postgres_version_mismatch, data_directory_unusable
 */
export async function initialiseData(
  directory: DataDirectory,
  binaries: PostgresBinaries,
  { signal, isThrowAway = false }: InitialiseOptions = {},
): Promise<boolean> {
  await removeAbandonedDrafts(directory.path);
  const found = await versionOf(directory.pgdata);
  if (found !== undefined) {
    requireMajor(found, binaries.major, directory);
    return false;
  }
  const draft = await mkdtemp(path.join(directory.path, `${DRAFT_PREFIX}${process.pid}-`));
  try {
    await runInitdb(draft, directory, binaries, isThrowAway);
    await renameFolder(draft, directory.pgdata);
    return true;
  } catch (error) {
    // Ctrl-C reaches initdb, too, and its end is no fault of the directory.
    signal?.throwIfAborted();
    if ((await versionOf(directory.pgdata)) !== undefined) return false;
    if (/could not look up effective user ID/.test(reasonOf(error)))
      throw unknownUser(directory, error);
    throw new AppError(
      "data_directory_unusable",
      `PostgreSQL's data could not be made in ${directory.pgdata}: ${reasonOf(error).trim()}. ` +
        "Check that the disk has room and that the directory is empty, or choose another one with BATON_DATA_DIRECTORY.",
      { directory: directory.path },
      { cause: error },
    );
  } finally {
    await rm(draft, { recursive: true, force: true });
  }
}

/** Windows refuses while a file in it is open, and virus scanners open new files. */
export async function renameFolder(from: string, to: string): Promise<void> {
  for (let tries = 1; ; tries += 1) {
    try {
      return await rename(from, to);
    } catch (error) {
      const isBusy = errorCode(error) === "EPERM" || errorCode(error) === "EBUSY";
      if (!isBusy || tries === RENAME_TRIES || (await exists(to))) throw error;
      await sleep(RENAME_PAUSE_MS);
    }
  }
}

async function runInitdb(
  pgdata: string,
  directory: DataDirectory,
  binaries: PostgresBinaries,
  isThrowAway: boolean,
): Promise<void> {
  const { account } = directory;
  // Beside the data, because initdb wants an empty directory.
  const passwordFile = `${pgdata}.password`;
  try {
    await writeFile(passwordFile, `${directory.password}\n`, { mode: 0o600, flag: "wx" });
    if (account !== undefined) {
      await chown(pgdata, account.uid, account.gid);
      await chown(passwordFile, account.uid, account.gid);
    }
    await promisify(execFile)(
      binaries.initdb,
      [
        `--pgdata=${pgdata}`,
        `--username=${POSTGRES_USER}`,
        `--pwfile=${passwordFile}`,
        "--auth=scram-sha-256",
        "--data-checksums",
        "--encoding=UTF8",
        // Sorts by code point everywhere alike, whatever the system's C library thinks, and still knows Unicode.
        "--locale=C",
        // Tests also run on PostgreSQL 15, which lacks that provider.
        ...(binaries.major < 17
          ? ["--lc-ctype=C.UTF-8"]
          : ["--locale-provider=builtin", "--builtin-locale=C.UTF-8"]),
        ...(isThrowAway ? ["--no-sync"] : []),
      ],
      { ...account, cwd: pgdata, ...surroundings() },
    );
  } finally {
    await rm(passwordFile, { force: true });
  }
  await appendFile(
    path.join(pgdata, "postgresql.conf"),
    "\n# Baton's settings. Lines below this one override them.\ninclude_if_exists = '../baton.conf'\n",
    { flush: true },
  );
}

/** Containers are often run as a number without a name. */
function unknownUser(directory: DataDirectory, cause: unknown): AppError {
  const uid = directory.account?.uid ?? process.getuid?.();
  return new AppError(
    "postgres_start_failed",
    `PostgreSQL's data can only be made by a user with a name, and user id ${uid} has no entry in /etc/passwd. ` +
      "Run Baton as a user that has one (in a container: root, or --user node), add an entry, " +
      "or set DATABASE_URL to a PostgreSQL of your own.",
    { uid },
    { cause },
  );
}

function requireMajor(found: number, expected: number, directory: DataDirectory): void {
  if (found === expected) return;
  throw new AppError(
    "postgres_version_mismatch",
    `The data in ${directory.pgdata} were made by PostgreSQL ${found}, and this Baton brings PostgreSQL ${expected}. ` +
      `Move the data with pg_dump of PostgreSQL ${found} (or pg_upgrade) into a new data directory, ` +
      `run the Baton version that made them, or serve them with a PostgreSQL ${found} of your own and DATABASE_URL.`,
    { directory: directory.path, found, expected },
  );
}

/** The major version of the data in a directory; `undefined` when there are none. */
async function versionOf(pgdata: string): Promise<number | undefined> {
  const file = path.join(pgdata, "PG_VERSION");
  const text = await readFile(file, "utf8").catch(ignoringCodes("ENOENT"));
  return text === undefined ? undefined : Number.parseInt(text, 10);
}

/** Removes what processes that are gone left half made. */
async function removeAbandonedDrafts(directory: string): Promise<void> {
  for (const name of await readdir(directory)) {
    const pid = new RegExp(`^${DRAFT_PREFIX}(\\d+)-`).exec(name)?.[1];
    if (pid === undefined || (Number(pid) !== process.pid && (await isAlive(Number(pid)))))
      continue;
    // Its initdb may still be at work; then the next start removes the rest.
    await rm(path.join(directory, name), { recursive: true, force: true }).catch(() => undefined);
  }
}
