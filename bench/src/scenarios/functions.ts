/** What durable functions cost when they are long, and when many of them sleep. The worker runs in this process. */
import { setTimeout as sleep } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

import {
  createClient,
  createWorker,
  durable,
  task,
  type Client,
  type WorkflowContext,
} from "@baton/sdk";

import type { Scenario, Turn } from "../scenario.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";

/** The sizes hold for this value of `--jobs`. */
const JOBS_DEFAULT = 100_000;
const FACTOR = 10;
const BULK = 1_000;
const POLL_MS = 200;
const RUN_MS_MAX = 600_000;

const noop = task({ name: "noop", run: () => undefined });

const LOOPS: readonly {
  readonly name: string;
  readonly size: number;
  readonly once: (ctx: WorkflowContext) => Promise<unknown>;
}[] = [
  { name: "steps", size: 1_000, once: (ctx) => ctx.step("one", () => 1) },
  { name: "calls", size: 100, once: (ctx) => ctx.call("one", noop, null) },
];

const loop = durable({
  name: "loop",
  async run({ shape, count }: { readonly shape: number; readonly count: number }, ctx) {
    for (let done = 0; done < count; done += 1) await LOOPS[shape]?.once(ctx);
  },
});

const sleeper = durable({
  name: "sleeper",
  async run(_input, ctx) {
    await ctx.step("before", () => 1);
    await ctx.sleep("long", "30d");
  },
});

export const FUNCTIONS: Scenario = {
  name: "functions",
  summary: "loops of steps and calls at ten times their length, and 100,000 sleeping functions",
  systems: [BATON_SYSTEM],
  roundsDefault: 3,
  async run(turn) {
    await using stack = new AsyncDisposableStack();
    const { target: address } = stack.use(await turn.system.start(turn.house));
    const client = stack.adopt(createClient({ address }), (own) => own.close());
    const worker = createWorker({
      address,
      tasks: [noop],
      workflows: [loop, sleeper],
      slots: 200,
      prefetch: "auto",
    });
    await stack.adopt(worker, (own) => own.stop()).start();
    const share = turn.options.jobs / JOBS_DEFAULT;
    await measureLoops(turn, client, share);
    await measureSleepers(turn, client, Math.ceil(JOBS_DEFAULT * share));
  },
};

async function measureLoops(turn: Turn, client: Client, share: number): Promise<void> {
  for (const [shape, { name, size }] of LOOPS.entries()) {
    const meanMs = async (count: number, runs: number): Promise<number> => {
      const startMs = performance.now();
      for (let done = 0; done < runs; done += 1)
        await (await client.runs.start(loop, { shape, count })).result({ timeoutMs: RUN_MS_MAX });
      return (performance.now() - startMs) / runs;
    };
    const count = Math.ceil(size * share);
    // The warm-up.
    await meanMs(count, 3);
    const [small, large] = [await meanMs(count, FACTOR / 2), await meanMs(count * FACTOR, 1)];
    const figure = { name: `loop of ${name}`, unit: "ms", isLessBetter: true };
    turn.record(figure, small, `${turn.system.title}, ${count}`);
    turn.record(figure, large, `${turn.system.title}, ${count * FACTOR}`);
    turn.record({ ...figure, name: `${figure.name}, growth`, unit: "×" }, large / small);
  }
}

/** @throws Error a function does not sleep */
async function measureSleepers(turn: Turn, client: Client, count: number): Promise<void> {
  const signal = AbortSignal.timeout(RUN_MS_MAX);
  const hasLiveJob = async (): Promise<boolean> => {
    const jobs = client.jobs({ states: ["queued", "running"] });
    return (await jobs[Symbol.asyncIterator]().next()).done !== true;
  };
  const before = heapMib();
  for (let left = count; left > 0; left -= BULK)
    await client.runs.startMany(
      sleeper,
      Array.from({ length: Math.min(left, BULK) }, () => null),
    );
  // It ends only when no function has a job, and so none has a slot.
  while (await hasLiveJob()) await sleep(POLL_MS, undefined, { signal });
  const ended = await Array.fromAsync(
    client.runs.list({ workflow: sleeper.name, states: ["failed", "succeeded"] }, { limit: 1 }),
  );
  if (ended.length > 0) throw new Error(`a sleeping function has ended: ${JSON.stringify(ended)}`);
  turn.record(
    {
      name: `growth of the worker's heap with ${count} sleeping functions`,
      unit: "MiB",
      isLessBetter: true,
    },
    heapMib() - before,
  );
}

/** After a full garbage collection. */
function heapMib(): number {
  setFlagsFromString("--expose-gc");
  runInNewContext("gc()");
  return process.memoryUsage().heapUsed / 2 ** 20;
}
