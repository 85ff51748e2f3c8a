import { randomUUID } from "node:crypto";

import {
  task,
  type BatchHandler,
  type BatchSettings,
  type Client,
  type EnqueueOptions,
  type Task,
  type TaskSettings,
} from "@baton/sdk";

export interface Input {
  readonly n: number;
  readonly tenant?: unknown;
}

export const echo: BatchHandler<Input> = (items) =>
  items.forEach((item) => item.succeed(item.input.n));

export function inputs(count: number, tenantOf?: (n: number) => unknown): Input[] {
  return Array.from({ length: count }, (_, n) => ({ n, tenant: tenantOf?.(n) }));
}

/** @returns with the numbers that each call of its handler got */
export function aBatchTask(batch: BatchSettings, run = echo, settings: Partial<TaskSettings> = {}) {
  const calls: number[][] = [];
  const made = task<Input>({
    name: randomUUID(),
    maxAttempts: 1,
    retry: { baseMs: 1 },
    ...settings,
    batch,
    run(items, ctx) {
      calls.push(items.map(({ input }) => input.n));
      return run(items, ctx);
    },
  });
  return { made, calls };
}

/** In one commit. */
export async function enqueueAll(
  client: Client,
  made: Task,
  all: readonly unknown[],
  options?: EnqueueOptions,
) {
  const jobs = [
    ...(await client.enqueueMany(all.map((input) => ({ task: made.name, input, options })))),
  ];
  /** For each job its result, or else the code of its error. */
  const ends = () =>
    Promise.all(jobs.map((job) => job.result().catch(async () => (await job.get()).error?.code)));
  return { jobs, ends };
}
