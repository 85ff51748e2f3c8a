/** The same calls through each interface, one at a time, with a small and a large input. It shows where one interface lags behind the others. */
import { execFile } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

import { createClient, createWorker, durable, task, type Client } from "@baton/sdk";

import type { Scenario, Turn } from "../scenario.ts";
import { median } from "../statistics.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";

/** The lines of an order. A bulk has one job for each. */
const LINE_COUNTS = { small: 1, large: 4_000 };
/** The programs in Python and Go have the same count. The median leaves out the first, slow calls. */
const SAMPLES = 15;
const CLI_SAMPLES = 3;
const ROOT = join(import.meta.dirname, "../../..");

type Calls = Readonly<Record<string, () => Promise<unknown>>>;
/** @param input the file for its standard input @returns its output */
type Run = (command: readonly string[], input?: string) => Promise<string>;
interface Order {
  readonly lines: readonly object[];
}

const echo = task({ name: "echo", on: "ordered", run: (input: unknown) => input });
const relay = durable({
  name: "relay",
  run: (input: unknown, ctx) => ctx.step("relay", () => input),
});

export const INTERFACES: Scenario = {
  name: "interfaces",
  summary: "the time of common calls through REST, the CLI and the three SDKs",
  systems: [BATON_SYSTEM],
  roundsDefault: 1,
  async run(turn) {
    if (turn.system !== BATON_SYSTEM) return turn.say("Skipped: it takes no baseline.");
    // A run with --baseline loads this scenario in an older checkout, which may lack the two files below. Static imports would fail there.
    const { buildGoProgram } = await import("../../../test/go-environment.ts");
    const { pythonEnvironment } = await import("../../../test/python-environment.ts");
    const programs = {
      Python: [pythonEnvironment(), join(ROOT, "bench/python/calls.py")],
      Go: [await buildGoProgram("./calls", { module: join(ROOT, "bench/go") })],
    };
    await using site = await turn.system.start(turn.house);
    const env = { ...process.env, BATON_ADDRESS: site.target, BATON_URL: site.baton?.origin };
    const run: Run = async ([program = "", ...values], input) => {
      const running = promisify(execFile)(program, values, { env, maxBuffer: Infinity });
      running.child.stdin?.end(input && (await readFile(input)));
      return (await running).stdout;
    };
    const client = createClient({ address: site.target });
    const worker = createWorker({ address: site.target, tasks: [echo], workflows: [relay] });
    await using stack = new AsyncDisposableStack();
    stack.defer(() => worker.stop().finally(() => client.close()));
    await worker.start();
    await client.tasks.put({ name: "idle" });
    for (const [size, length] of Object.entries(LINE_COUNTS)) {
      const record = (row: string, call: string, ms: number): void =>
        turn.record({ name: `${call}, ${size}`, unit: "ms", isLessBetter: true }, ms, row);
      const order = { lines: Array.from({ length }, (_, n) => lineOf(n)) };
      const file = await save(turn, order);
      const job = await client.enqueue(echo, order);
      await job.result();
      for (const [row, calls, samples] of [
        ["TypeScript", sdkCalls(client, order, job.id), SAMPLES],
        ["REST", restCalls(`${env.BATON_URL}/api/v1`, order, job.id), SAMPLES],
        ["CLI", cliCalls(run, file, job.id), CLI_SAMPLES],
      ] as const)
        for (const [name, call] of Object.entries(calls))
          record(row, name, await timed(call, samples));
      for (const [row, program] of Object.entries(programs))
        for (const [, name = "", ms] of (await run([...program, file, job.id])).matchAll(
          /^(.+)\t(.+)$/gm,
        ))
          record(row, name, Number(ms));
    }
  },
};

function lineOf(n: number): object {
  return { id: crypto.randomUUID(), title: `Article number ${n} of the order`, cents: 1_999 + n };
}

/** Writes the order, and beside it its lines as jobs, with the further extension `.jsonl`. */
async function save({ house }: Turn, order: Order): Promise<string> {
  const file = join(await house.createDirectory("interfaces"), "order.json");
  await writeFile(file, JSON.stringify(order));
  await writeFile(
    `${file}.jsonl`,
    order.lines.map((input) => JSON.stringify({ input })).join("\n"),
  );
  return file;
}

async function timed(call: () => Promise<unknown>, samples: number): Promise<number> {
  const times: number[] = [];
  while (times.length < samples) {
    const startMs = performance.now();
    await call();
    times.push(performance.now() - startMs);
  }
  return median(times);
}

/** No worker has the task `idle`, so the jobs of a bulk do not slow the later calls. */
function sdkCalls(client: Client, order: Order, jobId: string): Calls {
  return {
    "job and result": async () => (await client.enqueue(echo, order)).result(),
    "run and result": async () => (await client.runs.start(relay, order)).result(),
    "read a job": () => client.getJob(jobId),
    bulk: () => client.enqueueMany("idle", order.lines),
    emit: () => client.emit("ordered", order),
  };
}

function restCalls(api: string, order: Order, jobId: string): Calls {
  const call = async (path: string, body?: object): Promise<string> => {
    const headers = { "content-type": "application/json" };
    const response = await fetch(
      api + path,
      body && { method: "POST", headers, body: JSON.stringify(body) },
    );
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return response.text();
  };
  const json = async (path: string, body?: object): Promise<Readonly<Record<string, unknown>>> => {
    const value: unknown = JSON.parse(await call(path, body));
    return typeof value === "object" ? { ...value } : {};
  };
  return {
    "job and result": async () => {
      const { id } = await json("/jobs", { task: "echo", input: order });
      return json(`/jobs/${String(id)}/result?waitMs=60000`);
    },
    "run and result": async () => {
      const { runId } = await json("/runs", { workflow: "relay", input: order });
      return call(`/runs/${String(runId)}/events`);
    },
    "read a job": () => json(`/jobs/${jobId}`),
    bulk: () => call("/jobs/bulk", { jobs: order.lines.map((input) => ({ task: "idle", input })) }),
    emit: () => call("/app-events", { name: "ordered", payload: order }),
  };
}

function cliCalls(run: Run, file: string, jobId: string): Calls {
  const cli = [
    process.execPath,
    "--conditions=source",
    join(ROOT, "packages/server/src/cli/baton.ts"),
  ];
  return {
    "job and result": () => run([...cli, "submit", "echo", "--wait", "--input-file", file]),
    "run and result": () => run([...cli, "runs", "start", "relay", "-", "--wait"], file),
    "read a job": () => run([...cli, "status", jobId]),
    bulk: () => run([...cli, "submit", "idle", "--file", `${file}.jsonl`]),
    emit: () => run([...cli, "emit", "ordered", "-"], file),
  };
}
