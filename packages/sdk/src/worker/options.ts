import { hostname } from "node:os";

import { BatonError, refuse } from "../base/errors.ts";
import {
  RESTART_GRACE_MS_DEFAULT,
  RESTART_GRACE_MS_MAX,
  WORKER_LEASE_MS_MAX,
  WORKER_LEASE_MS_MIN,
  WORKER_PREFETCH_MAX,
  WORKER_SLOTS_DEFAULT,
  WORKER_SLOTS_MAX,
} from "../base/limits.ts";
import { stderrLogger, type WorkerLogger } from "../base/logger.ts";
import { optionNames } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
import type { HandlerJobInfo } from "../jobs/context.ts";
import { toWireTaskDefinition } from "../jobs/job-spec.ts";
import { isCollectingTasks, isTask, stepsOf, type Task } from "../jobs/task.ts";
import { checkFatal, type FatalErrors } from "../jobs/fatal-errors.ts";
import {
  layersOf,
  type Middleware,
  type RunMiddleware,
  type StepMiddleware,
} from "../middleware/middleware.ts";
import type { Durations } from "../time/duration.ts";
import { readOptions } from "../time/time-options.ts";
import { checkMessage, checkText } from "../transport/check-message.ts";
import {
  CONNECTION_OPTIONS,
  resolveConnection,
  type Connection,
  type ConnectionOptions,
} from "../transport/connection.ts";
import { extrasOf, isWorkflow, type Workflow } from "../workflows/workflow-builder.ts";
import { codeVersions, projectVersion } from "../workflows/code-version.ts";
import { isolatedFile } from "./isolate/run-isolated.ts";

export interface WorkerOptions extends ConnectionOptions, Durations<"lease" | "restartGrace"> {
  /** Up to 500 with different names, including one for each durable function and failure hook. A worker needs at least one. */
  readonly tasks: readonly Task[];
  /**
   * Made by `workflow()`. The server is told of them when the worker connects. The worker runs those that are durable functions.
   */
  readonly workflows?: readonly Workflow[] | undefined;
  /** 1 to 100 queues to take jobs from. @default "default" and those of the tasks */
  readonly queues?: readonly string[] | undefined;
  /**
   * Handlers and functions that run at the same time, 1 to 10,000.
   *
   * @default 10, and more functions while their steps are short, as with `prefetch: "auto"`
   */
  readonly slots?: number | undefined;
  /**
   * Jobs to hold ready beyond the slots, 0 to 10,000. They start without a round trip to the server, but wait behind
   * this worker's running ones even when another worker is idle. With 0, a job is leased only for a free slot. With `"auto"`, a
   * function also frees its slot between two steps, so more functions than `slots` take turns.
   *
   * @default automatic: the server leases ahead while handlers are short, and takes back what does not start within 60 ms
   */
  readonly prefetch?: number | "auto" | undefined;
  /** For people, at most 128 characters. @default host name and process id */
  readonly name?: string | undefined;
  /** At most 32 pairs of at most 128 characters. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /**
   * How long a healthy server waits for a silent worker, 2,000 to 600,000. After this time the jobs of a dead worker start on
   * another one. @default that of the cluster, at first 7,000
   */
  readonly leaseMs?: number | undefined;
  /**
   * Name of the application. Schedules and subscriptions that another one or a person has made stay as they are.
   *
   * @default "worker"
   */
  readonly source?: string | undefined;
  /**
   * Version of that application. The declarations of the newest running version are in force. Numbers in it are compared by value.
   *
   * @default "" (older than all others)
   */
  readonly version?: string | undefined;
  /**
   * Declares that this worker has all tasks and workflows of its application. The server then removes the tasks, subscriptions and
   * schedules that have left the code. Needs `source`. @default false
   */
  readonly prune?: boolean | undefined;
  /**
   * How long a restart of this worker may take, up to a day. If it is the last worker of its code, its declarations stay in force for that
   * long, although older workers run. @default 30,000
   */
  readonly restartGraceMs?: number | undefined;
  /** See `Manifest.databaseSchema`. @internal */
  readonly databaseSchema?: string | undefined;
  /**
   * Identifies the code of the functions, such as by its commit; at most 128 characters. It must change with that code.
   *
   * @default BATON_CODE_VERSION, else a digest of the source files of the project that has the main script
   */
  readonly codeVersion?: string | undefined;
  /**
   * Called with what handlers throw, except control errors and what follows a stop, and with faults of the connection
   * (then without a job). Must not throw.
   */
  readonly onError?: ((error: unknown, job: HandlerJobInfo | undefined) => void) | undefined;
  /**
   * URL of a module that exports `loadTasks(path)`, such as `import.meta.resolve("@baton/tasks")`. Processes of isolated tasks load
   * their modules through it. @default Node imports them
   */
  readonly loader?: string | undefined;
  /** Errors that count like `Fatal` in all its steps, and in all its tasks that are not isolated. */
  readonly fatal?: FatalErrors | undefined;
  /** `run` wraps each attempt of a job, `step` each attempt of a step, and `enqueue` each `ctx.enqueue`. */
  readonly middleware?: readonly Middleware[] | undefined;
  /** @default warnings and errors to stderr */
  readonly logger?: WorkerLogger | undefined;
}

/** A worker that only runs durable functions needs no tasks. */
export interface FunctionWorkerOptions extends Omit<WorkerOptions, "tasks"> {
  readonly tasks?: readonly Task[] | undefined;
  readonly workflows: readonly Workflow[];
}

/** Options checked and with their defaults. */
export interface WorkerSettings {
  readonly connection: Connection;
  /** For clients that reach the same place. */
  readonly connectionOptions: ConnectionOptions;
  readonly tasks: ReadonlyMap<string, Task>;
  /** Modules of isolated tasks, by task. */
  readonly isolatedFiles: ReadonlyMap<string, string>;
  readonly loader: string | undefined;
  readonly middleware: readonly Middleware[];
  readonly runLayers: readonly RunMiddleware[];
  readonly stepLayers: readonly StepMiddleware[];
  readonly fatal: FatalErrors | undefined;
  readonly workflows: readonly Workflow[];
  readonly queues: readonly string[];
  /** Changed by `Worker.setSlots`. */
  slots: number;
  readonly prefetch: number;
  readonly isPrefetchAutomatic: boolean;
  /** When a function frees its slot for a checkpoint. */
  lendsSlots: "always" | "until slots are set" | "never";
  /** Absent without functions. */
  readonly codeVersionOf: ((run: object) => string) | undefined;
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly leaseMs: number | undefined;
  readonly source: string;
  readonly version: string;
  readonly codeVersion: string;
  readonly prune: boolean;
  readonly restartGraceMs: number;
  readonly databaseSchema: string | undefined;
  readonly onError: (error: unknown, job: HandlerJobInfo | undefined) => void;
  readonly logger: WorkerLogger;
}

const OPTION_NAMES = optionNames<WorkerOptions>({
  tasks: true,
  workflows: true,
  queues: true,
  slots: true,
  prefetch: true,
  name: true,
  labels: true,
  leaseMs: true,
  source: true,
  version: true,
  prune: true,
  restartGraceMs: true,
  databaseSchema: true,
  codeVersion: true,
  onError: true,
  logger: true,
  loader: true,
  middleware: true,
  fatal: true,
  ...CONNECTION_OPTIONS,
});

/** @throws BatonError invalid_argument that names the option and what it was */
export function resolveWorkerOptions(given: WorkerOptions | FunctionWorkerOptions): WorkerSettings {
  const options = readOptions(given, OPTION_NAMES);
  if (isCollectingTasks()) {
    const message = "the module of an isolated task must not make a worker; move the task out";
    throw new BatonError("invalid_argument", message);
  }
  const slots = options.slots ?? WORKER_SLOTS_DEFAULT;
  const prefetch = options.prefetch === "auto" ? 0 : (options.prefetch ?? 0);
  const leaseMs = options.leaseMs ?? undefined;
  checkSlots(slots);
  checkInteger("prefetch", prefetch, 0, WORKER_PREFETCH_MAX);
  if (leaseMs !== undefined)
    checkInteger("leaseMs", leaseMs, WORKER_LEASE_MS_MIN, WORKER_LEASE_MS_MAX);
  const tasks = withFailureHooks(tasksByName(withFunctions(options)));
  const {
    tasks: _tasks,
    workflows = [],
    queues = queuesOf(tasks),
    slots: _slots,
    prefetch: _prefetch,
    name = `${hostname()}-${process.pid}`.slice(-128),
    labels = {},
    source = "worker",
    version = "",
    prune = false,
    restartGraceMs = RESTART_GRACE_MS_DEFAULT,
    databaseSchema,
    codeVersion,
    leaseMs: _leaseMs,
    onError,
    logger,
    loader,
    middleware = [],
    fatal,
    ...connectionOptions
  } = options;
  const other = workflows.findIndex((one) => !isWorkflow(one));
  if (other !== -1) {
    throw new BatonError(
      "invalid_argument",
      `workflows[${other}] must be made by workflow(), got ${shown(workflows[other])}`,
    );
  }
  checkMessage({ queues, name });
  checkText("source", source);
  checkText("version", version);
  if (typeof prune !== "boolean") refuse(`prune must be true or false, got ${shown(prune)}`);
  if (prune && source === "worker")
    refuse("prune needs a source, or it would remove what other programs declare");
  checkInteger("restartGraceMs", restartGraceMs, 0, RESTART_GRACE_MS_MAX);
  const hasFunctions = workflows.some((one) => extrasOf(one).function !== undefined);
  checkLabels(labels);
  checkFatal(fatal);
  if (fatal !== undefined) tasks.forEach(requireOwnFatal);
  return {
    connection: resolveConnection(options),
    connectionOptions,
    tasks,
    isolatedFiles: new Map(
      [...tasks.values()].flatMap((task) =>
        task.isolate === undefined ? [] : [[task.name, isolatedFile(task)]],
      ),
    ),
    loader,
    middleware,
    runLayers: layersOf(middleware, "run"),
    stepLayers: layersOf(middleware, "step"),
    fatal,
    workflows,
    queues,
    slots,
    prefetch,
    isPrefetchAutomatic: typeof options.prefetch !== "number",
    lendsSlots: lendingOf(options),
    codeVersionOf: hasFunctions
      ? codeVersions(codeVersion, (message) => (logger ?? stderrLogger).warn(message))
      : undefined,
    name,
    labels,
    leaseMs,
    source,
    version,
    codeVersion: projectVersion(codeVersion, hasFunctions),
    prune,
    restartGraceMs,
    databaseSchema,
    onError: onError ?? (() => undefined),
    logger: logger ?? stderrLogger,
  };
}

/** Slots that a user has counted may stand for things, such as the pages of a browser. */
function lendingOf({
  slots,
  prefetch,
}: Pick<WorkerOptions, "slots" | "prefetch">): WorkerSettings["lendsSlots"] {
  if (prefetch === "auto") return "always";
  return typeof (slots ?? prefetch) === "number" ? "never" : "until slots are set";
}

function withFunctions({
  tasks,
  workflows = [],
}: WorkerOptions | FunctionWorkerOptions): readonly Task[] | undefined {
  const functions = [...new Set(workflows)].flatMap(
    (one) => (isWorkflow(one) && extrasOf(one).function?.task) || [],
  );
  if (functions.length === 0) return tasks;
  return [tasks ?? [], functions].flat();
}

function withFailureHooks(tasks: ReadonlyMap<string, Task>): ReadonlyMap<string, Task> {
  const hooks = [...tasks.values()].flatMap((task) => stepsOf(task).failureHook ?? []);
  return hooks.length === 0 ? tasks : tasksByName([...tasks.values(), ...hooks]);
}

/** A task's jobs find its workers, wherever they go. */
function queuesOf(tasks: ReadonlyMap<string, Task>): readonly string[] {
  const sources = [...tasks.values()].flatMap((one) => [
    one,
    ...(stepsOf(one).declared?.starts ?? []),
  ]);
  return [...new Set(["default", ...sources.map(({ queue }) => queue ?? "default")])];
}

/** @throws BatonError invalid_argument */
export function checkSlots(slots: number): void {
  checkInteger("slots", slots, 1, WORKER_SLOTS_MAX);
}

function checkInteger(name: string, value: number, min: number, max: number): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw new BatonError(
    "invalid_argument",
    `${name} must be an integer of ${min} to ${max}, got ${shown(value)}`,
    { option: name },
  );
}

/** Their names are the caller's, and a text, too. */
function checkLabels(labels: Readonly<Record<string, string>>): void {
  if (typeof labels !== "object" || labels === null) {
    throw new BatonError("invalid_argument", `labels must be an object, got ${shown(labels)}`);
  }
  for (const [key, value] of Object.entries(labels)) {
    checkText("labels", key);
    checkText(`labels.${key}`, value);
  }
}

function tasksByName(tasks: readonly Task[] | undefined): ReadonlyMap<string, Task> {
  if (!Array.isArray(tasks) || tasks.length === 0) {
    throw new BatonError(
      "invalid_argument",
      `tasks must be an array with at least one task, got ${shown(tasks)}`,
    );
  }
  const byName = new Map<string, Task>();
  for (const [index, task] of tasks.entries()) {
    if (!isTask(task)) {
      throw new BatonError(
        "invalid_argument",
        `tasks[${index}] must be made by task(), got ${shown(task)}`,
      );
    }
    if (byName.has(task.name)) {
      const first = tasks.findIndex(({ name }) => name === task.name);
      throw new BatonError(
        "invalid_argument",
        `tasks[${first}] and tasks[${index}] both have the name "${task.name}"; ` +
          "a worker runs one task of each name",
        { task: task.name },
      );
    }
    checkMessage(toWireTaskDefinition(task), `tasks[${index}].`);
    byName.set(task.name, task);
  }
  return byName;
}

/** Classes and predicates cannot be copied to another process, where the errors that they name would be retried. */
function requireOwnFatal({ name, isolate, fatal }: Task): void {
  if (isolate === undefined || fatal !== undefined) return;
  throw new BatonError(
    "invalid_argument",
    `fatal of a worker cannot reach the process of the isolated task "${name}"; give that task its own fatal, or fatal: []`,
  );
}
