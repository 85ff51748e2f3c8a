/** The server from start to stop. Reads as a table of contents; the steps are in startup/. */
import { accessModule } from "./access/module.ts";
import { appEventModule } from "./app-events/module.ts";
import { makeFirstKey } from "./access/transactions/make-credential.ts";
import { openPrivateDoor } from "./api/grpc/workers/private-door.ts";
import type { FreePort } from "./api/http/startup-listener.ts";
import { appModule } from "./app/module.ts";
import { startApp, type App } from "./app/start-app.ts";
import { doorRecordFind, doorRecordList } from "./app/store/door-record.ts";
import type { AppError } from "./base/errors.ts";
import { queueHandlers } from "./compat/conductor/events/queue-handlers.ts";
import { handlerSource } from "./compat/conductor/kafka-events.ts";
import { conductorTranslations } from "./compat/conductor/translations.ts";
import { platformMessages } from "./compat/platform/platform-message.ts";
import { startEventHandlers } from "./compat/start-events.ts";
import type { Config } from "./config/config.ts";
import { SYSTEM_QUEUE, SYSTEM_TASKS } from "./engine/jobs/domain/new-job.ts";
import { engineModule } from "./engine/module.ts";
import { startInputCheckThread } from "./engine/submit/dispatch/input-check-threads.ts";
import { homeModule } from "./homes/module.ts";
import { notificationModule } from "./notifications/module.ts";
import { outboxModule } from "./outbox/module.ts";
import { publishersOf } from "./plugins/event-queues.ts";
import { startPluginLoops } from "./plugins/plugin-loops.ts";
import { scheduleModule } from "./schedules/module.ts";
import { settingModule } from "./settings/module.ts";
import {
  moduleOptions,
  readRoles,
  type LiveSettings,
  type ModuleOptions,
} from "./startup/module-options.ts";
import { prepareProcess } from "./startup/prepare-process.ts";
import { startServerPlugins } from "./startup/server-plugins.ts";
import { Shutdown } from "./startup/shutdown.ts";
import { startApis, type Ports } from "./startup/start-apis.ts";
import { startDatabase } from "./startup/start-database.ts";
import type { StartOptions } from "./startup/startup.ts";
import { streamModule } from "./streams/module.ts";
import { valueModule } from "./values/module.ts";
import { webhookModule } from "./webhooks/module.ts";
import { passTime, type PassedTime } from "./workflows/decisions/dispatch/pass-time.ts";
import { workflowModule } from "./workflows/module.ts";

export interface RunningServer extends Ports {
  /** Data directory of the embedded PostgreSQL; absent with the user's own. */
  readonly dataDirectory: string | undefined;
  /** With its password. */
  readonly databaseUrl: string;
  /** The administrator's API key, if this start created it. It is shown once, and kept nowhere. */
  readonly firstKey: string | undefined;
  /** Resolves when the server can not go on and must be stopped. */
  readonly failed: Promise<AppError>;
  /** Applies those settings that can change while the server runs. */
  apply(settings: Pick<Config, "callLimit" | "stated">): void;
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

/** Starts the modules on a migrated database, without APIs. */
export async function startModules(options: ModuleOptions): Promise<App> {
  const engine = await engineModule(options);
  const home = await homeModule(options);
  const elsewhere = (namespace: string): AppError | undefined => home.homes.elsewhere(namespace);
  const access = await accessModule(engine, options, elsewhere);
  const workflows = await workflowModule(engine, access, {
    ...options,
    translations: conductorTranslations(options.config, process.env),
    readEnvironment: (db, namespaceId) => doorRecordList(db, namespaceId, "environment"),
    readSchema: (db, namespaceId, key) =>
      doorRecordFind(db, namespaceId, { kind: "schema", ...key }),
  });
  const webhooks = await webhookModule(engine, {
    ...options,
    enterAs: (caller, namespace) => app.entrance.enterAs(caller, namespace),
  });
  const outbox = await outboxModule(engine, access, {
    ...options,
    elsewhere,
    recallProgram: (namespaceId, name) =>
      workflows.dependencies.workflowLookup.recallProgram(namespaceId, name),
    enterAs: (caller, namespace) => app.entrance.enterAs(caller, namespace),
  });
  const streams = streamModule(engine, workflows.dependencies.runs.programs);
  const schedules = scheduleModule(engine, workflows.work, options);
  const notifications = notificationModule(engine, options);
  const settings = settingModule(options.settings);
  // It comes last among the modules, so that it prunes values after the jobs, runs and events that own them.
  const values = await valueModule(engine, options);
  const others = [workflows, schedules, notifications, appModule(engine, workflows, schedules)];
  const app: App = startApp(
    [engine, access, home],
    [...others, appEventModule(engine, workflows), webhooks, streams, outbox, settings, values],
    () => options.settings.retention(),
  );
  return app;
}

/** Called before the server takes its lease, because it could not renew the lease while these modules load. */
async function importNetworkApis() {
  const [{ listenDuringStartup }, { COMPATIBILITY_APIS }] = await Promise.all([
    import("./api/http/startup-listener.ts"),
    import("./compat/apis.ts"),
    import("./api/http/http.ts"),
  ]);
  return { listenDuringStartup, COMPATIBILITY_APIS };
}

/** Starts PostgreSQL if it is the embedded one, then the modules, then the APIs. @throws AppError */
export async function startServer(options: StartOptions): Promise<RunningServer> {
  const { logger, onStep } = options;
  const shutdown = new Shutdown();
  let freeHttpPort: FreePort | undefined;
  try {
    const prepared = { ...options, shutdown, ...(await prepareProcess({ ...options, shutdown })) };
    const inputThread = startInputCheckThread().catch((err: unknown) =>
      logger.error({ err }, "the thread for slow input checks cannot start"),
    );
    const network = options.sockets === undefined ? await importNetworkApis() : undefined;
    freeHttpPort = await network?.listenDuringStartup(options.config, prepared.tls);
    const plugins = await startServerPlugins(options.config, logger, () => ({
      db,
      handlers: handlerSource(engine.entrance),
      refused: engine.refusedMessages,
      otherRequest: platformMessages(engine.entrance),
    }));
    shutdown.add("plugins", plugins.close);

    const database = await startDatabase(prepared);
    const { postgres, pools, config } = database;
    const startup = { ...prepared, config };
    const { db } = pools;

    onStep?.("starting the engine");
    let live: LiveSettings = { ...config, fileRoles: await readRoles(config.access?.policyFile) };
    let isListening = false;
    const engine = await startModules({
      ...(await moduleOptions(startup, database, plugins, () => live)),
      isListening: () => isListening,
    });
    shutdown.add("the engine", () => engine.stop());
    const loopParts = {
      ...{ db, entrance: engine.entrance, loops: engine.counting.loops },
      handlers: queueHandlers(engine.entrance),
    };
    shutdown.add("the loops of plugins", await startPluginLoops(plugins.all, loopParts));
    const queues = publishersOf(plugins.all);
    shutdown.add("event handlers", startEventHandlers(engine, { ...config, queues, logger }));

    const firstKey = config.access?.makesFirstKey === true ? await makeFirstKey(db) : undefined;

    await inputThread;
    const ports = await startApis(startup, {
      engine,
      database,
      compat: network?.COMPATIBILITY_APIS,
      callLimit: () => live.callLimit,
      freeHttpPort,
    });
    isListening = true;

    const state = options.isStarting?.() === true ? "listening" : "ready";
    logger.info({ ...ports, server: config.serverName }, state);
    return {
      ...ports,
      dataDirectory: postgres?.dataDirectory,
      databaseUrl: database.url,
      firstKey,
      failed: Promise.race([engine.failed, ...(postgres === undefined ? [] : [postgres.failed])]),
      apply: ({ callLimit, stated }) => {
        live = { ...live, callLimit };
        database.settings.restate("BATON_ATTEMPT_TIMEOUT_MS", stated["BATON_ATTEMPT_TIMEOUT_MS"]);
      },
      onSystemQueue: (listener) => engine.onSystemQueue(listener),
      openPrivateDoor: async () => {
        const door = await openPrivateDoor({ ...config, ...engine, logger });
        shutdown.add("the private door", () => door.close());
        return { address: door.address, queue: SYSTEM_QUEUE, tasks: [...SYSTEM_TASKS] };
      },
      skipTime: (ms) => engine.skipTime(ms),
      passTime: (time) => passTime(db, engine.skipTime, time),
      reloadRoles: async (file) => {
        const fileRoles = await readRoles(file);
        live = { ...live, fileRoles };
      },
      reloadCertificates: async () => startup.tls?.reloadOnce(),
      stop: (onStopStep) => shutdown.run(onStopStep),
    };
  } catch (error) {
    freeHttpPort?.();
    await shutdown
      .run(onStep)
      .catch((stopError: unknown) =>
        logger.warn({ err: stopError }, "a component did not shut down cleanly"),
      );
    throw error;
  }
}
