/**
 * How a cluster gets over deaths: `node --conditions=source bench/src/survival.ts`. It starts clusters of its own, kills their
 * processes under load, and prints what callers and jobs noticed. `--only` chooses measurements.
 */
import { execFileSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";

import { createClient, type Client } from "@baton/sdk";
import Table from "cli-table3";

import { onFreePorts, usualPlan } from "../../packages/server/src/local-cluster/cluster-plan.ts";
import {
  startCluster,
  stopCluster,
} from "../../packages/server/src/local-cluster/local-cluster.ts";
import { JournalReader, type JournalEntry } from "../../packages/torture/src/journal.ts";
import { LOAD_TASK, type LoadInput } from "../../packages/torture/src/load-job.ts";
import { openTortureSite, type TortureSite } from "../../packages/torture/src/torture-site.ts";
import { torture } from "../../packages/torture/src/torture.ts";
import { percentile } from "./statistics.ts";

const { values } = parseArgs({
  options: {
    /** Names of measurements, separated by commas. */
    only: { type: "string", default: "server-under-load,server-with-jobs,worker,database" },
    kills: { type: "string", default: "50" },
    /** Jobs per second while servers are killed. */
    rate: { type: "string", default: "1000" },
  },
});

/** A cluster starts its processes by the file of the command that it is part of. */
process.argv[1] = path.join(import.meta.dirname, "../../packages/server/src/cli/baton.ts");

type Row = readonly [what: string, figure: string];

const PROBE_MS = 20;
const SLOW_MS = 1_000;
const PROBE_TASK = "survival-probe";
const JOB_MS = 20_000;
const WAIT_MS_MAX = 120_000;

const MEASUREMENTS: Readonly<Record<string, () => Promise<readonly Row[]>>> = {
  "server-under-load": () => withSite(killServersUnderLoad),
  "server-with-jobs": () => withSite(killServerWithJobs),
  worker: () => withSite(killWorker),
  database: killPrimary,
};

const table = new Table({ head: ["what", "figure"] });
for (const name of values.only.split(",")) {
  const measure = MEASUREMENTS[name];
  if (measure === undefined) throw new Error(`There are: ${Object.keys(MEASUREMENTS).join(", ")}`);
  console.error(`${new Date().toISOString()} ${name}`);
  for (const row of await measure()) table.push([...row]);
}
console.log(table.toString());

async function withSite(
  measure: (site: TortureSite, client: Client) => Promise<readonly Row[]>,
): Promise<readonly Row[]> {
  const site = await openTortureSite(undefined);
  const client = createClient({ address: site.address, timeoutMs: 60_000 });
  try {
    return await measure(site, client);
  } finally {
    client.close();
    await site.stop(false);
  }
}

async function killServersUnderLoad(site: TortureSite, client: Client): Promise<readonly Row[]> {
  const over = new AbortController();
  let overAtMs = 0;
  over.signal.addEventListener("abort", () => (overAtMs = performance.now()));
  const kills: { readonly name: string; readonly atMs: number }[] = [];
  const { victims } = site;
  // No worker runs its jobs.
  await client.tasks.put({ name: PROBE_TASK });
  const probes = site.address.split(",").map((address) => probe(address, over.signal));
  const journals = new JournalReader(site.journals);
  const verdict = await torture({
    client,
    victims: {
      ...victims,
      signal: async (name, signal) => {
        console.error(`killing ${site.address.split(",")[victims.servers.indexOf(name)]}`);
        kills.push({ name, atMs: performance.now() });
        await victims.signal(name, signal);
      },
    },
    journals,
    only: "kill a server",
    seed: Date.now() % 1_000_000,
    durationMs: Number.POSITIVE_INFINITY,
    faultsMax: Number(values.kills),
    ratePerSecond: Number(values.rate),
    say: (text) => {
      console.error(text);
      // The faults are over.
      if (text.startsWith("waiting")) over.abort();
    },
  });
  journals.close();
  const answers = await Promise.all(probes);
  const gaps = kills.flatMap(({ name, atMs }, number) => {
    const toMs = kills[number + 1]?.atMs ?? overAtMs;
    return answers
      .filter((_, index) => victims.servers[index] !== name)
      .map((answered) => longestGap(answered, atMs, toMs));
  });
  for (const violation of verdict.violations.slice(0, 20)) console.error(violation);
  return [
    [
      `${kills.length} servers killed under ${values.rate} jobs/s: longest time without a submit through each other server`,
      spread(gaps),
    ],
    [
      `… lost, doubled or out of order of ${verdict.acceptedCount} jobs, ${verdict.runCount} runs, ${verdict.tickCount} ticks`,
      String(verdict.violations.length),
    ],
  ];
}

/** Submits through one server, and notes when it succeeded. Tells of calls that fail or are slow. */
async function probe(address: string, signal: AbortSignal): Promise<readonly number[]> {
  const client = createClient({ address, timeoutMs: WAIT_MS_MAX });
  const answeredAtMs: number[] = [];
  while (!signal.aborted) {
    const sentAtMs = performance.now();
    const failure = await client.enqueue(PROBE_TASK).then(() => undefined, String);
    if (failure === undefined) answeredAtMs.push(performance.now());
    const tookMs = performance.now() - sentAtMs;
    if (failure !== undefined || tookMs > SLOW_MS) {
      console.error(`${address} after ${ms(tookMs)}: ${failure ?? "accepted"}`);
    }
    await sleep(PROBE_MS);
  }
  client.close();
  return answeredAtMs;
}

function longestGap(answers: readonly number[], fromMs: number, toMs: number): number {
  const within = [fromMs, ...answers.filter((atMs) => atMs > fromMs && atMs < toMs), toMs];
  return Math.max(...within.slice(1).map((atMs, index) => atMs - (within[index] ?? atMs)));
}

async function killServerWithJobs(site: TortureSite, client: Client): Promise<readonly Row[]> {
  const [victim = "", ...others] = site.victims.servers;
  const journals = new JournalReader(site.journals);
  for (const server of others) await client.drainServer(server);
  await until(async () => (await workersOf(client, victim)) === site.victims.workers.length);
  const before = await startJobs(client, journals, 500);
  for (const server of others) await client.undrainServer(server);
  const killedAtMs = Date.now();
  await site.victims.signal(victim, "SIGKILL");
  const after = await untilEnded(client, journals);
  journals.close();
  const again = restarts([...before, ...after], killedAtMs);
  const keptCount = 500 - again.length;
  return [
    [
      "server with 500 running attempts killed: attempts that go on",
      `${((100 * keptCount) / 500).toFixed(1)} %`,
    ],
    ["… the others run again", again.length === 0 ? "none" : ms(Math.max(...again))],
  ];
}

async function killWorker(site: TortureSite, client: Client): Promise<readonly Row[]> {
  const journals = new JournalReader(site.journals);
  const before = await startJobs(client, journals, 300);
  const [victim = ""] = site.victims.workers;
  const killedAtMs = Date.now();
  await site.victims.signal(victim, "SIGKILL");
  const again = restarts([...before, ...(await untilEnded(client, journals))], killedAtMs);
  journals.close();
  return [
    [
      `worker with ${again.length} running attempts killed: they run again`,
      again.length === 0
        ? "none"
        : `p50 ${ms(percentile(again, 50))}, p99 ${ms(percentile(again, 99))}`,
    ],
  ];
}

async function workersOf(client: Client, server: string): Promise<number> {
  const workers = await client.workers();
  return workers.filter((worker) => worker.server === server && worker.state === "active").length;
}

/** Resolves when handlers of all jobs have begun. */
async function startJobs(
  client: Client,
  journals: JournalReader,
  count: number,
): Promise<readonly JournalEntry[]> {
  const inputs = Array.from({ length: count }, (_, number): LoadInput => {
    return { number, durationMs: JOB_MS, isFailingOnce: false };
  });
  await client.enqueueMany(LOAD_TASK, inputs);
  const entries: JournalEntry[] = [];
  await until(async () => {
    entries.push(...journals.read());
    return entries.filter(({ kind }) => kind === "started").length === count;
  });
  return entries;
}

async function untilEnded(
  client: Client,
  journals: JournalReader,
): Promise<readonly JournalEntry[]> {
  await until(async () => {
    const states = ["queued", "running", "scheduled"] as const;
    const page = await client.listJobs({ task: LOAD_TASK, states }, { limit: 1 });
    return page.jobs.length === 0;
  });
  return journals.read();
}

/** How long after the kill each second attempt began. */
function restarts(journal: readonly JournalEntry[], killedAtMs: number): readonly number[] {
  return journal
    .filter(({ kind, attempt }) => kind === "started" && attempt > 1)
    .map(({ atMs }) => atMs - killedAtMs);
}

/** Kills a primary PostgreSQL with its Patroni, and looks at when its key in etcd expires and when submits work again. */
async function killPrimary(): Promise<readonly Row[]> {
  const directory = await mkdtemp(path.join(tmpdir(), "baton-survival-"));
  execFileSync("chmod", ["711", directory]);
  const plan = await onFreePorts(usualPlan({ serverCount: 3, workerCount: 1, databaseCount: 3 }));
  const address = plan.servers.map(({ grpcPort }) => `127.0.0.1:${grpcPort}`).join(",");
  const client = createClient({ address, timeoutMs: 2_000 });
  try {
    const processes = await startCluster({
      directory,
      plan,
      databaseUrl: undefined,
      taskFiles: [],
      onStep: (step) => console.error(step),
    });
    const accepted = [await client.enqueue("echo", 0)];
    const primary = processes.find(({ places }) => places.includes("primary"));
    if (primary?.pid === undefined || primary.databasePid === undefined) {
      throw new Error("No PostgreSQL is the primary.");
    }
    const etcds = plan.databases.map(({ etcdPort }) => `http://127.0.0.1:${etcdPort}`);
    const killedAtMs = performance.now();
    process.kill(primary.pid, "SIGKILL");
    process.kill(primary.databasePid, "SIGKILL");
    const expired = until(async () => (await leaderIn(etcds)) !== primary.name).then(() =>
      performance.now(),
    );
    // What was sent before PostgreSQL was gone may still be answered.
    await sleep(1_000);
    await until(async () => {
      const job = await client.enqueue("echo", 1).catch(() => undefined);
      if (job !== undefined) accepted.push(job);
      return job !== undefined;
    });
    const backAtMs = performance.now();
    for (const job of accepted) await client.job(job.id).result({ timeoutMs: WAIT_MS_MAX });
    return [
      [
        `primary killed with its Patroni: submits work again ${ms(backAtMs - killedAtMs)} later, after its key in etcd expired`,
        ms(Math.max(0, backAtMs - (await expired))),
      ],
    ];
  } finally {
    client.close();
    await stopCluster(directory, () => undefined);
    await rm(directory, { recursive: true, force: true });
  }
}

/** The name in Patroni's leader key; undefined while there is none. */
async function leaderIn(etcds: readonly string[]): Promise<string | undefined> {
  const key = Buffer.from("/service/baton/leader").toString("base64");
  for (const url of etcds) {
    try {
      const answer = await fetch(`${url}/v3/kv/range`, {
        method: "POST",
        body: JSON.stringify({ key }),
        signal: AbortSignal.timeout(1_000),
      });
      const text = await answer.text();
      const value = /"value":"([^"]+)"/.exec(text)?.[1];
      return value === undefined ? undefined : Buffer.from(value, "base64").toString();
    } catch {
      // Another one may answer.
    }
  }
  return undefined;
}

async function until(isReached: () => Promise<boolean>): Promise<void> {
  const deadlineMs = performance.now() + WAIT_MS_MAX;
  while (!(await isReached())) {
    if (performance.now() > deadlineMs) throw new Error("It takes too long.");
    await sleep(50);
  }
}

function spread(times: readonly number[]): string {
  if (times.length === 0) return "none";
  return `p50 ${ms(percentile(times, 50))}, p90 ${ms(percentile(times, 90))}, most ${ms(percentile(times, 100))}`;
}

function ms(value: number): string {
  return value < 1_000 ? `${Math.round(value)} ms` : `${(value / 1_000).toFixed(1)} s`;
}
