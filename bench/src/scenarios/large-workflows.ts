/** Workflows that are wide, long or many: what must not get slower with its size. */
import { setTimeout as sleep } from "node:timers/promises";

import { createClient, type Client, type WorkflowDefinition } from "@baton/sdk";

import { cpuSince, cpuUsed } from "../cpu.ts";
import { Program } from "../program.ts";
import type { Scenario } from "../scenario.ts";
import { percentile } from "../statistics.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import type { Site } from "../systems/system.ts";
import { untilRunsEnded } from "../workflows/baton-workflows.ts";
import { WORKFLOW_PROCESS } from "../workflows/contenders.ts";

const RUNS_PER_CALL = 1_000;
/** Time to start all runs before their waits end. */
const LEAD_MS = 6_000;
const SETTLE_MS = 5_000;
const WATCH_MS = 15_000;

export const LARGE_WORKFLOWS: Scenario = {
  name: "large-workflows",
  summary: "forks of 10,000, a chain of 1,000 steps, 10,000 waits, and runs that wait",
  systems: [BATON_SYSTEM],
  roundsDefault: 3,
  async run(turn) {
    const record = (name: string, unit: string, value = Number.NaN): void => {
      turn.record({ name, unit, isLessBetter: true }, value);
      turn.say(`${name}: ${value.toFixed(2)} ${unit}`);
    };
    await using site = await turn.system.start(turn.house);
    await using program = new Program(WORKFLOW_PROCESS, ["graphs", site.target], () => undefined);
    await program.ready;
    using stack = new DisposableStack();
    const client = stack.adopt(createClient({ address: site.target }), (own) => own.close());
    await program.ask("many", { steps: 5, runs: 2_000 });

    const fork = await program.ask("fork", { branches: 10_000 });
    record("fork of 10,000", "s", fork.get("seconds")?.[0]);
    const gaps = (await program.ask("gaps", { steps: 1_000, runs: 1 })).get("ms") ?? [];
    const growth = percentile(gaps.slice(-100), 50) / percentile(gaps.slice(0, 100), 50);
    record("chain of 1,000, last 100 steps to first 100", "×", growth);
    record("10,000 waits due at once", "s", await secondsForWaits(client, 10_000));
    record("fork of 5,000 sub-runs", "s", await secondsForSubRuns(client, 5_000));
    record("10,000 runs, 20 at a time", "s", await secondsBehindLimit(client, 10_000, 20));
    record("idle without runs", "% of a core", await idlePercent(site));
    await start(client, { name: "signal", steps: { go: { wait: { signal: "go" } } } }, 100_000);
    record("idle with 100,000 runs that wait", "% of a core", await idlePercent(site));
  },
};

/** From the instant at which all waits are due until their runs have ended. */
async function secondsForWaits(client: Client, count: number): Promise<number> {
  const dueMs = Date.now() + LEAD_MS;
  const wait = { until: new Date(dueMs).toISOString() };
  await start(client, { name: "due", steps: { pause: { wait } } }, count);
  await sleep(dueMs - Date.now());
  await untilRunsEnded(client);
  return (Date.now() - dueMs) / 1_000;
}

const STEP = { task: "noop", input: { run: 0, step: 0 } };

async function secondsForSubRuns(client: Client, count: number): Promise<number> {
  await client.workflows.put({ name: "child", steps: { only: STEP } });
  const steps = { children: { workflow: "child", each: "${input.items}", input: {} } };
  const items = Array.from({ length: count }, () => 0);
  return secondsOf(client, () => start(client, { name: "parent", steps }, 1, { items }));
}

function secondsBehindLimit(client: Client, runs: number, count: number): Promise<number> {
  const definition = { name: "limited", limit: { count }, steps: { only: STEP } };
  return secondsOf(client, () => start(client, definition, runs));
}

async function secondsOf(client: Client, startRuns: () => Promise<void>): Promise<number> {
  const startMs = performance.now();
  await startRuns();
  await untilRunsEnded(client);
  return (performance.now() - startMs) / 1_000;
}

async function start(
  client: Client,
  definition: WorkflowDefinition,
  count: number,
  input: object = {},
): Promise<void> {
  await client.workflows.put(definition);
  for (let left = count; left > 0; left -= RUNS_PER_CALL) {
    const inputs = Array.from({ length: Math.min(left, RUNS_PER_CALL) }, () => input);
    await client.runs.startMany(definition.name, inputs);
  }
}

/** CPU of server and PostgreSQL. */
async function idlePercent(site: Site): Promise<number> {
  await sleep(SETTLE_MS);
  const before = await cpuUsed({ site });
  await sleep(WATCH_MS);
  const { server = 0, database = 0 } = await cpuSince({ site }, before);
  return ((server + database) / (WATCH_MS / 1_000)) * 100;
}
