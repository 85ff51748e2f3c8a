/** `@baton/server`: Baton inside an application. See docs/embedding.md. */
import type { IncomingMessage, ServerResponse } from "node:http";

import {
  createClient,
  type Client,
  type ClientOptions,
  type Task,
  type Worker,
  type WorkerOptions,
} from "@baton/sdk";
import { createGuestWorker, optionNames, readOptions, stderrLogger } from "@baton/sdk/internal";

import { fetchHandler, nodeHandler } from "./embed/application/mount-handlers.ts";
import { dashboardMount, publicMount } from "./embed/application/mounts.ts";
import { holdServer, type Hold } from "./embed/application/hold-server.ts";
import { startGeneration, type Generation } from "./embed/application/reloads.ts";
import { findProgram } from "./embed/application/find-program.ts";
import { observeSignals } from "./embed/application/signals.ts";
import { awaitStart, boundDrain, drainTentatively } from "./embed/application/worker-life.ts";
import { upstreamOf } from "./embed/application/upstream.ts";
import { asConfigError, schemaOf } from "./embed/application/database-schema.ts";

/** Besides these, all options of `createWorker` and `createClient`. */
export interface EmbedOptions
  extends Omit<WorkerOptions, "tasks">, Omit<ClientOptions, "showsStoredInputs"> {
  /** Without tasks and workflows, no worker is started. */
  readonly tasks?: readonly Task[] | undefined;
  /** Your PostgreSQL, usually the application's own. DATABASE_URL is not read. @default the embedded PostgreSQL */
  readonly databaseUrl?: string | undefined;
  /** Called for new connections to it, as for an IAM token. @default the password of the URL */
  readonly databasePassword?: (() => string | Promise<string>) | undefined;
  /** Of the embedded PostgreSQL. @default .baton in the working directory, except in production */
  readonly dataDirectory?: string | undefined;
  /** How many replicas run a server on this database, 1 to 1,000. Further ones use theirs. @default 4 */
  readonly serversMax?: number | undefined;
  /** `host` or `host:port` at which those reach this replica. @default its address towards the database, and a free port */
  readonly peerAddress?: string | undefined;
  /** Of the server, by the names of their variables. They take precedence over the environment and baton.yaml. */
  readonly settings?: Readonly<Record<string, string>> | undefined;
  /** Of a separate server. With it, none is started. @default the environment's BATON_ADDRESS */
  readonly address?: string | undefined;
  /** HTTP address of that server, for the dashboard. @default BATON_URL, or the address that it advertises */
  readonly url?: string | undefined;
}

export interface DashboardOptions<Request> {
  /** The whole path at which browsers find it, such as `/admin/baton`. */
  readonly path: string;
  /** Asked for each request. `true` grants all that the application itself may do in Baton. */
  readonly authorize: (request: Request) => boolean | Promise<boolean>;
}

export interface PublicRoutesOptions {
  /** The whole path at which browsers and senders of webhooks find them, such as `/baton`. */
  readonly path: string;
  /** Of a mounted dashboard. Links to its pages, as in notifications, are redirected there. */
  readonly dashboardPath?: string | undefined;
}

/** A client whose server and worker are ready. */
export interface EmbeddedBaton extends Client, AsyncDisposable {
  /** For further clients, workers and the `baton` command. It stays the same when the server restarts. */
  readonly address: string;
  /** With its password; also of the embedded PostgreSQL. Absent with a separate server, unless the option was given. */
  readonly databaseUrl: string | undefined;
  /** Absent without tasks and workflows. */
  readonly worker: Worker | undefined;
  /** A handler for `node:http`, Express and NestJS. Mount it before body parsers. @throws BatonError invalid_argument */
  dashboard<Request extends IncomingMessage = IncomingMessage>(
    options: DashboardOptions<Request>,
  ): (request: Request, response: ServerResponse, next?: (error?: unknown) => void) => void;
  /** The same for Next.js, Hono and other frameworks on the Fetch API. */
  fetchDashboard<Given extends Request = Request>(
    options: DashboardOptions<Given>,
  ): (request: Given) => Promise<Response>;
  /**
   * A handler for webhooks, approval links and run tokens. It serves nothing else, and has none of the application's rights.
   * Mount it before your login and body parsers.
   *
   * @throws BatonError invalid_argument
   */
  publicRoutes(
    options: PublicRoutesOptions,
  ): (request: IncomingMessage, response: ServerResponse, next?: (error?: unknown) => void) => void;
  /** The same for frameworks on the Fetch API. It needs the methods GET, POST and OPTIONS. */
  fetchPublicRoutes(options: PublicRoutesOptions): (request: Request) => Promise<Response>;
  /** Graceful shutdown: waits for running handlers, closes the client, and stops the server unless other processes use it. */
  stop(): Promise<void>;
  /** Calls {@link stop} without waiting for it. */
  close(): void;
}

/** Which part reads each option. */
const SERVER = ["server"];
const CLIENT = ["client"];
const WORKER = ["worker"];
const BOTH = ["client", "worker"];
const READERS = {
  ...{ databaseUrl: SERVER, dataDirectory: SERVER, serversMax: SERVER, peerAddress: SERVER },
  ...{ settings: SERVER, url: [], timeoutMs: CLIENT, connectTimeoutMs: CLIENT, parseJson: CLIENT },
  ...{ tasks: WORKER, workflows: WORKER, queues: WORKER, slots: WORKER, prefetch: WORKER },
  ...{ name: WORKER, labels: WORKER, leaseMs: WORKER, source: WORKER, version: WORKER },
  ...{ codeVersion: WORKER, onError: WORKER, loader: WORKER, fatal: WORKER },
  ...{ prune: WORKER, restartGraceMs: WORKER, databaseSchema: WORKER, databasePassword: SERVER },
  ...{ address: BOTH, namespace: BOTH, apiKey: BOTH, token: BOTH, tls: BOTH, credentials: BOTH },
  ...{ proxy: BOTH, gatewayHeaders: BOTH, largeIntegers: CLIENT },
  ...{ codec: BOTH, logger: BOTH, middleware: BOTH },
};
const OPTION_NAMES = optionNames<EmbedOptions>(READERS);

/**
 * Starts a server as a child process, and a worker in this one. The server is restarted after a crash, and ends with the application.
 * Processes of one application on one host share it. Draining begins at a signal that the application handles, and `stop()` completes it.
 *
 * @example
 * const baton = await embedBaton({ databaseUrl: process.env.DATABASE_URL, tasks: [greet] });
 * const job = await baton.enqueue(greet, { name: "Ada" });
 * @throws BatonError invalid_argument, invalid_config, database_unusable; unavailable: see `serversMax`
 */
export async function embedBaton(given: EmbedOptions = {}): Promise<EmbeddedBaton> {
  const calledAtMs = performance.now();
  const options = readOptions(given, OPTION_NAMES);
  const address = options.address || process.env["BATON_ADDRESS"];
  if (address) return connect({ ...options, address }, calledAtMs);
  const hold = await holdServer(
    findProgram(import.meta.filename),
    partOf(options, "server"),
    options.logger ?? stderrLogger,
  );
  const local = { address: hold.address, tls: false, credentials: undefined };
  return connect({ ...options, ...local, databaseUrl: hold.databaseUrl }, calledAtMs, hold);
}

async function connect(
  options: EmbedOptions & { readonly address: string },
  calledAtMs: number,
  hold?: Hold,
): Promise<EmbeddedBaton> {
  const { address, databaseUrl, tasks = [], workflows = [], logger = stderrLogger } = options;
  const stops: (() => unknown)[] = [() => hold?.release()];
  let stopped: Promise<void> | undefined;
  const stopAll = async (): Promise<void> => {
    for (const stopPart of stops.toReversed()) await stopPart();
  };
  const stop = (): Promise<void> => (stopped ??= stopAll());
  try {
    const client = createClient(partOf(options, "client"));
    stops.push(client.close.bind(client));
    const hasHandlers = tasks.length !== 0 || workflows.length !== 0;
    const worker = hasHandlers
      ? createGuestWorker({
          ...partOf(options, "worker"),
          tasks,
          databaseSchema: databaseUrl && schemaOf(databaseUrl),
        })
      : undefined;
    let isSignalled = false;
    const isClosing = (): boolean => isSignalled || stopped !== undefined;
    stops.push(
      observeSignals(() => {
        isSignalled = true;
        if (worker !== undefined) void drainTentatively(worker);
      }),
    );
    if (worker !== undefined) {
      boundDrain(worker);
      const replaced: Generation[] = [];
      stops.push(() => Promise.all([worker.drain(), ...replaced.map((one) => one.stop())]));
      const { namespace, queues, labels, name } = options;
      const place = JSON.stringify([address, namespace, queues, labels, name]);
      const names = [...tasks, ...workflows].map((one) => one.name);
      const generation = { place, names, calledAtMs, worker, stop, replaced };
      await awaitStart(startGeneration(generation, logger), logger);
    }
    const upstream = upstreamOf(client, options, options.url);
    const added: Omit<EmbeddedBaton, Exclude<keyof Client, "close">> = {
      ...{ address, databaseUrl, worker, stop, [Symbol.asyncDispose]: stop },
      close: () => void stop(),
      dashboard: (mount) => nodeHandler(dashboardMount(upstream, mount), isClosing, logger),
      fetchDashboard: (mount) => fetchHandler(dashboardMount(upstream, mount), isClosing),
      publicRoutes: (mount) => nodeHandler(publicMount(upstream, mount), isClosing, logger),
      fetchPublicRoutes: (mount) => fetchHandler(publicMount(upstream, mount), isClosing),
    };
    // Logging the client must not show the password.
    return Object.defineProperty(Object.assign(client, added), "databaseUrl", {
      enumerable: false,
    });
  } catch (error) {
    await stop();
    throw asConfigError(error);
  }
}

function partOf(options: EmbedOptions, part: "server" | "client" | "worker"): EmbedOptions {
  const readers: Readonly<Record<string, readonly string[]>> = READERS;
  const entries = Object.entries(options).filter(([name]) => readers[name]?.includes(part));
  return Object.fromEntries(entries);
}
