/** Runs that ask for too much: the server must survive them with a small heap, and go on serving another namespace. */
import { setTimeout as sleep } from "node:timers/promises";

import { createClient, type Client, type WorkflowDefinition } from "@baton/sdk";

import { peakMemoryMib } from "../cpu.ts";
import { Program } from "../program.ts";
import type { Scenario, Turn } from "../scenario.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import { startServer } from "../systems/baton-server.ts";
import { WORKFLOW_PROCESS } from "../workflows/contenders.ts";

const DATABASE = "bench_bounds";
const HEAP_MIB = 512;
/** The sizes below hold for this value of `--jobs`. */
const JOBS_DEFAULT = 100_000;
const ITEMS = 2_000;
const SHARED_CHARACTERS = 800_000;
const GROWTH_MS = 15_000;
const WAIT_MS = 10;
const POLL_MS = 50;
const END_MS_MAX = 600_000;

const FAN_OUT: WorkflowDefinition = {
  name: "fan-out",
  steps: {
    all: {
      each: "${input.ids}",
      task: "noop",
      input: { run: 0, step: "${item}", html: "${input.html}" },
    },
  },
};
const TREE: WorkflowDefinition = {
  name: "tree",
  steps: { a: { workflow: "tree" }, b: { workflow: "tree" }, c: { workflow: "tree" } },
};

type Keep = (name: string, unit: string, value: number) => void;

export const WORKFLOW_BOUNDS: Scenario = {
  name: "workflow-bounds",
  summary: "a fan-out of 1.6 GB and a workflow that calls itself, on a heap of 512 MiB",
  systems: [BATON_SYSTEM],
  roundsDefault: 3,
  async run(turn) {
    const share = turn.options.jobs / JOBS_DEFAULT;
    await measure(turn, "fan-out", (client, keep) => fanOut(client, keep, share, turn));
    await measure(turn, "tree", (client, keep) => cancelTree(client, keep, share));
  },
};

/** Runs `work` on a new server, and records the server's memory and how long another namespace waited. */
async function measure(
  turn: Turn,
  title: string,
  work: (client: Client, keep: Keep) => Promise<void>,
): Promise<void> {
  const keep: Keep = (name, unit, value) => {
    turn.record({ name: `${title}: ${name}`, unit, isLessBetter: true }, value);
    turn.say(`${title}: ${name}: ${value.toFixed(2)} ${unit}`);
  };
  await using stack = new AsyncDisposableStack();
  const url = await turn.house.createDatabase(DATABASE);
  stack.defer(() => turn.house.dropDatabase(DATABASE));
  const { address, pid } = stack.use(
    await startServer({ DATABASE_URL: url, NODE_OPTIONS: `--max-old-space-size=${HEAP_MIB}` }),
  );
  await stack.use(new Program(WORKFLOW_PROCESS, ["graphs", address], () => undefined)).ready;
  const open = (namespace: string): Client =>
    stack.adopt(createClient({ address, namespace, timeoutMs: END_MS_MAX }), (own) => own.close());
  const other = open("other");
  await other.workflows.put({ name: "wait", steps: { short: { wait: { forMs: WAIT_MS } } } });
  await visit(other);

  const over = new AbortController();
  const visits: Visit[] = [];
  const visitAll = async (): Promise<void> => {
    for (; !over.signal.aborted; await sleep(POLL_MS)) visits.push(await visit(other));
  };
  await Promise.all([visitAll(), work(open("default"), keep).finally(() => over.abort())]);
  keep("longest call of another namespace", "ms", Math.max(...visits.map((one) => one.callMs)));
  keep("longest delay of its 10 ms wait", "ms", Math.max(...visits.map((one) => one.delayMs)));
  keep("peak memory of the server", "MiB", await peakMemoryMib(pid));
}

interface Visit {
  /** Until the start of a run was acknowledged. */
  readonly callMs: number;
  /** How much longer than its wait the run took. */
  readonly delayMs: number;
}

async function visit(client: Client): Promise<Visit> {
  const startMs = performance.now();
  const { id } = await client.runs.start("wait");
  const callMs = performance.now() - startMs;
  const { startedAt, finishedAt } = await client.runs.wait(id, { timeoutMs: END_MS_MAX });
  return { callMs, delayMs: Number(finishedAt) - Number(startedAt) - WAIT_MS };
}

async function fanOut(client: Client, keep: Keep, share: number, turn: Turn): Promise<void> {
  const ids = Array.from({ length: Math.ceil(ITEMS * share) }, (_, id) => id);
  const input = { ids, html: "x".repeat(SHARED_CHARACTERS) };
  const startMs = performance.now();
  await client.runs.start({ definition: FAN_OUT }, input);
  await untilEnded(client);
  keep("until it has ended", "s", (performance.now() - startMs) / 1_000);
  for await (const { state, error } of client.runs.list()) {
    turn.say(`fan-out: ${state}${error === undefined ? "" : ` with ${error.code}`}`);
  }
}

async function cancelTree(client: Client, keep: Keep, share: number): Promise<void> {
  await client.workflows.put(TREE);
  const { id } = await client.runs.start(TREE.name);
  await sleep(GROWTH_MS * share);
  const cancelMs = Date.now();
  await client.runs.cancel(id);
  await untilEnded(client);
  keep("from cancel until all runs have ended", "s", (Date.now() - cancelMs) / 1_000);
  const starts = await Array.fromAsync(client.runs.list(), (run) => run.startedAt.getTime());
  const lastMs = starts.reduce((last, atMs) => Math.max(last, atMs), cancelMs);
  keep("from cancel until the last start of a run", "s", (lastMs - cancelMs) / 1_000);
  keep("size", "runs", starts.length);
}

async function untilEnded({ runs }: Client): Promise<void> {
  const signal = AbortSignal.timeout(END_MS_MAX);
  while ((await Array.fromAsync(runs.list({ states: ["running"] }, { limit: 1 }))).length > 0) {
    await sleep(POLL_MS, undefined, { signal });
  }
}
