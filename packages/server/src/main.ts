/** The server from start to stop. Reads as a table of contents. */
import { addAbortListener } from "node:events";
import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";

import type { Plugin } from "@baton/sdk";
import type pg from "pg";
import type { Logger } from "pino";

import { SingleSignOn } from "./access/dispatch/single-sign-on.ts";
import { tokenVerifier } from "./access/dispatch/verify-token.ts";
import { accessModule, type AccessOptions } from "./access/module.ts";
import { makeFirstKey } from "./access/transactions/make-credential.ts";
import { CallTally } from "./api/call-tally.ts";
import { certifiedEntrance } from "./api/certified-entrance.ts";
import { createGrpcServer } from "./api/grpc/server.ts";
import { sharePort } from "./api/grpc/shared-port.ts";
import { openPrivateDoor, socketFolder } from "./api/grpc/workers/private-door.ts";
import { workerStream } from "./api/grpc/workers/worker-stream.ts";
import { createHttpApp } from "./api/http/http.ts";
import { listenDuringStartup, type FreePort } from "./api/http/startup-listener.ts";
import { asAddressInUse, requireFreePorts } from "./api/ports.ts";
import { ServerTls } from "./api/server-tls.ts";
import { proxiedEntrance, TrustedProxies } from "./api/trusted-proxies.ts";
import { limitedEntrance } from "./app/limited-entrance.ts";
import { appModule } from "./app/module.ts";
import { startApp, type App } from "./app/start-app.ts";
import { doorRecordList } from "./app/store/door-record.ts";
import { AppError } from "./base/errors.ts";
import { VERSION } from "./base/version.ts";
import { COMPATIBILITY_APIS } from "./compat/apis.ts";
import { queueHandlers } from "./compat/conductor/events/queue-handlers.ts";
import { handlerSource } from "./compat/conductor/kafka-events.ts";
import { conductorTranslations } from "./compat/conductor/translations.ts";
import { startEventHandlers } from "./compat/start-events.ts";
import type { Config, TlsFiles } from "./config/config.ts";
import type { Profile } from "./config/settings.ts";
import { readPolicyFile } from "./config/policy-file.ts";
import { openSecretKeys } from "./config/secret-keys.ts";
import { requireUsableDatabase } from "./db/check-database.ts";
import { ConnectionBudget, connectionsWanted } from "./db/connection-budget.ts";
import { openDatabase, type Database } from "./db/db.ts";
import { defaultDataDirectory } from "./db/embedded/data-directory.ts";
import { superviseEmbeddedPostgres, type SupervisedPostgres } from "./db/embedded/supervise.ts";
import { temporaryDataDirectory } from "./db/embedded/temporary-directory.ts";
import { migrate } from "./db/migrate.ts";
import { OutageLog } from "./db/outage-log.ts";
import { openServerPools } from "./db/server-pools.ts";
import type { EngineOptions } from "./engine/core.ts";
import type { Retention } from "./engine/dispatch/loops/pruner.ts";
import { SYSTEM_QUEUE, SYSTEM_TASKS } from "./engine/domain/new-job.ts";
import { engineModule } from "./engine/module.ts";
import { noteRefusedServer, requireRightClock } from "./engine/transactions/refuse-server.ts";
import { kafkaPlugin, type KafkaParts } from "./kafka/kafka-plugin.ts";
import { channelPlugin } from "./notifications/channels/channel-plugin.ts";
import { createHeartbeat } from "./notifications/channels/heartbeat.ts";
import { notificationModule, type NotificationOptions } from "./notifications/module.ts";
import { amqpPlugin } from "./plugins/brokers/amqp-plugin.ts";
import { natsPlugin } from "./plugins/brokers/nats-plugin.ts";
import { publishersOf } from "./plugins/event-queues.ts";
import { moduleOptionsOf } from "./plugins/module-options.ts";
import { startPluginLoops } from "./plugins/plugin-loops.ts";
import { startPlugins, type Plugins } from "./plugins/start-plugins.ts";
import { scheduleModule, type ScheduleOptions } from "./schedules/module.ts";
import { DatabaseMeasure } from "./telemetry/database-measure.ts";
import { startMetrics } from "./telemetry/start-metrics.ts";
import { startTracing } from "./telemetry/tracing.ts";
import { watchCalls } from "./telemetry/watch-calls.ts";
import { webhookModule } from "./webhooks/module.ts";
import { passTime, type PassedTime } from "./workflows/dispatch/pass-time.ts";
import { workflowModule, type WorkflowOptions } from "./workflows/module.ts";

/** What is under way when a stop begins may take so long. */
const SHUTDOWN_MS = 10_000;

export interface RunningServer {
  readonly httpPort: number;
  readonly grpcPort: number;
  /** Absent: metrics are off. */
  readonly metricsPort: number | undefined;
  /** Data directory of the embedded PostgreSQL; absent with the user's own. */
  readonly dataDirectory: string | undefined;
  /** The administrator's API key, if this start created it. It is shown once, and kept nowhere. */
  readonly firstKey: string | undefined;
  /** Resolves when the server can not go on and must be stopped. */
  readonly failed: Promise<AppError>;
  /** Applies those settings that can change while the server runs. */
  apply(settings: Pick<Config, "callLimit" | "attemptTimeoutMs">): void;
  /** See {@link App.onSystemQueue}. */
  onSystemQueue(listener: (namespace: string) => void): void;
  /** Opens a door for this server's own worker, and says what that does. */
  openPrivateDoor(): Promise<SystemWork>;
  /** Of a throw-away database. See {@link App.skipTime}. */
  skipTime(ms: number): Promise<void>;
  /** The same, with a stop at each wait of a run. */
  passTime(time: PassedTime): Promise<void>;
  /** Reads the roles of a policy file, instead of those that were read before. @throws AppError invalid_config: they stay */
  reloadRoles(file: string | undefined): Promise<void>;
  /** Reads renewed certificates at once, instead of within seconds. */
  reloadCertificates(): Promise<void>;
  /** Stops everything in reverse order. `onStep` is told what is being stopped. */
  stop(onStep?: (step: string) => void): Promise<void>;
}

/** What the server's own worker does, and where it connects. */
export interface SystemWork {
  readonly address: string;
  readonly queue: string;
  /** Names of built-in tasks. */
  readonly tasks: readonly string[];
}

export interface StartOptions {
  readonly config: Config;
  readonly logger: Logger;
  /** Called for each step of a start that takes its time. */
  readonly onStep?: ((step: string) => void) | undefined;
  /** Makes the start fail if it has not migrated yet. The migration under way is rolled back. */
  readonly signal?: AbortSignal | undefined;
}

export interface ModuleOptions
  extends
    EngineOptions,
    AccessOptions,
    NotificationOptions,
    ScheduleOptions,
    Pick<WorkflowOptions, "publicUrl"> {
  readonly retention: Retention;
  /** For what Conductor's executions publish. @default nothing */
  readonly config?: Config | undefined;
}

/** Starts the modules on a migrated database, without APIs. */
export async function startModules(options: ModuleOptions): Promise<App> {
  const engine = await engineModule(options);
  const access = await accessModule(engine, options);
  const workflows = await workflowModule(engine, {
    ...options,
    translations: conductorTranslations(options.config, process.env),
    readEnvironment: (db, namespaceId) => doorRecordList(db, namespaceId, "environment"),
  });
  const webhooks = await webhookModule(engine, {
    ...options,
    enterAs: (caller, namespace) => app.entrance.enterAs(caller, namespace),
  });
  const schedules = scheduleModule(engine, workflows.work, options);
  const notifications = notificationModule(engine, options);
  const others = [workflows, schedules, notifications, appModule(engine, workflows, schedules)];
  const app: App = startApp(engine, access, [...others, webhooks], options.retention);
  return app;
}

/** Starts PostgreSQL if it is the embedded one, then the modules, then the APIs. @throws AppError */
export async function startServer({
  config,
  logger,
  onStep,
  signal,
}: StartOptions): Promise<RunningServer> {
  const stops: (readonly [part: string, stop: () => Promise<void>])[] = [];
  const stop = async (onStopStep?: (step: string) => void): Promise<void> => {
    const failures: unknown[] = [];
    for (const [part, stopPart] of stops.splice(0).reverse()) {
      onStopStep?.(`stopping ${part}`);
      // One that fails must not leave those behind it running, PostgreSQL least of all.
      await stopPart().catch((error: unknown) => failures.push(error));
    }
    if (failures.length > 0) throw failures[0];
  };
  let freeHttpPort: FreePort | undefined;
  try {
    await requireFreePorts(config);
    // Not fatal: an installation without such steps needs no folder.
    if (config.hasSystemWorker)
      await socketFolder().catch((err: unknown) =>
        logger.error({ err }, "the system worker cannot start"),
      );
    const tracing = await startTracing({
      environment: process.env,
      service: "baton-server",
      onWarning: (message) => logger.warn(message),
    });
    if (tracing !== undefined) stops.push(["the traces", () => tracing.stop()]);
    const tls = config.tls && (await openTls(config.tls, config.profile, logger));
    if (tls !== undefined) stops.push(["the watch over certificates", async () => tls.close()]);
    freeHttpPort = await listenDuringStartup(config, tls);
    const plugins = await startServerPlugins(config, logger, () => ({
      db,
      handlers: handlerSource(engine.entrance),
    }));
    stops.push(["plugins", plugins.close]);
    onStep?.("starting PostgreSQL");
    const postgres = await startPostgres(config, logger);
    if (postgres !== undefined) stops.push(["PostgreSQL", () => postgres.stop()]);
    const outages = new OutageLog(logger);
    const database = {
      connection: postgres?.connection ?? connectionOf(config),
      applicationName: `baton ${config.serverName}`.slice(0, 63),
      onError: (error: Error) => outages.failed(error),
    };
    onStep?.("migrating the schema");
    const connectionCount = await joinCluster(openDatabase({ ...database, connectionsMax: 1 }), {
      config,
      logger,
      signal,
    });

    const measures = { engine: new DatabaseMeasure(), reads: new DatabaseMeasure() };
    const budget = new ConnectionBudget(config.databaseConnections, connectionCount, (count) =>
      logger.warn({ count }, "the database has refused a connection; this server uses fewer"),
    );
    const { db, reads, leases } = openServerPools(database, budget, {
      engine: measures.engine.listeners(outages),
      reads: measures.reads.listeners(outages),
    });
    measures.engine.pool = db.pool;
    measures.reads.pool = reads.pool;
    stops.push(["the database connections", () => db.close()]);
    stops.push(["the database connections for reading", () => reads.close()]);
    stops.push(["the database connection for leases", () => leases.close()]);

    onStep?.("starting the engine");
    const readRoles = async (file: string | undefined) =>
      file === undefined ? [] : readPolicyFile(file);
    let fileRoles = await readRoles(config.access?.policyFile);
    let { callLimit, attemptTimeoutMs } = config;
    const engine = await startModules({
      ...config,
      usualAttemptTimeoutMs: () => attemptTimeoutMs,
      name: config.serverName,
      access: config.access && {
        ...config.access,
        verifyToken: config.access.tokens && tokenVerifier(config.access.tokens),
        fileRoles: () => fileRoles,
      },
      version: VERSION,
      db,
      reads,
      leases,
      connectionCount: () => budget.count,
      logger,
      servesHttp: true,
      ...moduleOptionsOf(plugins.all),
      heartbeat:
        config.heartbeatUrl === undefined
          ? undefined
          : createHeartbeat(config.heartbeatUrl, config.channelAddresses ?? "private"),
      secretKeys: await openSecretKeys(config, postgres?.dataDirectory, logger),
      spans: tracing?.spans,
      config,
    });
    stops.push(["the engine", () => engine.stop()]);
    const loopParts = {
      ...{ db, entrance: engine.entrance, loops: engine.counting.loops },
      handlers: queueHandlers(engine.entrance),
    };
    stops.push(["the loops of plugins", await startPluginLoops(plugins.all, loopParts)]);
    const queues = publishersOf(plugins.all);
    stops.push(["event handlers", startEventHandlers(engine, { ...config, queues, logger })]);

    const firstKey = config.access?.makesFirstKey === true ? await makeFirstKey(db) : undefined;

    const limited = limitedEntrance(engine.entrance, () => callLimit);
    const proxies = config.trustedProxies && new TrustedProxies(config.trustedProxies);
    const proxied = proxies === undefined ? limited : proxiedEntrance(limited, proxies);
    const entrance = tls === undefined ? proxied : certifiedEntrance(proxied, tls);
    const calls = new CallTally();
    const metrics = await startMetrics({
      config,
      sources: {
        ...engine.counting,
        schedulingPolicy: config.schedulingPolicy,
        calls,
        databases: measures,
        certificate: tls,
        version: VERSION,
      },
      reads,
      logger,
    });
    if (metrics !== undefined) stops.push(["the metrics", () => metrics.close()]);
    const metricsPort = metrics?.port;
    const grpc = createGrpcServer({
      compat: COMPATIBILITY_APIS,
      compatSettings: config,
      entrance,
      watch: watchCalls(logger, tracing),
      workerConnect: workerStream({ ...config, ...engine, entrance, logger }),
      serverId: engine.serverId,
      tls,
      logger,
      calls,
      payloadBytesMax: config.payloadBytesMax,
    });
    const grpcPort = await grpc.listen(`${hostInAddress(config.host)}:${config.grpcPort}`);
    stops.push(["gRPC", () => grpc.shutdown(SHUTDOWN_MS)]);
    stops.push(["worker connections", async () => engine.drain()]);
    const http = createHttpApp({
      compat: COMPATIBILITY_APIS,
      compatSettings: config,
      entrance,
      serverId: engine.serverId,
      tls,
      allowedHosts: config.allowedHosts,
      proxies,
      publicUrl: config.publicUrl,
      singleSignOn:
        config.access?.singleSignOn &&
        new SingleSignOn(config.access.singleSignOn, config.access.claims),
      version: VERSION,
      logger,
      calls,
      payloadBytesMax: config.payloadBytesMax,
      retention: config.retention,
    });
    stops.push(["HTTP", () => http.close()]);
    await http.ready();
    const { grpcPort: furtherPort = grpcPort } = config.compatibility;
    if (furtherPort !== config.httpPort) {
      if (furtherPort !== grpcPort)
        await grpc.listen(`${hostInAddress(config.host)}:${furtherPort}`);
    } else if (tls === undefined) {
      const endSharing = sharePort(http.server, grpc.server);
      stops.push(["gRPC on the HTTP port", async () => endSharing()]);
    } else logger.warn(`With TLS, port ${furtherPort} serves only HTTP. gRPC is at ${grpcPort}.`);
    freeHttpPort((request, response) => http.routing(request, response));
    const httpPort = await listen(http, config);
    stops.push([
      "new traffic",
      async () => {
        engine.retire();
        await sleep(config.stopDelayMs);
      },
    ]);
    const ownHost = isAnyHost(config.host) ? hostname() : config.host;
    engine.announce({
      grpcAddress: `${hostInAddress(ownHost)}:${grpcPort}`,
      httpAddress: `${tls === undefined ? "http" : "https"}://${hostInAddress(ownHost)}:${httpPort}`,
    });

    logger.info({ httpPort, grpcPort, metricsPort, server: config.serverName }, "ready");
    return {
      httpPort,
      grpcPort,
      metricsPort,
      dataDirectory: postgres?.dataDirectory,
      firstKey,
      failed: Promise.race([engine.failed, ...(postgres === undefined ? [] : [postgres.failed])]),
      apply: (settings) => {
        ({ callLimit, attemptTimeoutMs } = settings);
      },
      onSystemQueue: (listener) => engine.onSystemQueue(listener),
      openPrivateDoor: async () => {
        const door = await openPrivateDoor({ ...config, ...engine, logger });
        stops.push(["the private door", () => door.close()]);
        return { address: door.address, queue: SYSTEM_QUEUE, tasks: [...SYSTEM_TASKS] };
      },
      skipTime: (ms) => engine.skipTime(ms),
      passTime: (time) => passTime(db, engine.skipTime, time),
      reloadRoles: async (file) => {
        fileRoles = await readRoles(file);
      },
      reloadCertificates: async () => tls?.reloadOnce(),
      stop,
    };
  } catch (error) {
    freeHttpPort?.();
    await stop(onStep).catch((stopError: unknown) =>
      logger.warn({ err: stopError }, "a component did not shut down cleanly"),
    );
    throw error;
  }
}

/** Starts Baton's own plugins for servers, and those of the configuration. @throws AppError invalid_config */
export async function startServerPlugins(
  config: Config,
  logger: Logger,
  kafkaParts: () => KafkaParts,
  more: readonly Plugin[] = [],
): Promise<Plugins> {
  const own = [
    ...more,
    channelPlugin(config.channelAddresses ?? "private"),
    ...(config.kafka ? [kafkaPlugin(config.kafka, kafkaParts)] : []),
    ...(config.amqpUrl === undefined ? [] : [amqpPlugin(config.amqpUrl)]),
    ...(config.nats ? [natsPlugin(config.nats)] : []),
  ];
  return startPlugins(own, config.plugins, logger);
}

async function startPostgres(
  config: Config,
  logger: Logger,
): Promise<(SupervisedPostgres & { readonly dataDirectory: string }) | undefined> {
  if (config.databaseUrl !== undefined) return undefined;
  const usual = config.dataDirectory ?? (await defaultDataDirectory());
  const isAskedFor = config.compatibility.isTemporary === true;
  const temporary =
    isAskedFor && !existsSync(usual) ? await temporaryDataDirectory("baton-memory-") : undefined;
  if (isAskedFor) {
    logger.warn(
      temporary === undefined
        ? `storage.backend is memory, but the data directory ${usual} exists: jobs are stored there. Remove it for a temporary database.`
        : "storage.backend is memory: all jobs are lost when the server stops.",
    );
  }
  const dataDirectory = temporary?.path ?? usual;
  const postgres = await superviseEmbeddedPostgres({
    dataDirectory,
    isThrowAway: temporary !== undefined,
    onLog: (message) => logger.info(message),
  });
  const stopPostgres = postgres.stop.bind(postgres);
  const stop = async (): Promise<void> => {
    await stopPostgres();
    await temporary?.remove();
  };
  return Object.assign(postgres, { dataDirectory, stop });
}

/** @throws AppError invalid_config: wrong files, or certificates that production must not use */
async function openTls(files: TlsFiles, profile: Profile, logger: Logger): Promise<ServerTls> {
  const tls = await ServerTls.open(files, logger);
  if (profile !== "production" || !tls.isGenerated) return tls;
  tls.close();
  throw new AppError(
    "invalid_config",
    `Production does not start with generated certificates, and ${files.certFile} comes from \`baton certs init\`. ` +
      "Use one that your own or a public CA has signed.",
  );
}

/** Whether a host stands for all addresses of the machine. */
function isAnyHost(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}

/** An IPv6 address stands in brackets before a port. */
function hostInAddress(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}

function connectionOf(config: Config): pg.ClientConfig {
  return { connectionString: config.databaseUrl };
}

/**
 * Brings the schema up to date, on a connection of its own: that may take its time.
 *
 * @returns how many connections the server may use
 * @throws AppError invalid_config, schema_too_new, clock_wrong
 */
async function joinCluster(
  db: Database,
  { config, logger, signal }: StartOptions,
): Promise<number> {
  using _ = signal && addAbortListener(signal, () => db.abandon());
  try {
    // The settings of the embedded PostgreSQL are Baton's own.
    const connectionCount =
      config.databaseUrl === undefined
        ? connectionsWanted(config.databaseConnections)
        : await requireUsableDatabase(
            db,
            { ...config, startingServer: config.serverName },
            (text, check) => logger.warn({ check }, text),
          );
    const { applied } = await migrate(db, {
      onApplied: (name) => logger.debug({ migration: name }, "applied a migration"),
    });
    if (applied.length > 0)
      logger.info({ count: applied.length, migration: applied.at(-1) }, "migrated");
    await requireRightClock(db, config.clockDifferenceMsMax, Date.now);
    return connectionCount;
  } catch (error) {
    if (error instanceof AppError) await noteRefusedServer(db, config.serverName, error);
    throw error;
  } finally {
    await db.close();
  }
}

async function listen(http: ReturnType<typeof createHttpApp>, config: Config): Promise<number> {
  try {
    await http.listen({ host: config.host, port: config.httpPort });
  } catch (error) {
    throw asAddressInUse(error, "HTTP", config.host, config.httpPort, "BATON_HTTP_PORT");
  }
  const address = http.server.address();
  if (address === null || typeof address === "string") throw new Error("HTTP listens on no port");
  return address.port;
}
