import { setTimeout as sleep } from "node:timers/promises";

import {
  createClient,
  createWorker,
  durable,
  task,
  type Client,
  type StepDefinition,
  type WorkerOptions,
  type WorkflowDefinition,
} from "@baton/sdk";

import { TUNED } from "../systems/baton.ts";
import {
  runShape,
  type Durable,
  type Mark,
  type Shape,
  type ShapedRun,
  type Start,
  type WorkflowEngine,
} from "./workflow-engine.ts";

const POLL_MS = 5;
const FUNCTION = "shaped";

/** @param engine "graphs" or "functions" */
export function batonStarter(address: string, engine: string): Start {
  const client = createClient({ address });
  return async (shape, run, idempotencyKey) => {
    if (engine === "functions") {
      await client.runs.start(FUNCTION, { shape, run }, { idempotencyKey });
      return;
    }
    const items = shape.kind === "join" ? Array.from({ length: shape.branches }, () => 0) : [];
    await client.runs.start(nameOf(shape), { run, items }, { idempotencyKey });
  };
}

/** Baton's graphs, with the worker in this process. */
export async function openGraphs(address: string, mark: Mark): Promise<WorkflowEngine> {
  const client = createClient({ address });
  return {
    ...(await withWorker(client, { address, tasks: [noopOf(mark)] })),
    prepare: async (shape) => void (await client.workflows.put(definitionOf(shape))),
  };
}

/** Baton's durable functions, with the worker in this process. */
export async function openFunctions(address: string, mark: Mark): Promise<WorkflowEngine> {
  const client = createClient({ address });
  const noop = noopOf(mark);
  const shaped = durable({
    name: FUNCTION,
    run: (input: ShapedRun, ctx) => {
      const context: Durable = {
        step: (name, work) => ctx.step(name, work),
        call: (name, run) => ctx.call(name, noop, { run }),
        all: (steps) => Promise.all(steps),
        sleep: (durationMs) => ctx.sleep("pause", durationMs),
      };
      return runShape(input, context, mark);
    },
  });
  return withWorker(client, { address, tasks: [noop], workflows: [shaped] });
}

function noopOf(mark: Mark) {
  return task({ name: "noop", run: ({ run }: { readonly run: number }) => mark(run) });
}

async function withWorker(client: Client, options: WorkerOptions): Promise<WorkflowEngine> {
  let worker = createWorker({ ...options, ...TUNED });
  await worker.start();
  return {
    isIdle: () => haveRunsEnded(client),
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
  while (!(await haveRunsEnded(client))) await sleep(POLL_MS);
}

async function haveRunsEnded(client: Client): Promise<boolean> {
  const running = await Array.fromAsync(client.runs.list({ states: ["running"] }, { limit: 1 }));
  return running.length === 0;
}

function nameOf(shape: Shape): string {
  return Object.values(shape).join("-");
}

function definitionOf(shape: Shape): WorkflowDefinition {
  const noop = (step: number) => ({ task: "noop", input: { run: "${input.run}", step } });
  const name = nameOf(shape);
  switch (shape.kind) {
    case "calls":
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
