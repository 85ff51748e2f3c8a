/**
 * Runs the steps of workflows that need no code of users: `script`, `jq` and `http`. Their jobs are in the queue `system`. A
 * server that has none starts no process for them.
 */
import type { ChildProcess } from "node:child_process";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import type { Logger } from "pino";

import type { RunningServer, SystemWork } from "../../main.ts";
import { superviseWorker, type SupervisedWorker } from "./supervised-worker.ts";

export interface SystemWorker {
  /** Lets running jobs end, for a while. Call it before the server stops. */
  stop(): Promise<void>;
  /** Ends it at once. */
  kill(): void;
}

/** What the process is told: to take jobs of one more namespace. */
export interface NamespaceMessage extends SystemWork {
  readonly namespace: string;
}

const DRAIN_MS_MAX = 10_000;
/** The pause between attempts to open the socket doubles, so that a lasting fault does not flood the log. */
const OPEN_PAUSE_MS_MIN = 1_000;
const OPEN_PAUSE_MS_MAX = 60_000;
const PROGRAM = `system-worker-program${path.extname(import.meta.filename)}`;

/** Starts a worker process as soon as a namespace uses the queue `system`. @param output file descriptor for its log */
export function startSystemWorker(
  server: RunningServer,
  logger: Logger,
  output?: number,
): SystemWorker {
  const namespaces = new Set<string>();
  let opening: Promise<SystemWork | undefined> | undefined;
  let worker: SupervisedWorker | undefined;
  let child: ChildProcess | undefined;
  let isStopping = false;

  const supervise = (work: SystemWork): SupervisedWorker => {
    const supervised = superviseWorker({
      program: path.join(import.meta.dirname, PROGRAM),
      arguments: [],
      output,
      environment: { ...process.env, BATON_LOG_LEVEL: logger.level },
      onStarted: (started) => {
        child = started;
        for (const namespace of namespaces) tell({ namespace, ...work });
      },
      onReady: (pid) => logger.debug({ workerPid: pid }, "the system worker is ready"),
      onDied: (how, restartMs) =>
        logger.warn(`The system worker ended ${how}; starting it again in ${restartMs} ms.`),
    });
    void supervised.failed.then((how) =>
      logger.error(`The system worker ended ${how}. Steps with script, jq or http wait.`),
    );
    return supervised;
  };
  const tell = (message: NamespaceMessage): void => {
    // If the process has just died, its successor is sent all namespaces by `onStarted`.
    if (child?.connected === true) child.send(message, () => undefined);
  };
  // The server announces each namespace only once. After a failure, nothing else would try again.
  const openDoor = async (): Promise<SystemWork | undefined> => {
    for (let pauseMs = OPEN_PAUSE_MS_MIN; ; pauseMs = Math.min(2 * pauseMs, OPEN_PAUSE_MS_MAX)) {
      try {
        return await server.openPrivateDoor();
      } catch (error) {
        logger.error({ err: error, retryMs: pauseMs }, "the system worker cannot start");
      }
      await sleep(pauseMs, undefined, { ref: false });
      if (isStopping) return undefined;
    }
  };
  const take = async (namespace: string): Promise<void> => {
    opening ??= openDoor();
    const work = await opening;
    if (work === undefined || isStopping || namespaces.has(namespace)) return;
    namespaces.add(namespace);
    if (worker === undefined) worker = supervise(work);
    else tell({ namespace, ...work });
  };

  server.onSystemQueue((namespace) => {
    if (!isStopping) void take(namespace);
  });
  return {
    stop: async () => {
      isStopping = true;
      await worker?.stop(DRAIN_MS_MAX);
    },
    kill: () => {
      isStopping = true;
      worker?.kill();
    },
  };
}
