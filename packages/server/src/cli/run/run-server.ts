/** A server in this process, from its start to its end. */
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import type { Logger } from "pino";

import { reasonOf } from "../../base/error-reason.ts";
import type { AppError } from "../../base/errors.ts";
import type { Config } from "../../config/config.ts";
import { keyOf, settingDocs } from "../../config/settings.ts";
import type { LoadedConfig } from "../../config/load-config.ts";
import { runningPostmaster, signalPostmaster } from "../../db/embedded/postmaster.ts";
import { isOutage } from "../../db/errors.ts";
import { startServer, type RunningServer } from "../../main.ts";
import { explainingDatabaseErrors } from "../database-error.ts";
import { EXIT, type ExitCode } from "../exit-codes.ts";
import { isFromEnvFile } from "../input/env-file.ts";
import { note } from "../output/output.ts";
import { boundHeap } from "./bound-heap.ts";
import { firstKeyText } from "./first-key-text.ts";
import { endsWithin, openLifetime } from "./lifetime.ts";
import { withPlatformPort } from "./platform-port.ts";
import { outliveRejections } from "./stray-errors.ts";
import { startSystemWorker, type SystemWorker } from "./system-worker.ts";

/** Longer than all of the server's own shutdown deadlines. A shutdown that takes longer has hung. */
export const SERVER_STOP_MS_MAX = 60_000;
const RESTART_PAUSE_MS = 1_000;

/**
 * Starts a server, runs it until it is told to stop, and stops it. The second request ends the process at once. SIGHUP
 * reads the settings again.
 *
 * @param load reads the settings
 * @param wantsPlatformPort whether to listen on the variable PORT, if the user has said so
 * @returns the exit code
 * @throws AppError when it cannot start
 */
export async function runServer(
  load: () => LoadedConfig,
  makeLogger: (level: string) => Logger,
  wantsPlatformPort: boolean | undefined,
): Promise<ExitCode> {
  let loaded = load();
  const logger = makeLogger(loaded.config.logLevel);
  const hasOwnPort = loaded.given.has("BATON_HTTP_PORT") || loaded.given.has("BATON_GRPC_PORT");
  const config = await withPlatformPort(
    loaded.config,
    {
      text: process.env["PORT"],
      isWanted: wantsPlatformPort,
      isFromEnvFile: isFromEnvFile("PORT"),
      hasOwnPort,
    },
    (text) => logger.warn(text),
  );
  for (const warning of loaded.warnings) logger.warn(warning);
  boundHeap();
  const ignoreRejections = outliveRejections(logger);
  const running: { server?: RunningServer; systemWorker?: SystemWorker | undefined } = {};
  const lifetime = openLifetime(
    () => {
      logger.warn("stopping hard");
      running.systemWorker?.kill();
      void endHard(running.server?.dataDirectory);
    },
    () => {
      loaded = reload(load, loaded, logger);
      running.server?.apply(loaded.config);
      void running.server?.reloadCertificates();
      running.server?.reloadRoles(loaded.config.access?.policyFile).catch((error: unknown) => {
        logger.error({ err: error }, "the roles of the policy file were not reloaded");
      });
    },
  );
  let ports: Ports | undefined;
  let failure: AppError | void;
  do {
    const server = await start(
      { ...config, ...ports },
      logger,
      lifetime.stopping,
      ports !== undefined,
    );
    if (server === undefined) {
      logger.info({ reason: await lifetime.stopRequested }, "stopped during the start");
      lifetime.release();
      return EXIT.ok;
    }
    server.apply(loaded.config);
    running.server = server;
    if (config.hasSystemWorker) running.systemWorker = startSystemWorker(server, logger);
    if (server.firstKey !== undefined) note(firstKeyText(server.firstKey));
    const { httpPort, grpcPort, metricsPort } = server;
    ports = { httpPort, grpcPort };
    // A parent that used fork() learns the ports, which the system may have chosen.
    process.send?.({ kind: "ready", ...ports, metricsPort });
    failure = await Promise.race([
      server.failed,
      lifetime.stopRequested.then((reason) => {
        logger.info({ reason }, "stopping");
      }),
    ]);
    if (isRewind(failure)) logger.error({ err: failure }, "the server restarts");
    else if (failure !== undefined) logger.fatal({ err: failure }, "the server cannot continue");
    await running.systemWorker?.stop();
    const hasStopped = await stopServer(server, (step) => logger.debug(step));
    if (!hasStopped.withinMs) {
      logger.error({ step: hasStopped.step }, "shutdown timed out");
      await endHard(server.dataDirectory);
    }
  } while (isRewind(failure));
  logger.info("stopped");
  lifetime.release();
  ignoreRejections();
  return failure === undefined ? EXIT.ok : EXIT.failed;
}

type Ports = Pick<RunningServer, "httpPort" | "grpcPort">;

/**
 * Whether the database went back in time, as in a failover. The server then restarts by itself, so that a failover needs no supervisor.
 * After a restore from a dump it exits instead, because the dump may still be loading.
 */
function isRewind(failure: AppError | void): boolean {
  return failure?.details["restore"] === "rewind";
}

/** @param isRestart whether to wait out an outage of the database @returns undefined if a stop request has ended the start */
async function start(
  config: Config,
  logger: Logger,
  signal: AbortSignal,
  isRestart: boolean,
): Promise<RunningServer | undefined> {
  const onStep = (step: string): void => logger.debug(step);
  try {
    return await explainingDatabaseErrors(async () => {
      for (;;) {
        try {
          return await startServer({ config, logger, onStep, signal });
        } catch (error) {
          if (!isRestart || !isOutage(error)) throw error;
          logger.warn({ reason: reasonOf(error) }, "the restart waits for the database");
          await sleep(RESTART_PAUSE_MS, undefined, { signal });
        }
      }
    });
  } catch (error) {
    if (!signal.aborted) throw error;
    return undefined;
  }
}

/** Applies new values where that is possible. With a wrong one everything stays as it was. */
function reload(load: () => LoadedConfig, before: LoadedConfig, logger: Logger): LoadedConfig {
  let loaded;
  try {
    loaded = load();
  } catch (error) {
    logger.error({ err: error }, "the settings were not reloaded");
    return before;
  }
  const changed = settingDocs().filter(
    ({ name }) => loaded.given.get(name)?.value !== before.given.get(name)?.value,
  );
  logger.level = loaded.config.logLevel;
  const keysOf = (isReloadable: boolean) =>
    changed.filter((doc) => doc.isReloadable === isReloadable).map(({ name }) => keyOf(name));
  logger.info({ changed: keysOf(true) }, "reloaded the settings");
  const late = keysOf(false);
  if (late.length > 0)
    logger.warn({ settings: late }, "these settings change with the next restart");
  return loaded;
}

/** Stops a server. @returns whether it stopped within {@link SERVER_STOP_MS_MAX}, and the last step that it began */
export async function stopServer(
  server: RunningServer,
  onStep: (step: string) => void,
): Promise<{ readonly withinMs: boolean; readonly step: string }> {
  let current = "";
  const stopped = server.stop((step) => {
    current = step;
    onStep(step);
  });
  return { withinMs: await endsWithin(SERVER_STOP_MS_MAX, stopped), step: current };
}

/**
 * Ends the process at once. PostgreSQL is told to shut down without waiting for anybody, which costs it a recovery at
 * the next start and nothing else.
 */
export async function endHard(dataDirectory: string | undefined): Promise<never> {
  const pid =
    dataDirectory === undefined
      ? undefined
      : await runningPostmaster(path.join(dataDirectory, "postgres")).catch(() => undefined);
  if (pid !== undefined) signalPostmaster(pid, "SIGQUIT");
  process.exit(EXIT.interrupted);
}
