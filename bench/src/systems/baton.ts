/** Baton as a user runs it: `baton server` in a process of its own, workers and clients over gRPC by its SDK. */
import { randomUUID } from "node:crypto";

import { createClient, createWorker, task, type Task } from "@baton/sdk";
import { context, trace, type Context } from "@opentelemetry/api";
import pg from "pg";

import { CONNECTIONS, DATABASE_VARIABLE, inTransaction } from "../features/feature.ts";
import { startServer } from "./baton-server.ts";
import type { Client, Handler, JobInput, System } from "./system.ts";

export const NOOP = "noop";
/** Up to here an attempt is worth repeating at once. */
const RETRY_AT_ONCE = { strategy: "fixed", baseMs: 0, jitter: "none" } as const;
/** docs/performance.md: a worker for bulks of short jobs. */
export const TUNED = { slots: 200, prefetch: 4_000 };

export const BATON_SYSTEM: System = {
  name: "baton",
  title: "Baton",
  packageName: "@baton/sdk",
  durability: "PostgreSQL, commit on disk",
  // docs/sdk.md: bulks of 1,000, and a worker that can hold all that is under way.
  bulk: { jobsPerCall: 1_000, callsAtOnce: 4 },
  jobsShare: 1,

  async start(house) {
    const database = "bench_baton";
    const databaseUrl = await house.createDatabase(database);
    const server = await startServer({ DATABASE_URL: databaseUrl });
    const client = createClient({ address: server.address });
    await client.tasks.put({ name: NOOP, retry: RETRY_AT_ONCE });
    return {
      target: server.address,
      baton: { origin: server.origin, databaseUrl },
      pids: { server: server.pid, database: house.postgresPid },
      unfinished: async () => {
        const queues = await client.queues.list();
        return queues.reduce(
          (sum, queue) => sum + queue.queuedCount + queue.runningCount + queue.scheduledCount,
          0,
        );
      },
      [Symbol.asyncDispose]: async () => {
        client.close();
        await server[Symbol.asyncDispose]();
        await house.dropDatabase(database);
      },
    };
  },

  openClient: (address) => Promise.resolve(batonClient(address)),

  async openWorker(address, handler, { queues = 1, tasks = 1, slots, batch, hasFeatures }) {
    const worker = createWorker({
      address,
      tasks: Array.from({ length: tasks }, (_, index) =>
        batch
          ? task<JobInput, void>({
              name: taskName(index, tasks),
              batch: { size: batch.size },
              async run(items) {
                await batch.work();
                for (const item of items) item.succeed(void handler(item.input, item.job.attempt));
              },
            })
          : task<JobInput, void>({
              name: taskName(index, tasks),
              retry: RETRY_AT_ONCE,
              run: (input, { job }) => handler(input, job.attempt),
            }),
      ).concat(hasFeatures === true ? featureTasks(handler) : []),
      queues: Array.from({ length: queues }, (_, index) => queueName(index, queues)),
      ...(slots === undefined ? TUNED : { slots }),
      // A failure on purpose is no news.
      onError: () => undefined,
    });
    await worker.start();
    return { stop: () => worker.drain() };
  },
};

function featureTasks(handler: Handler): Task<JobInput, void>[] {
  const key = "${input.key}";
  const run = (input: JobInput): Promise<void> | undefined => handler(input, 1);
  return [
    task<JobInput, void>({ name: "limited", limits: [{ key, count: 5 }], run }),
    task<JobInput, void>({ name: "ordered", limits: [{ key, ordered: true }], run }),
    task<JobInput, void>({ name: "subscriber", on: "happened", run }),
  ];
}

/** Lanes that `many-lanes` submits to: queues by the lane's number, tasks by what is left. */
export const LANE_QUEUES = 100;
export const LANE_TASKS = 50;

/** Gives single submits the options, the input and the trace of the scenario `options`. */
export const OPTIONS_VARIABLE = "BENCH_JOB_OPTIONS";
const OPTIONS = { tags: ["bench"], attemptTimeoutMs: 60_000, retry: { baseMs: 500 } };
const PAD = "x".repeat(1_024);

/** Makes one span the active one throughout, without the cost of a tracer in the load generator. */
function enterTrace(): void {
  const span = { traceId: "1".repeat(32), spanId: "2".repeat(16), traceFlags: 1 };
  const traced = trace.setSpanContext(context.active(), span);
  context.active = (): Context => traced;
}

function batonClient(address: string): Client {
  const hasOptions = process.env[OPTIONS_VARIABLE] !== undefined;
  if (hasOptions) enterTrace();
  const client = createClient({ address });
  // It connects at its first use.
  const pool = new pg.Pool({ connectionString: process.env[DATABASE_VARIABLE], max: CONNECTIONS });
  return {
    submit: async (input) => {
      await (hasOptions
        ? client.enqueue(NOOP, { pad: PAD, ...input }, OPTIONS)
        : client.enqueue(NOOP, input));
    },
    submitMany: async (inputs) => {
      if (inputs[0]?.lane === undefined) {
        await client.enqueueMany(NOOP, inputs);
        return;
      }
      await client.enqueueMany(
        inputs.map(({ lane = 0 }) => ({
          task: taskName(Math.floor(lane / LANE_QUEUES), LANE_TASKS),
          input: {},
          options: { queue: queueName(lane % LANE_QUEUES, LANE_QUEUES) },
        })),
      );
    },
    features: {
      "idempotency key": (input) => client.enqueue(NOOP, input, { idempotencyKey: randomUUID() }),
      transaction: (input) => inTransaction(pool, (tx) => client.enqueue(NOOP, input, { tx })),
      limit: (input) => client.enqueue("limited", input),
      ordered: (input) => client.enqueue("ordered", input),
      event: (input) => client.emit("happened", input),
    },
    close: () => pool.end().finally(() => client.close()),
  };
}

function taskName(index: number, count: number): string {
  return count === 1 ? NOOP : `${NOOP}-${index}`;
}

function queueName(index: number, count: number): string {
  return count === 1 ? "default" : `queue-${index}`;
}
