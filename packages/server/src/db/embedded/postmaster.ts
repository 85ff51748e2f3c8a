/**
 * The PostgreSQL server process of a data directory, as far as it can be told from outside: by its pid file and by
 * the operating system. Used when it is not, or no longer, a child of this process.
 */
import { execFile, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { chown, lstat, readFile, realpath, rename, writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

import { PLATFORM, windowsProgram, type Platform } from "@baton/sdk/internal";

import { errorCode } from "../error-code.ts";
import { programOf, surroundings } from "./binaries.ts";
import { isPortOpen } from "./loopback-port.ts";

const POLL_MS = 20;
const BACKGROUND_POLL_MS = 250;
const POWERSHELL_MS_MAX = 60_000;

/**
 * Reads the pid of the server that runs on a PostgreSQL data directory.
 *
 * A pid file is not believed alone: after a crash or in a new container its number may belong to anybody.
 *
 * @returns `undefined` when there is no pid file, or no such server is alive
 */
export async function runningPostmaster(
  pgdata: string,
  platform = PLATFORM,
): Promise<number | undefined> {
  const pid = await pidOfFile(pgdata);
  return pid !== undefined && (await isPostmasterOf(pid, pgdata, platform)) ? pid : undefined;
}

/**
 * Makes PostgreSQL ignore a pid file whose number belongs to a stranger.
 *
 * PostgreSQL refuses to start when that process is alive and has the same user, which is the rule in containers,
 * where the same few numbers come again. The file is kept, with the number replaced by that of PostgreSQL's parent,
 * which it never takes for a server: its other lines let PostgreSQL notice backends that outlived a killed server.
 */
export async function disownPidFile(pgdata: string, platform = PLATFORM): Promise<void> {
  const pid = await pidOfFile(pgdata);
  if (pid === undefined || (await isPostmasterOf(pid, pgdata, platform))) return;
  const file = path.join(pgdata, "postmaster.pid");
  const [text, { uid, gid }] = await Promise.all([readFile(file, "utf8"), lstat(file)]);
  // A new file instead of writing into the old: as root, that could be a link to somewhere else.
  const draft = `${file}.${randomBytes(4).toString("hex")}`;
  await writeFile(draft, text.replace(/^-?\d+/, String(process.pid)), { flag: "wx", mode: 0o600 });
  await chown(draft, uid, gid);
  await rename(draft, file);
}

/** Whether a process exists and is not a zombie that waits for its parent. */
export async function isAlive(pid: number): Promise<boolean> {
  try {
    process.kill(pid, 0);
  } catch (error) {
    // EPERM: it exists and belongs to another user.
    return errorCode(error) === "EPERM";
  }
  if (!PLATFORM.hasProcessFiles) return true;
  const status = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => "");
  // The name in parentheses may contain anything; the state follows the last one.
  return !/^ [ZX]/.test(status.slice(status.lastIndexOf(")") + 1));
}

/**
 * Waits until a process that is not a child of this one is gone.
 *
 * @param options `deadlineMs` unlimited by default; `isBackground` looks less often, and does not keep this process
 *   alive
 * @returns false when it was still there after `deadlineMs`
 */
export async function waitUntilGone(
  pid: number,
  options: { readonly deadlineMs?: number; readonly isBackground?: boolean } = {},
): Promise<boolean> {
  const isBackground = options.isBackground ?? false;
  const deadline = Date.now() + (options.deadlineMs ?? Infinity);
  while (await isAlive(pid)) {
    if (Date.now() >= deadline) return false;
    await sleep(isBackground ? BACKGROUND_POLL_MS : POLL_MS, undefined, { ref: !isBackground });
  }
  return true;
}

/** Time for each of PostgreSQL's ways to stop before the next, rougher one. Milliseconds. */
export interface StopDeadlines {
  /** For SIGINT: ends sessions and writes a checkpoint. */
  readonly fastMs: number;
  /** For SIGQUIT: ends at once and recovers from its log at the next start. */
  readonly immediateMs: number;
}

/** PostgreSQL itself kills backends that do not follow an immediate shutdown within 5 s; it must have that time. */
const STOP_DEADLINES: StopDeadlines = { fastMs: 20_000, immediateMs: 10_000 };

/**
 * Stops the server of a data directory: fast shutdown, then immediate shutdown, then SIGKILL. Nothing committed is
 * lost by any of them. Does nothing when `pid` is not the server of `pgdata`.
 */
export async function stopPostmaster(
  pid: number,
  pgdata: string,
  options: Partial<StopDeadlines> & { readonly platform?: Platform } = {},
): Promise<void> {
  const { platform = PLATFORM, ...deadlines } = { ...STOP_DEADLINES, ...options };
  const steps = [
    { signal: "SIGINT", deadlineMs: deadlines.fastMs },
    { signal: "SIGQUIT", deadlineMs: deadlines.immediateMs },
    { signal: "SIGKILL", deadlineMs: deadlines.immediateMs },
  ] as const;
  for (const { signal, deadlineMs } of steps) {
    if (!(await isPostmasterOf(pid, pgdata, platform))) return;
    signalPostmaster(pid, signal);
    if (await waitUntilGone(pid, { deadlineMs })) return;
  }
}

/** PostgreSQL has signals of its own on Windows, which `pg_ctl` sends. Synchronous, for the last moment of a process. */
export function signalPostmaster(pid: number, signal: "SIGINT" | "SIGQUIT" | "SIGKILL"): void {
  if (!PLATFORM.hasSignals) {
    const options = { ...surroundings(), timeout: STOP_DEADLINES.immediateMs };
    spawnSync(programOf("pg_ctl"), ["kill", signal.slice(3), `${pid}`], options);
    return;
  }
  try {
    process.kill(pid, signal);
    // A server that was halted acts on a signal only when it continues.
    process.kill(pid, "SIGCONT");
  } catch (error) {
    if (errorCode(error) !== "ESRCH") throw error;
  }
}

/** Its lines are documented with PostgreSQL's file layout. */
export async function readPidFile(pgdata: string) {
  const text = await readFile(path.join(pgdata, "postmaster.pid"), "utf8").catch(() => "");
  const [pid = "", directory = "", , port = ""] = text.split(/\r?\n/);
  return { pid: Number.parseInt(pid, 10), directory, port: Number(port) };
}

async function pidOfFile(pgdata: string): Promise<number | undefined> {
  // Single-user mode writes its pid negative.
  const pid = Math.abs((await readPidFile(pgdata)).pid);
  return Number.isSafeInteger(pid) && pid > 1 ? pid : undefined;
}

/**
 * Whether a process is the PostgreSQL server of this data directory, told by its command line. Its executable and
 * working directory would say the same, but root in a container may not look at those of another account.
 *
 * Windows tells command lines only through PowerShell, which is slow. There the pid file is trusted if its process is alive and its port
 * is open: an unrelated process is unlikely to have both.
 */
async function isPostmasterOf(pid: number, pgdata: string, platform: Platform): Promise<boolean> {
  if (!(await isAlive(pid))) return false;
  if (!platform.hasUnixSockets) {
    const file = await readPidFile(pgdata);
    return (
      file.pid === pid && (await isSameFolder(file.directory, pgdata)) && isPortOpen(file.port)
    );
  }
  const [program = "", ...words] = await commandLine(pid, platform);
  if (path.basename(program) !== "postgres" || !words.includes("-D")) return false;
  return isSameFolder(words[words.indexOf("-D") + 1] ?? "", pgdata);
}

async function isSameFolder(...names: readonly [string, string]): Promise<boolean> {
  const [one, other] = await Promise.all(names.map((name) => realpath(name).catch(() => name)));
  return one === other;
}

/** The processes that a process has started. */
export async function childrenOf(pid: number): Promise<readonly number[]> {
  const { stdout } = await promisify(execFile)("ps", ["-A", "-o", "pid=,ppid="]);
  return stdout
    .trim()
    .split("\n")
    .map((line) => line.trim().split(/ +/).map(Number))
    .flatMap(([child = 0, parent]) => (parent === pid ? [child] : []));
}

/** The words that a process was started with; none when it is gone. */
export async function commandLine(pid: number, platform = PLATFORM): Promise<readonly string[]> {
  if (platform.hasProcessFiles) {
    return (await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "")).split("\0");
  }
  if (!platform.hasSignals) {
    // A failure must not look as if the process had ended.
    const query = `(Get-CimInstance Win32_Process -Filter 'ProcessId=${pid}' -ErrorAction Stop).CommandLine`;
    const { stdout } = await promisify(execFile)(
      windowsProgram("WindowsPowerShell/v1.0/powershell"),
      ["-NoProfile", "-NonInteractive", "-Command", query],
      { windowsHide: true, timeout: POWERSHELL_MS_MAX },
    );
    return stdout.trim().split(" ");
  }
  // In another locale, it escapes letters outside ASCII, and a running server would not be recognised.
  const env = { LC_ALL: "en_US.UTF-8" };
  const words = ["-ww", "-o", "command=", "-p", `${pid}`];
  const { stdout } = await promisify(execFile)("/bin/ps", words, { env }).catch(() => ({
    stdout: "",
  }));
  // ps does not quote: a path with spaces is put together again up to the next option.
  const [program = "", directory = ""] = stdout.trim().split(/ -D | -k /);
  return [program, "-D", directory];
}
