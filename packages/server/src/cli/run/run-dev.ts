/** Everything on one machine: a server in this process, and one worker as a child process. */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import path from "node:path";

import type { Logger } from "pino";

import { VERSION } from "../../base/version.ts";
import { isLoopback, type Config } from "../../config/config.ts";
import { startServer, type RunningServer } from "../../main.ts";
import { explainingDatabaseErrors } from "../database-error.ts";
import { EXIT, type ExitCode } from "../exit-codes.ts";
import { note } from "../output/output.ts";
import { forTerminal } from "../output/terminal.ts";
import { ReloadingWorker } from "../watch/reloading-worker.ts";
import { boundHeap } from "./bound-heap.ts";
import { openSteps, welcomeText, type Steps } from "./dev-screen.ts";
import { firstKeyText } from "./first-key-text.ts";
import { openLifetime } from "./lifetime.ts";
import { createLogger } from "./log.ts";
import { endHard, SERVER_STOP_MS_MAX, stopServer } from "./run-server.ts";
import { outliveRejections } from "./stray-errors.ts";
import { superviseWorker, type SupervisedWorker } from "./supervised-worker.ts";
import { startSystemWorker, type SystemWorker } from "./system-worker.ts";

export interface RunDevOptions {
  readonly config: Config;
  /** Settings given as options, by the names of their variables; the worker gets them, too. */
  readonly settings: Readonly<Record<string, string>>;
  readonly taskFiles: readonly string[];
  readonly isWatching: boolean;
  readonly slots: number | undefined;
}

const DRAIN_MS_MAX = 10_000;
/** In a clone, so that the examples of the README work; below the directory that dev was started in. */
const EXAMPLE_FILES = "examples/data";

/**
 * Runs server and worker until they are told to stop.
 *
 * @returns the exit code
 * @throws AppError when the server cannot start
 */
export async function runDev(given: RunDevOptions): Promise<ExitCode> {
  const options = withWorkerKey(given);
  const { config } = options;
  boundHeap();
  const startedAtMs = performance.now();
  const logger = createLogger(config.logLevel);
  const ignoreRejections = outliveRejections(logger);
  const steps = openSteps();
  const running: {
    server?: RunningServer;
    worker?: SupervisedWorker;
    systemWorker?: SystemWorker | undefined;
  } = {};
  const lifetime = openLifetime(() => {
    note("Stopping hard.");
    running.worker?.kill();
    running.systemWorker?.kill();
    void endHard(running.server?.dataDirectory);
  });
  let isReady = false;
  const start = { config, logger, signal: lifetime.stopping, isStarting: () => !isReady };
  const server = await startQuietly(start, steps);
  if (server === undefined) {
    note(`\nStopping: ${await lifetime.stopRequested}.`);
    lifetime.release();
    return EXIT.ok;
  }
  running.server = server;
  steps.begin("starting the worker");
  const { ready, worker } = startWorker(options, server, { logger, steps });
  running.worker = worker;
  if (config.hasSystemWorker) running.systemWorker = startSystemWorker(server, logger);
  const end = Promise.race([
    lifetime.stopRequested.then((reason) => ({ reason, exitCode: EXIT.ok })),
    server.failed.then((error) => ({
      reason: `${error.message} (${error.code})`,
      exitCode: EXIT.failed,
    })),
    worker.failed.then((how) => ({ reason: `the worker ended ${how}`, exitCode: EXIT.failed })),
  ]);
  isReady = await Promise.race([ready.then(() => true), end.then(() => false)]);
  steps.end();
  if (server.firstKey !== undefined) note(firstKeyText(server.firstKey));
  if (isReady && !lifetime.stopping.aborted) {
    const { httpPort, grpcPort, metricsPort } = server;
    if (!process.stdout.isTTY)
      logger.info({ httpPort, grpcPort, metricsPort, server: config.serverName }, "ready");
    const startMs = performance.now() - startedAtMs;
    const filesDirectory = filesDirectoryOf();
    process.stderr.write(
      forTerminal(welcomeText({ ...config, ...server, version: VERSION, filesDirectory, startMs })),
    );
  }
  const { reason, exitCode } = await end;
  note(exitCode === EXIT.ok ? `\nStopping: ${reason}.` : `\nBaton cannot continue: ${reason}`);
  await stopAll(worker, running.systemWorker, server);
  lifetime.release();
  ignoreRejections();
  return exitCode;
}

/** With access control, the worker needs a key, too: one for this run, unless there is one. */
function withWorkerKey(options: RunDevOptions): RunDevOptions {
  const { config, settings } = options;
  if (config.access === undefined || process.env["BATON_API_KEY"]) return options;
  const key = randomBytes(32).toString("hex");
  const administratorKeys = [...config.access.administratorKeys, key];
  return {
    ...options,
    config: { ...config, access: { ...config.access, administratorKeys } },
    settings: { ...settings, BATON_API_KEY: key },
  };
}

/** On a terminal, which shows the steps, only warnings and errors are logged. @returns undefined when `signal` has ended the start */
async function startQuietly(
  { config, logger, signal, isStarting }: Parameters<typeof startServer>[0],
  steps: Steps,
): Promise<RunningServer | undefined> {
  if (process.stdout.isTTY && config.logLevel === "info") logger.level = "warn";
  try {
    return await explainingDatabaseErrors(() =>
      startServer({
        config: { ...config, channelAddresses: config.channelAddresses ?? "local" },
        logger,
        onStep: (step) => steps.begin(step),
        signal,
        isStarting,
      }),
    );
  } catch (error) {
    if (signal?.aborted === true) return undefined;
    throw error;
  } finally {
    steps.end();
    logger.level = config.logLevel;
  }
}

function startWorker(
  options: RunDevOptions,
  server: RunningServer,
  { logger, steps }: { readonly logger: Logger; readonly steps: Steps },
): { readonly ready: Promise<void>; readonly worker: SupervisedWorker } {
  const { config, taskFiles, slots } = options;
  // A certificate is more likely to name localhost than a loopback address.
  const isLocal = isLoopback(config.host) && config.tls !== undefined;
  const isAny = config.host === "0.0.0.0" || config.host === "::";
  const host = isAny || isLocal ? "localhost" : config.host;
  const address = `${host.includes(":") ? `[${host}]` : host}:${server.grpcPort}`;
  const filesDirectory = filesDirectoryOf();
  const ready = Promise.withResolvers<void>();
  let isReady = false;
  // Its own lines are of interest only when something is wrong.
  const logLevel = config.logLevel === "info" ? "warn" : config.logLevel;
  const program = process.argv[1];
  if (program === undefined) throw new Error("This process was not started from a file.");
  const command = {
    program,
    arguments: [
      "worker",
      "--name=dev",
      "--built-in",
      `--address=${address}`,
      `--log-level=${logLevel}`,
      ...taskFiles.map((file) => `--tasks=${file}`),
      ...(slots === undefined ? [] : [`--slots=${slots}`]),
    ],
    environment: {
      ...process.env,
      ...options.settings,
      ...(filesDirectory !== undefined && { BATON_TASKS_FILES_DIRECTORY: filesDirectory }),
    },
  };
  if (options.isWatching) {
    const onNote = (text: string) => {
      steps.end();
      note(text);
    };
    const watched = { ...command, taskFiles, onReady: ready.resolve, onNote };
    return { ready: ready.promise, worker: new ReloadingWorker(watched) };
  }
  const worker = superviseWorker({
    ...command,
    onReady: (pid) => {
      if (isReady) logger.info({ workerPid: pid }, "the worker is back");
      isReady = true;
      ready.resolve();
    },
    onDied: (how, restartMs) => {
      logger.warn(`The worker ended ${how}; starting it again in ${restartMs} ms.`);
    },
  });
  return { ready: ready.promise, worker };
}

/** What the environment says, else the examples, if they are here. */
function filesDirectoryOf(): string | undefined {
  const given = process.env["BATON_TASKS_FILES_DIRECTORY"];
  if (given !== undefined && given !== "") return given;
  const examples = path.resolve(EXAMPLE_FILES);
  return existsSync(examples) ? examples : undefined;
}

/** The worker first, while there is a server that takes its results. */
async function stopAll(
  worker: SupervisedWorker,
  systemWorker: SystemWorker | undefined,
  server: RunningServer,
): Promise<void> {
  const steps = openSteps();
  steps.begin("stopping the worker");
  const [hasDrained] = await Promise.all([worker.stop(DRAIN_MS_MAX), systemWorker?.stop()]);
  if (!hasDrained) {
    note(
      `\nThe worker did not finish its jobs within ${DRAIN_MS_MAX / 1_000} s: they start again next time.`,
    );
  }
  const stopped = await stopServer(server, (step) => steps.begin(step));
  steps.end();
  if (stopped.withinMs) return note("Stopped.");
  note(`Still ${stopped.step} after ${SERVER_STOP_MS_MAX / 1_000} s; ending without it.`);
  await endHard(server.dataDirectory);
}
