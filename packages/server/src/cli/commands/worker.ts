import { Command, Option } from "commander";

import { isServiceVariable } from "../../config/config.ts";
import { networkOf, withConnectionOptions, type ConnectionFlags } from "../client.ts";
import {
  parseDuration,
  parseInstantOrDuration,
  parseInteger,
  parseList,
  parseOneMore,
  parsePair,
} from "../input/option-values.ts";
import { runWorker } from "../run/run-worker.ts";
import { LOG_LEVELS, readWorkerSettings, SLOTS_MAX, workerLabels } from "../run/worker-settings.ts";
import { runWatcher } from "../watch/run-watcher.ts";
import { openWatcherLink } from "../watch/watcher-link.ts";
import { usageError } from "../../base/shell/cli-error.ts";

const METRICS_PORT = "BATON_WORKER_METRICS_PORT";

interface Flags extends ConnectionFlags {
  readonly tasks?: readonly string[];
  readonly watch?: boolean;
  readonly builtIn?: boolean;
  readonly queues?: readonly string[];
  readonly slots?: number;
  readonly prefetch?: number | "auto";
  readonly name?: string;
  readonly label?: Readonly<Record<string, string>>;
  readonly leaseMs?: number;
  readonly source?: string;
  readonly prune?: true;
  readonly restartGraceMs?: number;
  readonly sourceVersion?: string;
  readonly drainTimeoutMs?: number;
  readonly until?: Date;
  readonly idle?: number;
  readonly metricsPort?: number | "off";
  readonly metricsHost: string;
  readonly metricsPrefix: string;
  readonly logLevel?: string;
}

/** `baton worker` */
export function createCommand(): Command {
  // Kubernetes sets this variable to a tcp:// URL if a service is named baton-worker-metrics. Commander would refuse that value.
  if (isServiceVariable(METRICS_PORT, process.env[METRICS_PORT])) delete process.env[METRICS_PORT];
  const command = new Command("worker")
    .description("Runs a worker until Ctrl-C: with your own tasks, or else with the built-in ones.")
    .option(
      "--tasks <file>",
      "a module that exports tasks, TypeScript or JavaScript; can be given several times",
      parseOneMore,
    )
    .option("--watch", "reload the task files when they or their imports change")
    .option("--built-in", "also run the built-in tasks (default: only without --tasks)")
    .option("--no-built-in", "run only your own tasks and those of plugins")
    .option(
      "--queues <names>",
      'queues to take jobs from, separated by commas (default: "default" and those of the tasks)',
      parseList,
    )
    .option(
      "--slots <n>",
      `number of concurrent jobs, 1 to ${SLOTS_MAX} (default: 10)`,
      parseInteger(1, SLOTS_MAX),
    )
    .option(
      "--prefetch <n>",
      `jobs to fetch in advance, in addition to the slots, 0 to ${SLOTS_MAX}; with auto, functions also free their slots between steps (default: automatic)`,
      (text) => (text === "auto" ? text : parseInteger(0, SLOTS_MAX)(text)),
    )
    .option("--name <name>", "name shown in lists (default: host and process id)")
    .option("--label <key=value>", "a label; can be given several times", parsePair)
    .option(
      "--lease-ms <duration>",
      "how long the worker keeps its jobs without contact to a server, 2s to 10m (default: the cluster's)",
      parseDuration,
    )
    .option("--source <name>", 'name of the application (default: "worker")')
    .option(
      "--source-version <version>",
      "its version: the declarations of the newest running one are in force",
    )
    .option(
      "--prune",
      "remove the tasks, subscriptions and schedules that have left the application",
    )
    .option(
      "--restart-grace-ms <duration>",
      "how long its declarations stay in force beside older workers while it restarts (default: 30s)",
      parseDuration,
    )
    .option(
      "--drain-timeout-ms <duration>",
      "how long running jobs can continue after a stop request (default: no limit)",
      parseDuration,
    )
    .option(
      "--until <time>",
      "stop by this instant, or within a duration such as 10m; takes only jobs and steps whose timeouts fit",
      parseInstantOrDuration,
    )
    .option("--idle <duration>", "stop after this long without a job, at least 1s", parseDuration)
    .addOption(
      new Option(
        "--metrics-port <port>",
        "Prometheus metrics port; 0 picks a free port, off disables metrics (default: 9091, or a free port if that is in use)",
      )
        .env(METRICS_PORT)
        .argParser((text) => (text === "off" ? text : parseInteger(0, 65_535)(text))),
    )
    .addOption(
      new Option("--metrics-host <host>", "address on which metrics listen")
        .env("BATON_METRICS_HOST")
        .default("127.0.0.1"),
    )
    .addOption(
      new Option("--metrics-prefix <name>", "prefix of metric names")
        .env("BATON_METRICS_PREFIX")
        .default("baton"),
    )
    .addOption(
      new Option("--log-level <level>", "minimum log level (default: info)")
        .choices(LOG_LEVELS)
        .env("BATON_LOG_LEVEL"),
    )
    .addHelpText(
      "after",
      "\nBATON_TASKS_… variables set the permissions of the built-in tasks, see docs/tasks.md." +
        "\nYou can also set slots, drain timeout and log level in a configuration file; SIGHUP reloads it.",
    );
  return withConnectionOptions(command).action(async (flags: Flags) => {
    if (flags.watch && flags.tasks === undefined) throw usageError("--watch requires --tasks.");
    if (flags.watch && (flags.until ?? flags.idle) !== undefined)
      throw usageError("--watch cannot be combined with --until or --idle.");
    const watcher = openWatcherLink();
    if (flags.watch && watcher === undefined) process.exit(await runWatcher(flags.tasks ?? []));
    const { address, namespace, queues, prefetch, name, leaseMs, source } = flags;
    const exitCode = await runWorker({
      worker: {
        ...{ address, namespace, queues, prefetch, name, leaseMs, source },
        ...networkOf(flags),
        labels: workerLabels(flags.label),
        version: flags.sourceVersion,
        prune: flags.prune,
        restartGraceMs: flags.restartGraceMs,
      },
      end: { until: flags.until, idleMs: flags.idle },
      taskFiles: flags.tasks ?? [],
      withBuiltIn: flags.builtIn ?? flags.tasks === undefined,
      metrics: {
        // The processes of a reload overlap, and cannot share a port.
        port: watcher ? "off" : flags.metricsPort,
        host: flags.metricsHost,
        prefix: flags.metricsPrefix,
      },
      readSettings: () => readWorkerSettings(flags),
      watcher,
    }).catch((error: unknown) => {
      if (watcher === undefined) throw error;
      return watcher.fail(error);
    });
    // An aborted handler may still be running, and would keep the process alive.
    process.exit(exitCode);
  });
}
