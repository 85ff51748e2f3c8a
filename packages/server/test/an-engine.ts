/** An engine on a test database, and workers of it that the test plays itself. */
import { randomUUID } from "node:crypto";
import { pino } from "pino";

import type { Operations } from "../src/app/operations.ts";
import type { App } from "../src/app/start-app.ts";
import { LEASE_MS_MAX } from "../src/base/limits.ts";
import { LOCAL_ADMINISTRATOR, type Caller } from "../src/base/scope.ts";
import type { Database } from "../src/db/db.ts";
import type { WorkerConnection } from "../src/engine/connections/dispatch/worker-connection.ts";
import type { WorkerWelcome } from "../src/engine/connections/dispatch/worker-endpoint.ts";
import type { JobDelivery, StopReason } from "../src/engine/workers/dispatch/worker-session.ts";
import type { AttemptRef } from "../src/engine/jobs/domain/job.ts";
import type { SentManifest } from "../src/engine/deployments/domain/manifest.ts";
import type { TaskDefinition } from "../src/engine/queues/domain/task-view.ts";
import { readSecretKeys } from "../src/engine/secrets/domain/sealed-secret.ts";
import { startModules } from "../src/main.ts";
import type { ModuleOptions } from "../src/startup/module-options.ts";

/** An engine, and its operations in the default namespace. */
export type StartedEngine = App & { readonly operations: Operations };

/** Starts an engine that is stopped after the suite. */
export async function anEngine(
  db: Database,
  cleanup: { readonly after: (stop: () => Promise<void>) => void },
  different: Partial<ModuleOptions> = {},
): Promise<StartedEngine> {
  const engine = await startModules({
    db,
    reads: db,
    leases: db,
    logger: pino({ level: "silent" }),
    name: "test-server",
    version: "0.0.0",
    payloadBytesMax: 1024 * 1024,
    valueBytesMax: 4 * 1024 * 1024,
    idempotencyMs: () => 60_000,
    settings: {
      retention: async () => ({ finishedDays: 7, deadDays: 30, auditDays: 90 }),
      refreshOnce: async () => undefined,
    },
    secretKeys: async () => readSecretKeys("ab".repeat(32)) ?? [],
    ...different,
  });
  cleanup.after(() => engine.stop());
  const operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR);
  return { ...engine, operations };
}

export interface Stop extends AttemptRef {
  readonly reason: StopReason;
  readonly graceMs: number;
}

/** A worker that does what the test tells it. */
export interface PlayedWorker {
  readonly instance: string;
  readonly connection: WorkerConnection;
  readonly welcome: WorkerWelcome;
  /** The next job that comes down, in order. */
  job(): Promise<JobDelivery>;
  /** The next order to stop. */
  stop(): Promise<Stop>;
  /** Jobs that have come down and that the test has not taken yet. */
  readonly waiting: readonly JobDelivery[];
  succeed(job: AttemptRef | JobDelivery, result?: unknown): Promise<readonly AttemptRef[]>;
}

export interface PlayedWorkerOptions {
  readonly caller?: Caller;
  readonly tasks?: readonly TaskDefinition[];
  readonly manifest?: SentManifest;
  readonly queues?: readonly string[];
  readonly labels?: Readonly<Record<string, string>>;
  readonly slots?: number;
  readonly prefetch?: number;
  readonly instance?: string;
  /** Number of its connection. Default 1. */
  readonly connection?: number;
  readonly held?: readonly AttemptRef[];
  /** @default "default" */
  readonly namespace?: string;
  readonly name?: string;
  /** Default: the longest. A played worker sends no heartbeats, and a test that waits for its next job would wait for ever. */
  readonly leaseMs?: number;
}

/** Connects a worker. */
export async function aPlayedWorker(
  engine: App,
  options: PlayedWorkerOptions = {},
): Promise<PlayedWorker> {
  const jobs = new Inbox<JobDelivery>();
  const stops = new Inbox<Stop>();
  const instance = options.instance ?? randomUUID();
  let welcome: WorkerWelcome | undefined;
  const operations = await engine.entrance.enterAs(
    options.caller ?? LOCAL_ADMINISTRATOR,
    options.namespace,
  );
  const connection = await operations.workerConnect(
    {
      instance,
      connection: options.connection ?? 1,
      name: options.name ?? "played",
      tasks: options.tasks ?? [{ name: "noop" }],
      manifest: options.manifest,
      queues: options.queues ?? [],
      slots: options.slots ?? 10,
      prefetch: options.prefetch ?? 0,
      labels: options.labels ?? {},
      host: "localhost",
      pid: 1,
      sdk: "test/0",
      leaseMs: options.leaseMs ?? LEASE_MS_MAX,
      held: options.held ?? [],
      // It never reconnects, so a rebalance between two servers must not send it away.
      isPinned: true,
    },
    {
      jobs: (delivered) => delivered.forEach((job) => jobs.put(job)),
      stop: (refs, reason, graceMs) => {
        for (const { jobId, attempt } of refs) stops.put({ jobId, attempt, reason, graceMs });
      },
      isFull: false,
      isOver: false,
      goodbye: () => undefined,
    },
    (said) => {
      welcome = said;
    },
  );
  if (welcome === undefined) throw new Error("connected without a welcome");
  return {
    instance,
    connection,
    welcome,
    job: () => jobs.take(),
    stop: () => stops.take(),
    get waiting() {
      return jobs.waiting;
    },
    succeed: (job, result) =>
      connection.outcomes([
        { ...refOf(job), kind: "succeeded", result: JSON.stringify(result), durationMs: 1 },
      ]),
  };
}

/** The fence of a job that came down. */
export function refOf(job: AttemptRef | JobDelivery): AttemptRef {
  return { jobId: "jobId" in job ? job.jobId : job.id, attempt: job.attempt };
}

/** Things that arrive, and a test that waits for them. */
class Inbox<Thing> {
  readonly waiting: Thing[] = [];
  readonly #takers: ((thing: Thing) => void)[] = [];

  put(thing: Thing): void {
    const taker = this.#takers.shift();
    if (taker === undefined) this.waiting.push(thing);
    else taker(thing);
  }

  take(): Promise<Thing> {
    const thing = this.waiting.shift();
    return thing === undefined
      ? new Promise((resolve) => this.#takers.push(resolve))
      : Promise.resolve(thing);
  }
}
