/**
 * Processes that outlive the command that starts them. Their pids are kept in files. The system reuses pids, so a stored one counts only
 * while the command line of that process contains the program's name.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, fstatSync, openSync } from "node:fs";
import { readFile, rm, writeFile } from "node:fs/promises";
import path from "node:path";

import { PLATFORM } from "@baton/sdk/internal";

import type { Account } from "../db/embedded/account.ts";
import { commandLine, isAlive, waitUntilGone } from "../db/embedded/postmaster.ts";
import { CliError } from "../base/shell/cli-error.ts";

export interface BackgroundProgram {
  /** Unique in its cluster, and one of its own arguments. */
  readonly name: string;
  readonly program: string;
  readonly arguments: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** Who runs it. Absent: this process's own user. */
  readonly account?: Account | undefined;
}

export interface BackgroundProcess {
  readonly pid: number;
  readonly logFile: string;
  /** Rejects when it ends. Never resolves. */
  readonly ended: Promise<never>;
}

const LOG_TAIL_CHARACTERS = 2_000;

/** Starts a program in a session of its own. Its output is appended to `NAME.log`. */
export async function startInBackground(
  directory: string,
  { name, program, arguments: words, environment, account }: BackgroundProgram,
): Promise<BackgroundProcess> {
  const logFile = logFileOf(directory, name);
  const log = openSync(logFile, "a", 0o600);
  const logStart = fstatSync(log).size;
  const child = spawn(program, [...words], {
    ...account,
    cwd: account === undefined ? process.cwd() : "/",
    detached: true,
    env: environment,
    stdio: ["ignore", log, log],
  });
  closeSync(log);
  await once(child, "spawn");
  child.unref();
  const { pid } = child;
  if (pid === undefined) throw new Error("A process that was spawned has no pid.");
  await writeFile(pidFileOf(directory, name), `${pid}\n`);
  const ended = once(child, "exit").then(async () => {
    const text = (await readFile(logFile)).subarray(logStart).toString();
    throw new CliError(
      "start_failed",
      `${name} has ended. Its log ${logFile} ends with:\n${text.slice(-LOG_TAIL_CHARACTERS).trim()}`,
      { name, logFile },
    );
  });
  // Only a caller that waits for the start handles this rejection. It must not be an unhandled one otherwise.
  ended.catch(() => undefined);
  return { pid, logFile, ended };
}

/** The pid of a process that was started before. Undefined: it does not run. */
export async function pidInBackground(
  directory: string,
  name: string,
  platform = PLATFORM,
): Promise<number | undefined> {
  const text = await readFile(pidFileOf(directory, name), "utf8").catch(() => "");
  const pid = Number.parseInt(text, 10);
  if (!(pid > 1) || !(await isAlive(pid))) return undefined;
  const words = await commandLine(pid, platform);
  return words.some((word) => word.includes(name)) ? pid : undefined;
}

/** Asks a process to stop, and kills it when it takes too long; without signals, at once. @returns whether it ran */
export async function stopInBackground(
  directory: string,
  name: string,
  waitMsMax: number,
  platform = PLATFORM,
): Promise<boolean> {
  const pid = await pidInBackground(directory, name, platform);
  if (pid !== undefined) {
    process.kill(pid, "SIGTERM");
    // A process that was suspended handles SIGTERM only after SIGCONT.
    if (platform.hasSignals) process.kill(pid, "SIGCONT");
    if (!(await waitUntilGone(pid, { deadlineMs: waitMsMax }))) process.kill(pid, "SIGKILL");
  }
  await rm(pidFileOf(directory, name), { force: true });
  return pid !== undefined;
}

export function logFileOf(directory: string, name: string): string {
  return path.join(directory, "logs", `${name}.log`);
}

function pidFileOf(directory: string, name: string): string {
  return path.join(directory, "logs", `${name}.pid`);
}
