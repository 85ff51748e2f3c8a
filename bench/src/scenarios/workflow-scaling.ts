/** What one run costs at ten times its size. Linear growth gives a ratio of 10. */
import { setTimeout as sleep } from "node:timers/promises";

import { createClient, type Client, type WorkflowDefinition } from "@baton/sdk";
import pg from "pg";

import { cpuUsed } from "../cpu.ts";
import { Program } from "../program.ts";
import type { Scenario } from "../scenario.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import type { Site } from "../systems/system.ts";
import { WORKFLOW_PROCESS } from "../workflows/contenders.ts";

interface Shape {
  readonly name: string;
  /** The smaller size, with the default of `--jobs`. */
  readonly size: number;
  readonly steps: (size: number) => WorkflowDefinition["steps"];
  /** Of each item in the run's input. @default 0 */
  readonly itemCharacters?: number;
  readonly hasSignals?: boolean;
}

const JOBS_DEFAULT = 100_000;
const FACTOR = 10;
const POLL_MS = 20;
const RUN_MS_MAX = 300_000;
const UNITS = { "server CPU": "ms", "database CPU": "ms", WAL: "KiB" } as const;
const COSTS = ["server CPU", "database CPU", "WAL"] as const;
type Cost = Readonly<Record<(typeof COSTS)[number], number>>;

const each = "${input.items}";
const loop = { items: each, iterationsMax: 100_000 };
const job = (step: unknown) => ({ task: "noop", input: { run: 0, step } });

const SHAPES: readonly Shape[] = [
  { name: "each", size: 5_000, steps: () => ({ all: { each, ...job("${item}") } }) },
  {
    name: "each with steps",
    size: 500,
    itemCharacters: 150,
    steps: () => ({ all: { each, steps: { one: job("${input.shop}") } } }),
  },
  {
    name: "each with parallelMax",
    size: 1_000,
    steps: () => ({ all: { each, parallelMax: 10, ...job("${item}") } }),
  },
  {
    name: "loop with a job",
    size: 200,
    steps: () => ({ all: { loop, steps: { one: job("${all.item}") } } }),
  },
  {
    name: "loop without a job",
    size: 5_000,
    steps: () => ({ all: { loop, steps: { one: { pass: "${all.item}" } } } }),
  },
  {
    name: "chain",
    size: 100,
    steps: (length) =>
      Object.fromEntries(
        Array.from({ length }, (_, at) => [
          `s${at}`,
          { ...job(at), needs: at > 0 ? [`s${at - 1}`] : [] },
        ]),
      ),
  },
  {
    name: "signals",
    size: 200,
    hasSignals: true,
    steps: () => ({ all: { loop, steps: { one: { wait: { signal: "go" } } } } }),
  },
];

export const WORKFLOW_SCALING: Scenario = {
  name: "workflow-scaling",
  summary: "CPU and WAL of fan-outs, loops, chains and signals at ten times their size",
  systems: [BATON_SYSTEM],
  roundsDefault: 3,
  async run(turn) {
    await using stack = new AsyncDisposableStack();
    const site = stack.use(await turn.system.start(turn.house));
    await stack.use(new Program(WORKFLOW_PROCESS, ["graphs", site.target], () => undefined)).ready;
    const client = stack.adopt(createClient({ address: site.target }), (own) => own.close());
    const database = stack.adopt(new pg.Client(site.baton?.databaseUrl), (own) => own.end());
    await database.connect();

    for (const shape of SHAPES) {
      const size = Math.ceil((shape.size * turn.options.jobs) / JOBS_DEFAULT);
      const measure = (items: number, runs: number): Promise<Cost> =>
        costOfRun({ site, client, database }, shape, { items, runs });
      // The warm-up.
      await measure(size, FACTOR / 2);
      // Both sizes do the same work in total: one small run is too short for the clock ticks of /proc.
      const small = await measure(size, FACTOR);
      const large = await measure(size * FACTOR, 1);
      for (const cost of COSTS) {
        const figure = { name: `${shape.name}, ${cost}`, unit: UNITS[cost], isLessBetter: true };
        const ratio = large[cost] / small[cost];
        turn.record(figure, small[cost], `${turn.system.title}, ${size}`);
        turn.record(figure, large[cost], `${turn.system.title}, ${size * FACTOR}`);
        turn.record({ ...figure, name: `${figure.name}, growth`, unit: "×" }, ratio);
        turn.say(`${figure.name}: ${ratio.toFixed(1)} ×`);
      }
    }
  },
};

interface Access {
  readonly site: Site;
  readonly client: Client;
  readonly database: pg.Client;
}

/** The mean of runs that follow each other. @throws Error a run did not succeed */
async function costOfRun(
  access: Access,
  { name, steps, itemCharacters = 0, hasSignals = false }: Shape,
  { items, runs }: { readonly items: number; readonly runs: number },
): Promise<Cost> {
  const { client, database } = access;
  await client.workflows.put({ name: "scaling", steps: steps(items), output: "done" });
  const list = Array.from({ length: items }, (_, at) => String(at).padEnd(itemCharacters, "x"));
  const before = await costSoFar(access);
  for (let run = 0; run < runs; run += 1) {
    const { id } = await client.runs.start("scaling", { shop: "north", items: list });
    if (hasSignals)
      for (const payload of list) await client.runs.signal(id, { name: "go", payload });
    // Watching or polling through the server would add to its CPU time.
    const signal = AbortSignal.timeout(RUN_MS_MAX);
    while ((await database.query("select from baton.run where id = $1", [id])).rowCount !== 0) {
      await sleep(POLL_MS, undefined, { signal });
    }
  }
  const after = await costSoFar(access);
  for await (const { error } of client.runs.list({ states: ["failed"] }, { limit: 1 })) {
    throw new Error(`${name} of ${items} failed: ${error?.message}`);
  }
  const mean = (cost: keyof Cost): number => (after[cost] - before[cost]) / runs;
  return {
    "server CPU": mean("server CPU"),
    "database CPU": mean("database CPU"),
    WAL: mean("WAL"),
  };
}

async function costSoFar({ site, database }: Access): Promise<Cost> {
  const cpu = await cpuUsed({ site });
  const { rows } = await database.query<{ readonly bytes: string }>(
    "select pg_current_wal_insert_lsn() - '0/0' as bytes",
  );
  return {
    "server CPU": (cpu["server"] ?? 0) * 1_000,
    "database CPU": (cpu["database"] ?? 0) * 1_000,
    WAL: Number(rows[0]?.bytes) / 1_024,
  };
}
