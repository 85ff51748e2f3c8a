/** A worker in this process, from its start to its end. */
import type {
  Task,
  Worker,
  WorkerLogger,
  WorkerOptions,
  WorkerRunOptions,
  Workflow,
} from "@baton/sdk";
import { createGuestWorker, entryFiles } from "@baton/sdk/internal";
import { serveMetrics, type MetricsServer } from "@baton/sdk/metrics";
import type { Logger } from "pino";

import { reasonOf } from "../../base/error-reason.ts";
import { readWorkerPlugins } from "../../config/worker-file.ts";
import { startPlugins } from "../../plugins/start-plugins.ts";
import { startTracing } from "../../telemetry/tracing.ts";
import { EXIT, type ExitCode } from "../exit-codes.ts";
import { withCommandName } from "../output/terminal.ts";
import { apiKeyFor } from "../saved-keys.ts";
import { replaceDefinitions } from "../watch/replace-definitions.ts";
import type { WatcherLink } from "../watch/watcher-link.ts";
import { endsWithin, openLifetime, PARENT_GONE } from "./lifetime.ts";
import { createLogger } from "./log.ts";
import { watchStrayErrors } from "./stray-errors.ts";
import type { WorkerSettings } from "./worker-settings.ts";
import { usageError, CliError } from "../../base/shell/cli-error.ts";

export interface RunWorkerOptions {
  /** Passed on to the SDK. */
  readonly worker: Omit<WorkerOptions, "tasks"> & { readonly address: string };
  readonly end?: WorkerRunOptions | undefined;
  /** Modules that export tasks. */
  readonly taskFiles: readonly string[];
  readonly withBuiltIn: boolean;
  readonly metrics: {
    /** Absent: the usual one, or a free one. */
    readonly port: number | "off" | undefined;
    readonly host: string;
    readonly prefix: string;
  };
  /** Called for each SIGHUP, too. @throws AppError invalid_config */
  readonly readSettings: () => WorkerSettings;
  /** Present under `--watch`. */
  readonly watcher?: WatcherLink | undefined;
}

const METRICS_PORT_DEFAULT = 9_091;
/** That of the SDK. */
const SLOTS_DEFAULT = 10;

/** The default drain timeout after the parent process has exited, since nothing is left to stop this worker. */
const ORPHAN_DRAIN_MS_MAX = 10_000;
/** The default drain timeout after an uncaught exception. Most jobs end within it, and the process's state is unknown meanwhile. */
const STRAY_DRAIN_MS_MAX = 30_000;
const STRAY_EXCEPTION = "an uncaught exception";
/** Above what the worker needs to abort its handlers and to tell the server. */
const STOP_MS_MAX = 5_000;

/**
 * Runs a worker until it is told to stop: it takes no more jobs and finishes those that run. The second request, and
 * the end of `drainTimeoutMs`, abort them; they start elsewhere. An uncaught exception is a request to stop, too.
 *
 * @returns the exit code: failed after an uncaught exception
 * @throws CliError invalid_usage; TasksNotLoaded; BatonError what the server says when it refuses the worker
 */
export async function runWorker(options: RunWorkerOptions): Promise<ExitCode> {
  let settings = options.readSettings();
  const logger = createLogger(settings.logLevel);
  await using opened = new AsyncDisposableStack();
  const tracing = await startTracing({
    environment: process.env,
    service: "baton-worker",
    onWarning: (message) => logger.warn(message),
  });
  opened.defer(() => tracing?.stop());
  const { taskPlugin } = await import("@baton/tasks");
  const own = options.withBuiltIn ? [taskPlugin] : [];
  await options.watcher?.awaitTurn();
  const plugins = await startPlugins(own, readWorkerPlugins(process.env), logger);
  opened.defer(() => plugins.close());
  const extensions = plugins.all.map((plugin) => plugin.extensions);
  const tasks = await tasksOf(
    options,
    extensions.flatMap((one) => one.tasks ?? []),
    logger,
  );
  entryFiles.splice(0, Infinity, ...options.taskFiles);
  const { address, namespace, tls, proxy, gatewayHeaders } = options.worker;
  const apiKey = await apiKeyFor(address);
  const workflows = await workflowsOf(options.taskFiles);
  const worker = createGuestWorker({
    ...options.worker,
    apiKey,
    tasks,
    workflows,
    slots: settings.slots,
    // Servers apply the enqueue middleware of plugins, also to the jobs of handlers.
    middleware: extensions.flatMap((one) => one.middleware ?? []).map(({ run }) => ({ run })),
    loader: import.meta.resolve("@baton/tasks"),
    logger: workerLogger(logger),
  });
  const metrics = await startMetrics(worker, options.metrics, logger);
  opened.defer(() => metrics?.close());
  const lifetime = openLifetime(
    () => void stopHard(worker, logger),
    () => {
      settings = reload(options, settings, logger);
      worker.setSlots(settings.slots ?? SLOTS_DEFAULT);
    },
  );
  let isBroken = false;
  const ignoreStrayErrors = watchStrayErrors(logger, () => {
    isBroken = true;
    void drain(worker, logger, settings, STRAY_EXCEPTION);
  });
  void lifetime.stopRequested.then((reason) => drain(worker, logger, settings, reason));
  options.watcher?.onReplaced(() => void worker.drain());
  logger.info({ tasks: tasks.map(({ name }) => name).join(",") }, "starting");
  await worker.start(options.end).catch((error: unknown) => {
    // A stop before the first contact is no failure.
    if (!lifetime.stopping.aborted && !isBroken) throw error;
  });
  if (options.watcher !== undefined && !lifetime.stopping.aborted)
    await replaceDefinitions(
      { address, namespace, tls, proxy, gatewayHeaders, apiKey },
      workflows,
      tasks,
    );
  if (!lifetime.stopping.aborted && !isBroken) process.send?.({ kind: "ready" });
  await worker.closed;
  await opened.disposeAsync();
  lifetime.release();
  ignoreStrayErrors();
  logger.info("stopped");
  return isBroken ? EXIT.failed : EXIT.ok;
}

/** With a wrong value everything stays as it was. */
function reload(
  { readSettings }: RunWorkerOptions,
  before: WorkerSettings,
  logger: Logger,
): WorkerSettings {
  try {
    const settings = readSettings();
    logger.level = settings.logLevel;
    logger.info({ ...settings }, "reloaded the settings");
    return settings;
  } catch (error) {
    logger.error({ err: error }, "the settings were not reloaded");
    return before;
  }
}

async function startMetrics(
  worker: Worker,
  { port, host, prefix }: RunWorkerOptions["metrics"],
  logger: Logger,
): Promise<MetricsServer | undefined> {
  if (port === "off") return undefined;
  const server = await serveMetrics({
    host,
    port: port ?? METRICS_PORT_DEFAULT,
    isPortOptional: port === undefined,
    collect: () => worker.metrics(prefix),
    isReady: () => worker.state === "active",
    onError: (error) => logger.warn({ err: error }, "metrics could not be read"),
  }).catch((error: unknown) => {
    const reason = reasonOf(error);
    const advice = "Choose another --metrics-port or --metrics-host.";
    throw new CliError("invalid_config", `Metrics: ${reason}. ${advice}`, {}, { cause: error });
  });
  logger.info({ metricsPort: server.port }, "serving metrics");
  return server;
}

async function tasksOf(
  options: RunWorkerOptions,
  ofPlugins: readonly Task[],
  logger: Logger,
): Promise<readonly Task[]> {
  if (ofPlugins.length === 0 && options.taskFiles.length === 0) {
    throw usageError("A worker needs tasks: --no-built-in requires --tasks.");
  }
  const { loadTasks } = await import("@baton/tasks");
  const tasks = [...ofPlugins];
  for (const file of options.taskFiles) {
    for (const task of await loadTasks(file, { onSlow: (message) => logger.warn(message) })) {
      if (tasks.some(({ name }) => name === task.name)) {
        const other = options.withBuiltIn ? ", or run a worker without the built-in tasks" : "";
        throw usageError(`The task "${task.name}" of ${file} is there already. Rename it${other}.`);
      }
      tasks.push(task);
    }
  }
  return tasks;
}

/** Those that the files with tasks export too. */
async function workflowsOf(files: readonly string[]): Promise<readonly Workflow[]> {
  if (files.length === 0) return [];
  const { loadWorkflows } = await import("@baton/tasks");
  return (await Promise.all(files.map(loadWorkflows))).flat();
}

/** Applies if `drainTimeoutMs` is not set. A drain for any other reason then has no time limit. */
const DRAIN_MS_BY_REASON: ReadonlyMap<string, number> = new Map([
  [PARENT_GONE, ORPHAN_DRAIN_MS_MAX],
  [STRAY_EXCEPTION, STRAY_DRAIN_MS_MAX],
]);

async function drain(
  worker: Worker,
  logger: Logger,
  settings: WorkerSettings,
  reason: string,
): Promise<void> {
  logger.info({ reason }, "finishing running jobs");
  const drained = worker.drain();
  const timeoutMs = settings.drainTimeoutMs ?? DRAIN_MS_BY_REASON.get(reason);
  if (timeoutMs === undefined || (await endsWithin(timeoutMs, drained))) return;
  logger.warn({ timeoutMs }, "drain timed out; running jobs restart elsewhere");
  await worker.stop();
}

/** A handler that blocks the process for good must not keep it. */
async function stopHard(worker: Worker, logger: Logger): Promise<void> {
  logger.warn("stopping hard: running jobs start elsewhere");
  await endsWithin(STOP_MS_MAX, worker.stop());
  process.exit(EXIT.interrupted);
}

function workerLogger(logger: Logger): WorkerLogger {
  return {
    debug: (message, fields) => logger.debug(shownFields(fields), message),
    info: (message, fields) => logger.info(shownFields(fields), message),
    warn: (message, fields) => logger.warn(shownFields(fields), withCommandName(message)),
    error: (message, fields) => logger.error(shownFields(fields), withCommandName(message)),
  };
}

/** The field `show` of a log line is a command, which gets `npx` if this process was started by npm. */
function shownFields(fields: Readonly<Record<string, unknown>> = {}): object {
  const { show } = fields;
  return typeof show === "string"
    ? { ...fields, show: withCommandName(`${show} `).trim() }
    : fields;
}
