/** A worker as a child process that is started again whenever it dies. */
import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";

import { PLATFORM } from "@baton/sdk/internal";

import { outputTo, relayOutput } from "../../base/host/detached-output.ts";
import { EXIT } from "../exit-codes.ts";
import { endsWithin } from "./lifetime.ts";

export interface WorkerProgram {
  /** The file of the `baton` command. */
  readonly program: string;
  /** Of `baton`, for example `["worker", "--slots", "4"]`. */
  readonly arguments: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** File descriptor for what it prints. @default this process's own standard output and error */
  readonly output?: number | undefined;
}

export interface SupervisedWorkerOptions extends WorkerProgram {
  /** Called with each process that is started. */
  readonly onStarted?: ((child: ChildProcess) => void) | undefined;
  /** Called with the worker's process id each time that a server has taken it. */
  readonly onReady: (pid: number) => void;
  /** Called when it died and will be started again. */
  readonly onDied: (how: string, restartMs: number) => void;
}

export interface SupervisedWorker {
  /** Resolves with how the worker ended when starting it again would be of no use. */
  readonly failed: Promise<string>;
  /** Gives the worker `drainMs` to finish its jobs. @returns whether it did */
  stop(drainMs: number): Promise<boolean>;
  /** Ends it at once. */
  kill(): void;
}

/** Pauses before the first, second … restart in a row; the last one repeats. */
const RESTART_PAUSES_MS = [100, 500, 2_000, 5_000] as const;
/** After a worker has run this long, its next restart has the shortest pause again. */
const STABLE_MS = 30_000;
/** How long a worker gets after the second SIGTERM, at which it aborts its jobs and tells the server. Then it is killed. */
const KILL_DELAY_MS = 3_000;

/** Starts the worker and keeps it running until `stop` or `kill`. */
export function superviseWorker(options: SupervisedWorkerOptions): SupervisedWorker {
  const stopping = new AbortController();
  const failed = Promise.withResolvers<string>();
  let child: ChildProcess | undefined;

  const runOnce = async (): Promise<string> => {
    child = startWorker(options);
    options.onStarted?.(child);
    return endOf(child);
  };
  const supervision = (async () => {
    for (let failures = 0; ; failures += 1) {
      const startedAtMs = performance.now();
      // A fork fails while the machine is short of memory or processes. A later one can succeed.
      const how = await runOnce().catch((error: unknown) => `with ${String(error)}`);
      if (stopping.signal.aborted) return;
      if (child?.exitCode === EXIT.usage) return failed.resolve(how);
      if (performance.now() - startedAtMs > STABLE_MS) failures = 0;
      const pauseMs = RESTART_PAUSES_MS[Math.min(failures, RESTART_PAUSES_MS.length - 1)] ?? 0;
      options.onDied(how, pauseMs);
      await sleep(pauseMs, undefined, { signal: stopping.signal }).catch(() => undefined);
      if (stopping.signal.aborted) return;
    }
  })();

  return {
    failed: failed.promise,
    stop: (drainMs) => {
      stopping.abort();
      return stopWorker(child, supervision, drainMs);
    },
    kill: () => {
      stopping.abort();
      child?.kill("SIGKILL");
    },
  };
}

/** Lets a worker drain for `drainMs`, then ends it. @returns whether it has drained */
export async function stopWorker(
  child: ChildProcess | undefined,
  ended: Promise<unknown>,
  drainMs: number,
): Promise<boolean> {
  // A worker also drains when its channel closes.
  if (!PLATFORM.hasSignals && child?.connected === true) child.disconnect();
  else child?.kill("SIGTERM");
  if (await endsWithin(drainMs, ended)) return true;
  child?.kill("SIGTERM");
  if (!(await endsWithin(KILL_DELAY_MS, ended))) child?.kill("SIGKILL");
  await ended;
  return false;
}

/** In a session of its own, so that Ctrl-C reaches the parent only, which then stops it in the right order. */
export function forkWorker(options: WorkerProgram): ChildProcess {
  const { output } = options;
  const child = fork(options.program, [...options.arguments], {
    env: options.environment,
    detached: true,
    stdio: ["ignore", outputTo(output ?? 1), outputTo(output ?? 2), "ipc"],
  });
  relayOutput(child.stdout, process.stdout);
  relayOutput(child.stderr, process.stderr);
  return child;
}

function startWorker(options: SupervisedWorkerOptions): ChildProcess {
  const child = forkWorker(options);
  // Task files and their libraries can send messages too.
  child.on("message", (message: { readonly kind?: unknown } | null) => {
    if (message?.kind === "ready" && child.pid !== undefined) options.onReady(child.pid);
  });
  return child;
}

/** Resolves with how a process has ended, such as "by SIGKILL". */
export async function endOf(child: ChildProcess): Promise<string> {
  await once(child, "exit");
  return child.signalCode === null
    ? `with exit code ${child.exitCode ?? "unknown"}`
    : `by ${child.signalCode}`;
}
