/**
 * The one thread of this process that renews the leases of blocked workers. See thread.cjs.
 *
 * The thread starts before a worker connects, because loading gRPC takes about 0.2 s of CPU. In a container with a twentieth of a core,
 * a thread that started with the first job would need most of the lease for that, and would also slow down the job's handler.
 */
import { existsSync } from "node:fs";
import { Worker as Thread } from "node:worker_threads";

import { deferred } from "../../base/deferred.ts";
import type { ConnectionOptions } from "../../transport/connection.ts";
import { threadPath } from "./thread.cjs";

/** What the thread knows of one worker. */
export interface WatchedWorker {
  readonly leaseMs: number;
  readonly connection: ConnectionOptions;
  readonly cells: BigInt64Array;
  /** `processNow()` when the main thread's `performance.now()` was 0. */
  readonly origin: number;
}

export interface ToThread {
  readonly workerId: string;
  /** Absent: the worker has stopped. */
  readonly worker: WatchedWorker | undefined;
}

export interface ThreadUser {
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

/** False if a bundler has left the thread's file behind, and on Deno, where its renewals do not arrive while the main thread is blocked. */
export function isThreadPossible(): boolean {
  return (
    !("deno" in process.versions) && threadPath.endsWith("thread.cjs") && existsSync(threadPath)
  );
}

/** Resolves when the thread can renew leases, or has failed. @throws Error if this process may not start threads */
export function useThread(user: ThreadUser): Promise<void> {
  clearTimeout(endTimer);
  shared ??= startThread();
  const { promise, resolve } = deferred<void>();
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
  const { NODE_OPTIONS: _preloads, ...env } = process.env;
  const thread = new Thread(threadPath, { workerData: "baton leases", execArgv: [], env });
  const { promise: ready, resolve } = deferred<void>();
  thread.once("message", resolve).once("exit", () => resolve());
  thread.on("error", (error) => {
    if (shared?.thread !== thread) return;
    shared = undefined;
    for (const user of users.keys()) user.fail(error);
  });
  thread.unref();
  return { thread, ready };
}
