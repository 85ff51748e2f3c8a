/**
 * The one thread of this process that renews leases outside the workers' streams. See renew-leases.ts.
 *
 * The thread starts before a worker connects, because loading gRPC takes about 0.2 s of CPU. In a container with a twentieth of a core,
 * a thread that started with the first job would need most of the lease for that, and would also slow down the job's handler.
 */
import { existsSync } from "node:fs";
import { Worker as Thread } from "node:worker_threads";

import type { ConnectionOptions } from "../../transport/connection.ts";
import { resolverOptions } from "../resolver-options.ts";
import { threadCode, threadPath } from "./thread.cjs";

/** What the thread knows of one worker. */
export interface WatchedWorker {
  readonly leaseMs: number;
  /** Without functions. */
  readonly options: ConnectionOptions;
  /** The variables that complete these options. */
  readonly environment: NodeJS.ProcessEnv;
  /** `host:port` of the server whose stream has let the lease run down. */
  readonly avoidedServer: string | undefined;
  /** The number of the worker's current connection, and the cell of that connection's `StartGate`. */
  readonly connection: number;
  readonly gate: BigInt64Array;
  readonly cells: BigInt64Array;
  /** `processNow()` when the main thread's `performance.now()` was 0. */
  readonly origin: number;
}

/** The answer to the thread's question, or news of a worker. Without `worker`, it has stopped. */
export type ToThread = "alive" | { readonly workerId: string; readonly worker?: WatchedWorker };

export interface ThreadUser {
  /** Called twice a second while the event loop turns, and right after a block. */
  pulse(): void;
  /** The thread has ended with an error. */
  fail(error: unknown): void;
}

/** A worker connects after this time even if the thread is still loading. */
const READY_WAIT_MS_MAX = 30_000;
/** Tests and programs that drain a queue start one worker after another. They reuse the thread within this time. */
const UNUSED_MS_MAX = 10_000;

let shared: { readonly thread: Thread; readonly ready: Promise<void> } | undefined;
let endTimer: NodeJS.Timeout | undefined;
/** Each user has the timer that limits its wait for the thread. Until its worker has a connection, only that timer keeps the process running. */
const users = new Map<ThreadUser, NodeJS.Timeout>();

/** Resolves when the thread can renew leases, or has failed. @throws Error if this process may not start threads */
export function useThread(user: ThreadUser): Promise<void> {
  clearTimeout(endTimer);
  shared ??= startThread();
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = setTimeout(resolve, READY_WAIT_MS_MAX);
  users.set(user, timer);
  return Promise.race([shared.ready, promise]).finally(() => clearTimeout(timer));
}

export function releaseThread(user: ThreadUser): void {
  clearTimeout(users.get(user));
  if (!users.delete(user) || users.size > 0) return;
  endTimer = setTimeout(() => {
    void shared?.thread.terminate();
    shared = undefined;
  }, UNUSED_MS_MAX).unref();
}

export function postToThread(message: ToThread): void {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
  shared?.thread.postMessage(message);
}

function startThread(): NonNullable<typeof shared> {
  // The application's preloaded modules, such as tracing, must not start a second time.
  const { NODE_OPTIONS: _preloads, ...variables } = process.env;
  const env = { ...variables, ...resolverOptions() };
  const isBundled = !threadPath.endsWith("thread.cjs") || !existsSync(threadPath);
  const program = isBundled ? threadCode() : threadPath;
  if (program === "") throw new Error("@baton/sdk was bundled from its source, not from its build");
  const options = { eval: isBundled, workerData: "baton leases", execArgv: [], env };
  const thread = new Thread(program, options);
  const { promise: ready, resolve } = Promise.withResolvers<void>();
  thread.once("message", resolve).once("exit", () => resolve());
  thread.on("message", () => {
    postToThread("alive");
    for (const user of users.keys()) user.pulse();
  });
  thread.on("error", (error) => {
    // A worker stops its timers when it hears of the failure. The process could then end before the thread's `exit` event resolves `ready`.
    resolve();
    if (shared?.thread !== thread) return;
    shared = undefined;
    for (const user of users.keys()) user.fail(error);
  });
  thread.unref();
  return { thread, ready };
}
