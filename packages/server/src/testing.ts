/**
 * `@baton/server/testing`: a Baton for end-to-end tests of one's own tasks and clients. See docs/testing.md.
 *
 * The server runs as a child process, because only another process can remove a database after this one was killed.
 */
import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import path from "node:path";

import {
  createClient,
  createWorker,
  task,
  type Client,
  type Duration,
  type Task,
  type Worker,
  type WorkerOptions,
} from "@baton/sdk";
import { fromTemporal, millisecondsOf } from "@baton/sdk/internal";
import { DURATION_EXAMPLES } from "@baton/sdk/time";

import { outputTo, relayOutput } from "./base/host/detached-output.ts";
import { compileCacheDirectory } from "./cli/run/compile-cache.ts";
import { supportedNode } from "./base/node/node-version.ts";
import { SYSTEM_QUEUE, SYSTEM_TASKS } from "./engine/jobs/domain/new-job.ts";

/** The tasks to run, and how: options of `createWorker`. */
export interface StartBatonOptions extends Omit<
  WorkerOptions,
  "tasks" | "address" | "apiKey" | "token" | "credentials"
> {
  /** Without tasks and durable functions, no worker is started. */
  readonly tasks?: readonly Task[] | undefined;
}

/** A Baton that is ready: jobs are accepted, and a worker runs them. */
export interface TestBaton extends AsyncDisposable {
  /** Connected to this Baton. */
  readonly client: Client;
  /** `host:port` of gRPC, for further clients and workers. */
  readonly address: string;
  /** Of HTTP, for example `http://127.0.0.1:41234`. */
  readonly url: string;
  /**
   * Moves time forward for everything that waits: steps of workflows, delayed jobs, schedules. It stops at each wait of a
   * run and lets the runs work, so `skipTime("4d")` passes three sleeps of one day and the steps between them. A run that stays
   * busy for 5 seconds is not awaited.
   */
  skipTime(ms: number): Promise<void>;
  /** The same with a duration, such as `"4d"`. */
  skipTime(time: Duration | number): Promise<void>;
  /** Aborts running handlers, stops everything and removes the data. `await using` does it by itself. */
  stop(): Promise<void>;
}

/**
 * Starts a server with a PostgreSQL of its own on free ports, and a worker in this process. Nothing is left when it is
 * stopped, or when this process ends in any way.
 *
 * @example
 * await using baton = await startBaton({ tasks: [greet] });
 * const job = await baton.client.enqueue(greet, { name: "Ada" });
 * assert.deepEqual(await job.result(), { greeting: "Hello, Ada!" });
 * @throws BatonError invalid_argument: a wrong option
 * @throws Error when the server does not start; the message says why
 */
export async function startBaton(options: StartBatonOptions = {}): Promise<TestBaton> {
  // Stand-ins for the steps `script`, `jq` and `http` must get their jobs.
  const hasStandIns = options.tasks?.some((own) => own.queue === SYSTEM_QUEUE) === true;
  const server = startServerProcess(hasStandIns ? ["--no-system-worker"] : []);
  const stops = [() => endOf(server)];
  const stop = async () => {
    for (const stopPart of stops.splice(0).reverse()) await stopPart();
  };
  try {
    const { httpPort, grpcPort } = await portsOf(server);
    const address = `127.0.0.1:${grpcPort}`;
    const { namespace, codec } = options;
    const client = createClient({ address, namespace, codec });
    stops.push(async () => client.close());
    const worker = workerOf(options, address);
    if (worker !== undefined) {
      stops.push(() => worker.stop());
      await worker.start();
    }
    const url = `http://127.0.0.1:${httpPort}`;
    // Calls take turns, because the server's answers do not say which call they belong to.
    let lastSkip = Promise.resolve();
    const skipTime = (time: Duration | number): Promise<void> => {
      const skipped = lastSkip.then(() => skip(server, time, hasFunctions(options)));
      lastSkip = skipped.catch(() => undefined);
      return skipped;
    };
    return { client, address, url, skipTime, stop, [Symbol.asyncDispose]: stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/**
 * Tasks that stand in for real ones, for a test of a workflow: each is called with the input of its job, and its result is the
 * job's.
 *
 * @example standIns({ "charge-card": ({ amount }) => ({ paid: amount }) })
 */
export function standIns(
  handlers: Readonly<Record<string, (input: never) => unknown>>,
): readonly Task[] {
  return Object.entries(handlers).map(([name, run]) =>
    task({ name, run, ...(SYSTEM_TASKS.has(name) && { queue: SYSTEM_QUEUE }) }),
  );
}

function workerOf(options: StartBatonOptions, address: string): Worker | undefined {
  const isNeeded = options.tasks !== undefined || hasFunctions(options);
  if (isNeeded) return createWorker({ ...options, tasks: options.tasks ?? [], address });
  // This worker never starts, and only checks the options. With `task` in place of `tasks`, a test would wait for its job forever.
  createWorker({ ...options, tasks: standIns({ unused: () => null }), address });
  return undefined;
}

function hasFunctions({ workflows = [] }: StartBatonOptions): boolean {
  return workflows.some((one) => one.function !== undefined);
}

/** In a session of its own, so that neither Ctrl-C nor the end of a process group keeps it from cleaning up. */
function startServerProcess(options: readonly string[]): ChildProcess {
  const program = `cli/run/throw-away-server${path.extname(import.meta.filename)}`;
  const server = fork(path.join(import.meta.dirname, program), [...options], {
    execPath: supportedNode(),
    detached: true,
    env: { NODE_COMPILE_CACHE: compileCacheDirectory(), ...process.env },
    // Of this process's own options only those that say where modules are: a debugger's port is taken, for example.
    execArgv: process.execArgv.filter((option) => option.startsWith("--conditions")),
    stdio: ["ignore", "ignore", outputTo(2), "ipc"],
  });
  relayOutput(server.stderr, process.stderr);
  return server;
}

interface Ports {
  readonly httpPort: number;
  readonly grpcPort: number;
}

/** What the server tells when it is ready. @throws Error when it ends instead */
async function portsOf(server: ChildProcess): Promise<Ports> {
  const exit = once(server, "exit").then(() => {
    throw new Error("The test server did not start. See standard error for the reason.");
  });
  const ports = new Promise<Ports>((resolve) => {
    server.once("message", (message: Ports) => resolve(message));
  });
  return Promise.race([ports, exit]);
}

async function skip(
  server: ChildProcess,
  time: Duration | number,
  awaitsAllJobs: boolean,
): Promise<void> {
  const ms = millisecondsOf(time);
  if (ms === undefined || !Number.isSafeInteger(ms) || ms < 0) {
    throw new RangeError(
      `ms must be a whole number from 0 on, or a duration such as ${DURATION_EXAMPLES}, got ${fromTemporal(time)}`,
    );
  }
  const stopped = { error: "the test server has stopped" };
  const { error } = await new Promise<{ readonly error?: string }>((resolve) => {
    const onGone = (): void => onAnswer(stopped);
    const onAnswer = (answer: { readonly error?: string }): void => {
      server.off("message", onAnswer).off("disconnect", onGone);
      resolve(answer);
    };
    server.on("message", onAnswer).on("disconnect", onGone);
    server.send({ ms, awaitsAllJobs }, (failure) => failure && onGone());
  });
  if (error !== undefined) throw new Error(`Cannot skip time: ${error}`);
}

/** It stops when its channel closes. */
async function endOf(server: ChildProcess): Promise<void> {
  if (server.exitCode !== null || server.signalCode !== null) return;
  const exit = once(server, "exit");
  if (server.connected) server.disconnect();
  await exit;
}
