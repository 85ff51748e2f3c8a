import { setTimeout as sleep } from "node:timers/promises";

import {
  createClient,
  createWorker,
  task,
  workflow,
  type Client,
  type StepDefinition,
  type WorkerOptions,
  type WorkflowDefinition,
} from "@baton/sdk";

import {
  runShape,
  type Durable,
  type Mark,
  type Shape,
  type ShapedRun,
  type WorkflowEngine,
} from "./workflow-engine.ts";

const POLL_MS = 5;
/** docs/sdk.md: for jobs of a few milliseconds. */
const TUNED = { slots: 200, prefetch: 4_000 };

/** Baton's graphs, with the worker in this process. */
export async function openGraphs(address: string, mark: Mark): Promise<WorkflowEngine> {
  const client = createClient({ address });
  const noop = task({ name: "noop", run: ({ run }: { readonly run: number }) => mark(run) });
  return {
    ...(await withWorker(client, { address, tasks: [noop] })),
    prepare: async (shape) => void (await client.workflows.put(definitionOf(shape))),
    start: async (shape, run, idempotencyKey) => {
      const items = shape.kind === "join" ? Array.from({ length: shape.branches }, () => 0) : [];
      await client.runs.start(nameOf(shape), { run, items }, { idempotencyKey });
    },
  };
}

/** Baton's durable functions, with the worker in this process. */
export async function openFunctions(address: string, mark: Mark): Promise<WorkflowEngine> {
  const client = createClient({ address });
  const shaped = workflow({
    name: "shaped",
    run: (input: ShapedRun, ctx) => {
      const durable: Durable = {
        step: (name, work) => ctx.step(name, work),
        all: (steps) => Promise.all(steps),
        sleep: (durationMs) => ctx.sleep("pause", durationMs),
      };
      return runShape(input, durable, mark);
    },
  });
  return {
    ...(await withWorker(client, { address, tasks: [], workflows: [shaped] })),
    start: async (shape, run, idempotencyKey) => {
      await client.runs.start(shaped, { shape, run }, { idempotencyKey });
    },
  };
}

async function withWorker(
  client: Client,
  options: WorkerOptions,
): Promise<Omit<WorkflowEngine, "start">> {
  let worker = createWorker({ ...options, ...TUNED });
  await worker.start();
  return {
    idle: () => untilRunsEnded(client),
    untune: async () => {
      await worker.stop();
      worker = createWorker(options);
      await worker.start();
    },
    close: async () => {
      await worker.stop();
      client.close();
    },
  };
}

export async function untilRunsEnded(client: Client): Promise<void> {
  for (;;) {
    const running = await Array.fromAsync(client.runs.list({ states: ["running"] }, { limit: 1 }));
    if (running.length === 0) return;
    await sleep(POLL_MS);
  }
}

function nameOf(shape: Shape): string {
  return Object.values(shape).join("-");
}

function definitionOf(shape: Shape): WorkflowDefinition {
  const noop = (step: number) => ({ task: "noop", input: { run: "${input.run}", step } });
  const name = nameOf(shape);
  switch (shape.kind) {
    case "chain": {
      const steps: Record<string, StepDefinition> = {};
      for (let step = 0; step < shape.steps; step += 1) {
        steps[`step${step}`] = { ...noop(step), ...(step > 0 && { needs: `step${step - 1}` }) };
      }
      return { name, steps };
    }
    case "join":
      return {
        name,
        steps: {
          branches: { ...noop(0), each: "${input.items}" },
          after: { ...noop(1), needs: "branches" },
        },
      };
    case "wait":
      return {
        name,
        steps: {
          before: noop(0),
          pause: { wait: { forMs: shape.waitMs }, needs: "before" },
          after: { ...noop(1), needs: "pause" },
        },
      };
  }
}
