/** Many workers in one process. Each has one slot, and its handler runs until the torture lets it finish. */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";

import { createWorker, task, type Worker } from "@baton/sdk";

import { JournalWriter } from "../journal.ts";
import { BLOCK_MS, HERD_TASK, HerdPlan, type HerdState } from "./herd-messages.ts";

/** Workers start in groups of this size. The faults test how a whole herd reconnects, so its first connect must not be a stampede. */
const STARTING_COUNT = 20;
const REPORT_MS = 100;

const { address, workerCount, journals } = HerdPlan.parse(JSON.parse(process.argv[2] ?? ""));
const journal = new JournalWriter(journals);
const finish = new AbortController();
const servers = new Map<number, string>();
const workers: Worker[] = [];
let runningCount = 0;

const waiting = task({
  name: HERD_TASK,
  queue: HERD_TASK,
  run: async (_input: unknown, { fence: { jobId, attempt }, signal }) => {
    journal.write("started", jobId, attempt);
    runningCount += 1;
    const over = AbortSignal.any([signal, finish.signal]);
    if (!over.aborted) await once(over, "abort");
    runningCount -= 1;
    journal.write(signal.aborted ? "aborted" : "returned", jobId, attempt);
    signal.throwIfAborted();
  },
});

process.on("disconnect", () => process.exit(1));
process.on("message", (command) => {
  if (command === "finish") finish.abort();
  else if (command === "block")
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, BLOCK_MS);
  else void Promise.allSettled(workers.map((worker) => worker.drain())).then(() => process.exit(0));
});
await Promise.all([startWorkers(), report()]);

async function startWorkers(): Promise<void> {
  while (workers.length < workerCount) {
    const length = Math.min(STARTING_COUNT, workerCount - workers.length);
    const added = Array.from({ length }, (_, index) => aWorker(workers.length + index));
    workers.push(...added);
    await Promise.all(added.map((worker) => worker.start()));
  }
}

function aWorker(index: number): Worker {
  const name = `herd-${index}`;
  const tell = (message: string): void =>
    void process.stderr.write(`${new Date().toISOString()} ${name} ${message}\n`);
  const info = (message: string, fields: Readonly<Record<string, unknown>> = {}): void => {
    if (message === "connected") servers.set(index, String(fields["server"]));
  };
  const logger = { debug: () => undefined, info, warn: tell, error: tell };
  return createWorker({
    address,
    name,
    tasks: [waiting],
    queues: [HERD_TASK],
    slots: 1,
    prefetch: 0,
    logger,
  });
}

async function report(): Promise<never> {
  for (;;) {
    const byServer: HerdState["byServer"] = {};
    for (const server of servers.values()) byServer[server] = (byServer[server] ?? 0) + 1;
    process.send?.({ byServer, runningCount } satisfies HerdState);
    await sleep(REPORT_MS);
  }
}
