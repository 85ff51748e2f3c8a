/** The two ways to start PostgreSQL's process so that it outlives this one, and Ctrl-C does not reach it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, open, rm, writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { AppError } from "../../base/errors.ts";
import { ignoringCodes } from "../error-code.ts";
import type { Postmaster } from "./answering.ts";
import { surroundings, type PostgresBinaries } from "./binaries.ts";
import type { DataDirectory } from "./data-directory.ts";
import { boundLogFile } from "./log-file.ts";
import { freePortFor } from "./loopback-port.ts";
import { disownPidFile, readPidFile, runningPostmaster, waitUntilGone } from "./postmaster.ts";
import { settingsFile } from "./settings.ts";

const RELEASE_MS_MAX = 30_000;
const POLL_MS = 200;

export interface LaunchOptions {
  /** For tests: never waits for the disk, so a power failure may take the data. @default false */
  readonly isThrowAway?: boolean;
  /** For tests: further variables of the server's environment. */
  readonly environment?: Readonly<Record<string, string>>;
  /** For tests: settings of PostgreSQL that win over all others. */
  readonly settings?: Readonly<Record<string, string>>;
  /** On a platform without Unix sockets. @default a free one */
  readonly port?: number | undefined;
  readonly signal?: AbortSignal;
}

export interface Launched extends Postmaster {
  /** `stop` resolves it too, so that callers need not wait for the next poll of the process. */
  readonly exited: PromiseWithResolvers<void>;
}

/** The server that runs on a directory, which need not be a child of this process. */
export async function findLaunched(directory: DataDirectory): Promise<Launched | undefined> {
  const { pgdata, platform } = directory;
  const pid = await runningPostmaster(pgdata, platform);
  if (pid === undefined) return undefined;
  const port = platform.hasUnixSockets ? undefined : (await readPidFile(pgdata)).port;
  // The server has just exited and removed its pid file. With port 0 the driver would use 5432, which is another database's.
  if (port === 0) return undefined;
  const exited = Promise.withResolvers<void>();
  void waitUntilGone(pid, { isBackground: true }).then(() => exited.resolve());
  return { directory, pid, port, exited };
}

/** @returns undefined if it has ended already */
export async function launch(
  directory: DataDirectory,
  binaries: PostgresBinaries,
  options: LaunchOptions,
): Promise<Launched | undefined> {
  await writeFile(directory.settingsFile, settingsFile(directory.platform));
  // Nothing secret, and PostgreSQL's account must read it whatever the umask is.
  await chmod(directory.settingsFile, 0o644);
  return (directory.platform.hasUnixSockets ? onSocket : onPort)(directory, binaries, options);
}

async function onSocket(
  directory: DataDirectory,
  binaries: PostgresBinaries,
  options: LaunchOptions,
): Promise<Launched> {
  const { pgdata, socketDirectory } = directory;
  await disownPidFile(pgdata, directory.platform);
  // The socket's lock file has a pid too. After a crash, an unrelated process may have that pid, and PostgreSQL would refuse to start.
  await rm(path.join(socketDirectory, ".s.PGSQL.5432.lock"), { force: true });
  await boundLogFile(directory.logFile);
  const log = await open(directory.logFile, "a", 0o600);
  try {
    const child = spawn(
      binaries.postgres,
      ["-D", pgdata, "-k", socketDirectory, ...flagsOf(options)],
      {
        ...directory.account,
        ...surroundings(options.environment),
        cwd: pgdata,
        detached: true,
        stdio: ["ignore", log.fd, log.fd],
      },
    );
    const exited = Promise.withResolvers<void>();
    child.once("exit", () => exited.resolve());
    await once(child, "spawn");
    child.unref();
    if (child.pid === undefined) throw new Error("A process that was spawned has no pid.");
    return { directory, pid: child.pid, exited };
  } finally {
    await log.close();
  }
}

/**
 * PostgreSQL refuses an administrator of Windows, and only `pg_ctl` gives up those rights. It is not detached, or each backend would open
 * a window: hidden and without inherited streams, it gets a console of its own. It waits for a minute at most.
 */
async function onPort(
  directory: DataDirectory,
  binaries: PostgresBinaries,
  options: LaunchOptions,
): Promise<Launched | undefined> {
  const { pgdata, logFile } = directory;
  if (!(await isLogReleased(directory, options.signal))) return undefined;
  await boundLogFile(logFile);
  const port = options.port ?? (await freePortFor(pgdata));
  const flags = ["-p", port, ...flagsOf(options)].map((word) => `"${word}"`).join(" ");
  const child = spawn(binaries.pgCtl, ["start", "-D", pgdata, "-l", logFile, "-o", flags], {
    ...directory.account,
    ...surroundings(options.environment),
    // The shell of `pg_ctl` outlives the server, and Windows cannot remove its working directory until then. So that is not `pgdata`.
    cwd: path.dirname(binaries.pgCtl),
    // The server would inherit a pipe, which would then never close.
    stdio: "ignore",
  });
  await once(child, "exit");
  return findLaunched(directory);
}

/**
 * On Windows, the processes of a killed server lock its log until they end. One that it was just creating stays suspended forever, and
 * `pg_ctl` would fail without a word.
 *
 * @returns false if another Baton's server has it
 * @throws AppError postgres_start_failed
 */
async function isLogReleased(
  { logFile, pgdata, platform }: DataDirectory,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  for (const deadlineMs = performance.now() + RELEASE_MS_MAX; performance.now() < deadlineMs;) {
    const log = await open(logFile, "a", 0o600).catch(ignoringCodes("EBUSY"));
    await log?.close();
    if (log !== undefined) return true;
    if ((await runningPostmaster(pgdata, platform)) !== undefined) return false;
    await sleep(POLL_MS, undefined, { signal });
  }
  throw new AppError(
    "postgres_start_failed",
    `The embedded PostgreSQL cannot start: another process has locked ${logFile}. ` +
      "If PostgreSQL was killed, end its remaining postgres.exe in the Task Manager.",
    { logFile },
  );
}

function flagsOf({ isThrowAway = false, settings = {} }: LaunchOptions): readonly string[] {
  return [
    ...(isThrowAway ? ["-F", "-c", "full_page_writes=off"] : []),
    ...Object.entries(settings).flatMap(([name, value]) => ["-c", `${name}=${value}`]),
  ];
}
