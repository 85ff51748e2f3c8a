/**
 * The gRPC server: the native services `baton.v1.*`, those of compatibility APIs, health and reflection. See docs/grpc.md.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Server, setLogger } from "@grpc/grpc-js";
import * as contract from "@baton/sdk/contract";
import type { Entrance } from "../../app/entrance.ts";
import { AppError } from "../../base/errors.ts";
import {
  MESSAGE_BYTES_MAX,
  PAYLOAD_BYTES_MAX_DEFAULT,
  WATCHERS_PER_SERVER_MAX,
  WORKERS_PER_SERVER_MAX,
} from "../../base/limits.ts";
import { LOCAL_ADMINISTRATOR } from "../../base/scope.ts";
import type { Idleness } from "../../base/time/idleness.ts";
import { CallTally } from "../call-tally.ts";
import type { CompatibilityApis, CompatibilitySettings } from "../compatibility.ts";
import type { ServerTls } from "../server-tls.ts";
import { accessMethods } from "./access.ts";
import { bind } from "./bind.ts";
import { channelMethods } from "./channels.ts";
import { streamMethods } from "../streams/stream-methods.ts";
import { valueMethods } from "./values.ts";
import { webhookMethods } from "./webhooks.ts";
import type { Logger } from "./error-status.ts";
import { addHealth } from "./health.ts";
import { holdMethods } from "./holds.ts";
import { callGate } from "./intake/call-gate.ts";
import { bulkChangeMethods } from "./jobs/bulk-changes.ts";
import { jobMethods } from "./jobs/jobs.ts";
import { deploymentMethods } from "./workers/deployments.ts";
import { limitMethods } from "./limits.ts";
import type { Method, MethodContext, WatchCall } from "./methods.ts";
import { multiplexMethods } from "./multiplex.ts";
import { namespaceMethods } from "./namespaces.ts";
import { queueMethods } from "./queues.ts";
import { addReflection } from "./reflection.ts";
import { calendarMethods, scheduleMethods } from "./schedules/schedules.ts";
import { secretMethods } from "./secrets.ts";
import { serverMethods } from "./servers.ts";
import { taskMethods } from "./tasks.ts";
import { type WorkerConnect, workerMethods } from "./workers/workers.ts";
import { runMethods, workflowMethods } from "./workflows.ts";
import { appEventMethods } from "./app-events/app-events.ts";

/** Idle time after which a connection gets a ping, so that streams of dead clients end. */
const KEEPALIVE_MS = 30_000;
const KEEPALIVE_TIMEOUT_MS = 10_000;
/** The limit is high because a proxy may send all workers and watchers of a server over one connection. */
const STREAMS_PER_CONNECTION_MAX = WORKERS_PER_SERVER_MAX + WATCHERS_PER_SERVER_MAX;
/** A connection that cancels more calls in a second is closed. This defends against HTTP/2 "rapid reset" floods. */
const STREAM_RESETS_PER_SECOND_MAX = 10_000;
const HEALTH_INTERVAL_MS_DEFAULT = 2_000;
/** How long to wait for the database before it counts as unreachable. */
const HEALTH_ANSWER_MS_MAX = 5_000;

export interface GrpcServerOptions {
  readonly entrance: Entrance;
  /** @default none */
  readonly compat?: CompatibilityApis | undefined;
  readonly compatSettings?: CompatibilitySettings | undefined;
  /** Called for each call, except for the streams of workers and for health checks. */
  readonly watch?: WatchCall | undefined;
  /** Takes worker streams. */
  readonly workerConnect: WorkerConnect;
  /** Id of this server as in `operations.serverList()`. */
  readonly serverId: () => string;
  readonly logger: Logger;
  /** Where calls are counted. @default nowhere */
  readonly calls?: CallTally | undefined;
  /** Largest input of a job, in bytes. @default PAYLOAD_BYTES_MAX_DEFAULT */
  readonly payloadBytesMax?: number | undefined;
  /** How often the health status follows `operations.isReady()`, in milliseconds. @default 2,000 */
  readonly healthIntervalMs?: number | undefined;
  /** While the server is idle, a healthy status is not checked again. */
  readonly idleness?: Idleness | undefined;
  /** Leaves out health and reflection, which only tools use, and which are slow to load. */
  readonly isPrivate?: boolean | undefined;
  /** Absent: connections are not encrypted. */
  readonly tls?: ServerTls | undefined;
}

export interface GrpcServer {
  readonly server: Server;
  /**
   * Binds `host:port` (port 0: any free one), begins to follow `operations.isReady()` for the health service, and
   * resolves to the port. Further calls add addresses.
   *
   * @throws AppError address_in_use
   */
  listen(address: string): Promise<number>;
  /** Begins to follow `operations.isReady()` without binding an address, for a server that only gets injected connections. */
  start(): void;
  /** Asks `operations.isReady()` once, and sets the health status. `listen` and `start` repeat that. */
  refreshHealth(): Promise<boolean>;
  /**
   * Reports NOT_SERVING, refuses new calls, ends watches with `unavailable` and lets the other calls finish. Calls that are still open
   * after `deadlineMs` are cancelled. The caller must end the worker streams first.
   */
  shutdown(deadlineMs: number): Promise<void>;
}

/** Puts the services together; nothing runs until `listen`. */
export function createGrpcServer(options: GrpcServerOptions): GrpcServer {
  const { entrance, logger } = options;
  logThrough(logger);
  const { calls = new CallTally(), compat, compatSettings: settings } = options;
  const watch =
    compat && settings
      ? compat.watchGrpcCalls({ watch: options.watch, logger, settings })
      : options.watch;
  const context: MethodContext = {
    entrance,
    logger,
    openStreams: new Set(),
    unaries: new Map(),
    calls,
    watch,
  };
  const server = new Server({
    interceptors: [callGate(context)],
    "grpc.max_receive_message_length": MESSAGE_BYTES_MAX,
    // methods.ts checks the size of responses, and the dispatcher bounds the batches for workers.
    "grpc.max_send_message_length": -1,
    // Channelz would read the clock for every message, and the server does not offer its service.
    "grpc.enable_channelz": 0,
    "grpc.max_concurrent_streams": STREAMS_PER_CONNECTION_MAX,
    "grpc.keepalive_time_ms": KEEPALIVE_MS,
    "grpc.keepalive_timeout_ms": KEEPALIVE_TIMEOUT_MS,
  });
  allowCancellations(server);
  for (const method of allMethods(options, context)) method(server);
  const health = options.isPrivate
    ? undefined
    : addHealth(server, [...SERVICE_NAMES, ...(compat?.grpcServices ?? [])]);
  if (!options.isPrivate) addReflection(server);

  const isReadyNow = async () => (await entrance.enterAs(LOCAL_ADMINISTRATOR)).isReady();
  const refreshHealth = async (): Promise<boolean> => {
    const late = new AbortController();
    const isReady = await Promise.race([
      isReadyNow().catch(() => false),
      sleep(HEALTH_ANSWER_MS_MAX, false, { signal: late.signal, ref: false }).catch(() => false),
    ]);
    late.abort();
    health?.setServing(isReady);
    return isReady;
  };

  const stopFollowing = new AbortController();
  let following: Promise<void> | undefined;
  const follow = async (intervalMs: number): Promise<void> => {
    const { signal } = stopFollowing;
    const refresh = options.idleness?.resting(refreshHealth, Boolean) ?? refreshHealth;
    while (!signal.aborted) {
      await refresh();
      await sleep(intervalMs, undefined, { signal, ref: false }).catch(() => undefined);
    }
  };

  const start = (): void => {
    following ??= follow(options.healthIntervalMs ?? HEALTH_INTERVAL_MS_DEFAULT);
  };

  return {
    server,
    start,
    refreshHealth,
    async listen(address) {
      const port = await bind(server, address, options.tls, stopFollowing.signal);
      start();
      return port;
    },
    async shutdown(deadlineMs) {
      stopFollowing.abort();
      health?.close();
      for (const stream of context.openStreams) stream.abort(SHUTTING_DOWN);
      await Promise.all([close(server, deadlineMs, logger), following]);
    },
  };
}

/**
 * Raises Node's limit for cancelled streams. By default, Node closes a connection after 1,000 of them plus 33 a second, and each wait that
 * times out cancels a stream. grpc-js has no option for the limit, but passes this private member on to `http2.createServer`.
 */
function allowCancellations(server: Server): void {
  Object.assign(Reflect.get(server, "commonServerOptions") ?? {}, {
    streamResetBurst: STREAMS_PER_CONNECTION_MAX,
    streamResetRate: STREAM_RESETS_PER_SECOND_MAX,
  });
}

const SHUTTING_DOWN = new AppError(
  "unavailable",
  "This server is shutting down. Connect again, to another server or in a moment.",
);

const SERVICE_NAMES = Object.values(contract).flatMap((member) =>
  typeof member === "object" && "fullName" in member ? member.fullName : [],
);

function allMethods(options: GrpcServerOptions, context: MethodContext): readonly Method[] {
  const { workerConnect, serverId, compat } = options;
  const payloadBytesMax = options.payloadBytesMax ?? PAYLOAD_BYTES_MAX_DEFAULT;
  return [
    jobMethods(context, payloadBytesMax),
    multiplexMethods(context),
    bulkChangeMethods(context),
    queueMethods(context),
    taskMethods(context),
    scheduleMethods(context, payloadBytesMax),
    calendarMethods(context),
    workflowMethods(context),
    runMethods(context, payloadBytesMax),
    workerMethods(context, workerConnect),
    serverMethods(context),
    namespaceMethods(context),
    accessMethods(context),
    channelMethods(context),
    webhookMethods(context),
    appEventMethods(context, payloadBytesMax),
    streamMethods(context),
    deploymentMethods(context, payloadBytesMax),
    limitMethods(context),
    valueMethods(context),
    holdMethods(context),
    secretMethods(context),
    compat?.grpcMethods({ context, serverId, payloadBytesMax }) ?? [],
  ].flat();
}

/**
 * Sends the messages of grpc-js to the server's log instead of the console. This applies to the whole process. The message about a failed
 * listen is left out, because `bind` throws that error.
 */
function logThrough(logger: Logger): void {
  const say = (...parts: readonly unknown[]): void => {
    const message = parts.map(String).join(" ");
    if (!message.startsWith("No address added")) logger.warn({ from: "grpc-js" }, message);
  };
  setLogger({ error: say, info: say, debug: say });
}

async function close(server: Server, deadlineMs: number, logger: Logger): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  server.tryShutdown(() => resolve(true));
  const timer = setTimeout(() => resolve(false), deadlineMs);
  const isClean = await promise;
  clearTimeout(timer);
  if (isClean) return;
  logger.warn(
    { deadlineMs },
    "cancelling gRPC calls that were still open at the shutdown deadline",
  );
  server.forceShutdown();
}
