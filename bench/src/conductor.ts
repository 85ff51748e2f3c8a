/**
 * What Conductor's API costs, over HTTP as its SDKs call it: `node --conditions=source bench/src/conductor.ts`. It starts a Baton
 * server on an embedded PostgreSQL. With `--url`, it then gives the same work to that server, such as a real Conductor.
 * Start that one when it is asked for: an idle Conductor takes processor time from Baton.
 */
import { Agent, request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";

import Table from "cli-table3";

import { cpuSeconds } from "./cpu.ts";
import { openHouse, type OwnedHouse } from "./house.ts";
import { percentile } from "./statistics.ts";
import { startServer } from "./systems/baton-server.ts";

const { values } = parseArgs({
  options: {
    url: { type: "string" },
    /** Tasks that are run for the first figure. */
    tasks: { type: "string", default: "20000" },
    /** Tasks of one type that run at the same time. */
    slots: { type: "string", default: "50" },
    /** How often a latency is measured. */
    samples: { type: "string", default: "100" },
    /** Branches of the dynamic fork. */
    branches: { type: "string", default: "1000" },
    /** Shows PostgreSQL's statements for the first figure, and nothing else. */
    statements: { type: "boolean", default: false },
  },
});
const STEPS = 5;
const POLL = "workerid=bench&timeout=5000";

interface Task {
  readonly taskId: string;
  readonly workflowInstanceId: string;
  readonly referenceTaskName: string;
}

const agent = new Agent({ keepAlive: true, maxSockets: 1_000 });
let origin = "";

/** @returns the text of the answer */
async function call(method: string, path: string, body?: unknown): Promise<string> {
  for (;;) {
    try {
      return await callOnce(method, path, body);
    } catch (error) {
      // Under load a real Conductor refuses updates that it takes a moment later.
      if (!String(error).includes('"retryable":true')) throw error;
    }
  }
}

function callOnce(method: string, path: string, body?: unknown): Promise<string> {
  const payload = body === undefined ? undefined : JSON.stringify(body);
  return new Promise((resolve, reject) => {
    const headers = payload === undefined ? {} : { "content-type": "application/json" };
    const sent = request(`${origin}/api${path}`, { method, agent, headers }, (answer) => {
      const chunks: Buffer[] = [];
      answer.on("data", (chunk: Buffer) => chunks.push(chunk));
      answer.once("end", () => {
        const text = Buffer.concat(chunks).toString();
        if ((answer.statusCode ?? 500) < 300) resolve(text);
        else reject(new Error(`${method} ${path} answered ${answer.statusCode}: ${text}`));
      });
    });
    sent.once("error", reject);
    sent.end(payload);
  });
}

/** @param text JSON of a task or of a list of tasks; empty: none */
function tasksIn(text: string): readonly Task[] {
  const answer: unknown = text === "" ? [] : JSON.parse(text);
  return [answer].flat().map((task) => ({
    taskId: memberOf(task, "taskId"),
    workflowInstanceId: memberOf(task, "workflowInstanceId"),
    referenceTaskName: memberOf(task, "referenceTaskName"),
  }));
}

function memberOf(value: unknown, name: string): string {
  const member: unknown =
    typeof value === "object" && value !== null ? Reflect.get(value, name) : undefined;
  return String(member);
}

async function poll(type: string, count = 1): Promise<readonly Task[]> {
  for (;;) {
    const tasks = tasksIn(await call("GET", `/tasks/poll/batch/${type}?${POLL}&count=${count}`));
    if (tasks.length > 0) return tasks;
  }
}

/** @returns the next task of this type, if there is one */
async function complete(task: Task, outputData: object = {}): Promise<Task | undefined> {
  const { taskId, workflowInstanceId } = task;
  const result = { taskId, workflowInstanceId, status: "COMPLETED", outputData, workerId: "bench" };
  return tasksIn(await call("POST", "/tasks/update-v2", result))[0];
}

const simple = (type: string, reference: string): object => ({
  ...{ name: type, taskReferenceName: reference, type: "SIMPLE" },
  inputParameters: { from: "${workflow.input.n}" },
});

async function register(name: string, tasks: readonly object[]): Promise<void> {
  const definition = { name, version: 1, schemaVersion: 2, ownerEmail: "bench@example.com" };
  await call("POST", "/metadata/workflow?overwrite=true", { ...definition, tasks });
}

/** Workflows of five tasks each, run by workers as the JavaScript SDK has them: an update's answer is the next task. */
async function throughput(taskCount: number, slots: number): Promise<number> {
  const steps = Array.from({ length: STEPS }, (_, index) => simple("bench_step", `step${index}`));
  await register("bench_steps", steps);
  const total = Math.ceil(taskCount / STEPS) * STEPS;
  const left = Array.from({ length: total / STEPS }, (_, n) => n);
  const start = async (): Promise<void> => {
    for (let n = left.pop(); n !== undefined; n = left.pop()) {
      await call("POST", "/workflow/bench_steps", { n });
    }
  };
  await Promise.all(Array.from({ length: 20 }, start));
  const now = { done: 0, free: slots };
  const startMs = performance.now();
  const running = new Set<Promise<void>>();
  const run = async (first: Task): Promise<void> => {
    now.free -= 1;
    for (let task: Task | undefined = first; task !== undefined; now.done += 1) {
      task = await complete(task, { ok: true });
    }
    now.free += 1;
  };
  while (now.done < total) {
    if (now.free === 0) {
      await Promise.race(running);
      continue;
    }
    const path = `/tasks/poll/batch/bench_step?workerid=bench&timeout=100&count=${now.free}`;
    const tasks = tasksIn(await call("GET", path));
    for (const task of tasks) {
      const one = run(task).finally(() => running.delete(one));
      running.add(one);
    }
  }
  return total / ((performance.now() - startMs) / 1_000);
}

/** From the update of one task until another client's waiting poll has the next one, in milliseconds. */
async function gaps(sampleCount: number): Promise<readonly number[]> {
  await register("bench_gap", [simple("bench_left", "left"), simple("bench_right", "right")]);
  const found: number[] = [];
  for (let n = 0; n < sampleCount; n += 1) {
    await call("POST", "/workflow/bench_gap", { n });
    const [left] = await poll("bench_left");
    const waiting = poll("bench_right").then(([right]) => ({ right, atMs: performance.now() }));
    await sleep(20);
    const sentMs = performance.now();
    const updated = left && complete(left);
    const { right, atMs } = await waiting;
    found.push(atMs - sentMs);
    await updated;
    if (right !== undefined) await complete(right);
  }
  return found;
}

/** From the update of the last of ten branches until a waiting poll has what follows the JOIN. */
async function joins(sampleCount: number): Promise<readonly number[]> {
  const names = Array.from({ length: 10 }, (_, index) => `branch${index}`);
  await register("bench_join", [
    {
      ...{ name: "fork", taskReferenceName: "fork", type: "FORK_JOIN" },
      forkTasks: names.map((name) => [simple("bench_branch", name)]),
    },
    { name: "join", taskReferenceName: "join", type: "JOIN", joinOn: names },
    simple("bench_after", "after"),
  ]);
  const found: number[] = [];
  for (let n = 0; n < sampleCount; n += 1) {
    await call("POST", "/workflow/bench_join", { n });
    const branches: Task[] = [];
    while (branches.length < names.length) branches.push(...(await poll("bench_branch", 10)));
    const waiting = poll("bench_after").then(([after]) => ({ after, atMs: performance.now() }));
    for (const branch of branches.slice(1)) await complete(branch);
    const sentMs = performance.now();
    const [last] = branches;
    if (last !== undefined) await complete(last);
    const { after, atMs } = await waiting;
    found.push(atMs - sentMs);
    if (after !== undefined) await complete(after);
  }
  return found;
}

/** From the start of a workflow with a dynamic fork until all its branches have run and it is over, in seconds. */
async function dynamicFork(branches: number, slots: number): Promise<number> {
  await register("bench_wide", [
    {
      ...{ name: "fork", taskReferenceName: "fork", type: "FORK_JOIN_DYNAMIC" },
      ...{ dynamicForkTasksParam: "tasks", dynamicForkTasksInputParamName: "inputs" },
      inputParameters: { tasks: "${workflow.input.tasks}", inputs: "${workflow.input.inputs}" },
    },
    { name: "join", taskReferenceName: "join", type: "JOIN" },
  ]);
  const names = Array.from({ length: branches }, (_, index) => `b${index}`);
  const tasks = names.map((name) => simple("bench_wide_branch", name));
  const inputs = Object.fromEntries(names.map((name, n) => [name, { n }]));
  const startMs = performance.now();
  const id = await call("POST", "/workflow/bench_wide", { tasks, inputs });
  const run = { isOver: false };
  const work = async (): Promise<void> => {
    while (!run.isOver) {
      const path = "/tasks/poll/batch/bench_wide_branch?workerid=bench&timeout=100&count=1";
      let [task] = tasksIn(await call("GET", path));
      while (task !== undefined) task = await complete(task);
    }
  };
  const workers = Array.from({ length: slots }, work);
  let seconds = 0;
  while (!run.isOver) {
    const execution: unknown = JSON.parse(await call("GET", `/workflow/${id}/status`));
    seconds = (performance.now() - startMs) / 1_000;
    run.isOver = memberOf(execution, "status") !== "RUNNING";
    if (!run.isOver) await sleep(20);
  }
  await Promise.all(workers);
  return seconds;
}

/** How late a WAIT of 3 s ends, in milliseconds. */
async function lateness(sampleCount: number): Promise<readonly number[]> {
  const wait = { name: "wait", taskReferenceName: "wait", type: "WAIT" };
  await register("bench_wait", [
    { ...wait, inputParameters: { duration: "3 seconds" } },
    simple("bench_waited", "after"),
  ]);
  const found: number[] = [];
  for (let n = 0; n < sampleCount; n += 1) {
    const waiting = poll("bench_waited").then(([after]) => ({ after, atMs: performance.now() }));
    const startMs = performance.now();
    await call("POST", "/workflow/bench_wait", { n });
    const { after, atMs } = await waiting;
    found.push(atMs - startMs - 3_000);
    if (after !== undefined) await complete(after);
  }
  return found;
}

/** CPU seconds and statements of the first figure. */
async function profile(house: OwnedHouse, pid: number): Promise<void> {
  const count = Number(values.tasks);
  await throughput(count / 10, Number(values.slots));
  await house.statements(DATABASE);
  const before = await cpuSeconds(pid);
  const speed = await throughput(count, Number(values.slots));
  const serverUs = (((await cpuSeconds(pid)) - before) * 1e6) / count;
  console.log(`${Math.round(speed)} tasks/s; CPU of the server: ${Math.round(serverUs)} µs a task`);
  for (const { calls, milliseconds, rows, text } of (await house.statements(DATABASE)).slice(
    0,
    25,
  )) {
    const us = Math.round((milliseconds * 1_000) / count);
    console.log(
      `${(calls / count).toFixed(3)} calls a task, ${us} µs, ${rows} rows: ${text.slice(0, 110)}`,
    );
  }
}

/** @returns the figures of the server at `url`, by their headings */
async function measure(url: string): Promise<ReadonlyMap<string, number>> {
  origin = url;
  console.error(`Measuring ${url} as soon as it answers.`);
  while (!(await call("GET", "/metadata/taskdefs").catch(() => ""))) await sleep(1_000);
  const [tasks, slots] = [Number(values.tasks), Number(values.slots)];
  const [samples, branches] = [Number(values.samples), Number(values.branches)];
  await throughput(tasks / 2, slots);
  const figures = new Map([
    ["tasks a second by poll/batch and update-v2", await throughput(tasks, slots)],
  ]);
  const gap = await gaps(samples);
  figures.set("update until the next task is at a waiting poll, p50, ms", percentile(gap, 50));
  figures.set("the same, p99, ms", percentile(gap, 99));
  figures.set(
    "last of 10 branches until the task behind the JOIN, p50, ms",
    percentile(await joins(samples), 50),
  );
  if (branches > 0)
    figures.set(`dynamic fork of ${branches}, s`, await dynamicFork(branches, slots));
  return figures.set("WAIT of 3 s, late by, ms", percentile(await lateness(3), 50));
}

/** @returns no figures with `--statements` */
async function measureBaton(): Promise<ReadonlyMap<string, number>> {
  await using house = await openHouse({ hasStatements: values.statements });
  await using server = await startServer({ DATABASE_URL: await house.createDatabase(DATABASE) });
  if (!values.statements) return await measure(server.origin);
  ({ origin } = server);
  await profile(house, server.pid);
  return new Map();
}

const DATABASE = "conductor";
const baton = await measureBaton();
if (baton.size > 0) {
  const sides = [baton, ...(values.url === undefined ? [] : [await measure(values.url)])];
  const table = new Table({
    head: ["what", "Baton", ...(values.url === undefined ? [] : [values.url])],
  });
  for (const what of baton.keys()) {
    const figures = sides.map((side) => side.get(what) ?? Number.NaN);
    table.push([what, ...figures.map((value) => value.toFixed(value < 100 ? 1 : 0))]);
  }
  console.log(table.toString());
}
agent.destroy();
