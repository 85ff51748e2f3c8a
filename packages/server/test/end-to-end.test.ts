/** The main job of each API, on a whole server with a real PostgreSQL and a worker of the SDK. */
import assert from "node:assert/strict";
import { before, it } from "node:test";

import { durable, task } from "@baton/sdk";
import { credentials } from "@grpc/grpc-js";

import { MasterServiceClient, SubmitJobRequest } from "../src/compat/gen/conductor/master.ts";
import { suiteCleanup } from "./suite.ts";
import { until } from "./until.ts";
import { aSite } from "./values/a-site.ts";

const inputs: unknown[] = [];
const note = task({ name: "note", run: (input: unknown) => void inputs.push(input) });
const double = task({ name: "double", run: (input: number) => input * 2 });
const order = durable({
  name: "order",
  async run(cents: number, ctx) {
    const price = await ctx.step("price", () => cents + 1);
    await ctx.sleep("wait", "1ms");
    return ctx.call("double", double, price);
  },
});

const cleanup = suiteCleanup();
let site: Awaited<ReturnType<Awaited<ReturnType<typeof aSite>>["start"]>>;
before(async () => {
  site = await (await aSite(cleanup)).start();
  await site.work({ tasks: [note, double], workflows: [order] });
});

/** Posts the body, or gets the path. */
async function http(path: string, body?: object): Promise<string> {
  const post = { method: "POST", headers: { "content-type": "application/json" } };
  const response = await fetch(site.url + path, body && { ...post, body: JSON.stringify(body) });
  const text = await response.text();
  assert.ok(response.ok, text);
  return text;
}

async function json(path: string, body?: object): Promise<Record<string, unknown>> {
  const parsed: Record<string, unknown> = JSON.parse((await http(path, body)) || "{}");
  return parsed;
}

/** Gets the path until its response has this status. */
async function withStatus(path: string, status: string): Promise<Record<string, unknown>> {
  let found: Record<string, unknown> = {};
  await until(async () => (found = await json(path))["status"] === status);
  return found;
}

function defineConductorWorkflow(name: string): Promise<string> {
  const inputParameters = { to: "${workflow.input.to}" };
  return http("/api/metadata/workflow", {
    name,
    version: 1,
    tasks: [{ name, taskReferenceName: name, type: "SIMPLE", inputParameters }],
  });
}

it("runs a job", async () => {
  const job = await site.client.enqueue(double, 21);

  assert.equal(await job.result(), 42);
});

it("fires a schedule", async () => {
  await site.client.schedules.put({
    name: "often",
    task: "note",
    every: { intervalMs: 1_000 },
    input: "tick",
  });

  await until(() => inputs.length > 0);

  assert.equal(inputs[0], "tick");
});

it("runs a graph", async () => {
  await site.client.workflows.put({
    name: "twice",
    steps: {
      first: { task: "double", input: "${input}" },
      second: { task: "double", needs: ["first"], input: "${first.output}" },
    },
    output: "${second.output}",
  });

  const run = await site.client.runs.start("twice", 3);

  assert.equal(await run.result(), 12);
});

it("runs a durable function", async () => {
  const run = await site.client.runs.start(order, 4);

  assert.equal(await run.result(), 10);
});

it("runs a job of proto.MasterService", async (t) => {
  const master = new MasterServiceClient(site.address, credentials.createInsecure());
  t.after(() => master.close());
  const request = SubmitJobRequest.fromPartial({ type: "double", payload: Buffer.from("5") });

  const id = await new Promise<string>((resolve, reject) => {
    master.submitJob(request, (error, response) =>
      error ? reject(error) : resolve(response.jobId),
    );
  });

  assert.equal(await site.client.job(id).result(), 10);
});

it("runs a job of the orchestrator's POST /job", async () => {
  const { job_id: id } = await json("/job", { task: "double", args: ["6"] });

  assert.equal((await withStatus(`/job/${String(id)}`, "completed"))["result"], 12);
});

it("runs a job of the platform's POST /api/jobs", async () => {
  const { job_id: id } = await json("/api/jobs", { name: "double", type: "one-time", payload: 7 });

  assert.equal((await withStatus(`/api/job-status/${String(id)}`, "Completed"))["result"], 14);
});

it("runs a workflow of Conductor on a polling worker", async () => {
  await defineConductorWorkflow("mail");
  const id = await http("/api/workflow/mail", { to: "Ada" });

  const { taskId, inputData } = await withStatus("/api/tasks/poll/mail", "IN_PROGRESS");
  await http("/api/tasks", {
    taskId,
    workflowInstanceId: id,
    status: "COMPLETED",
    outputData: inputData,
  });

  assert.deepEqual((await withStatus(`/api/workflow/${id}`, "COMPLETED"))["output"], { to: "Ada" });
});

it("starts a workflow from scheduleWf", async () => {
  await defineConductorWorkflow("report");

  await http("/api/scheduling/metadata/scheduleWf", {
    wfName: "report",
    wfVersion: 1,
    status: "RUN",
    cronExpression: "* * * * * ?",
    wfInput: { to: "Bob" },
  });

  assert.deepEqual((await withStatus("/api/tasks/poll/report", "IN_PROGRESS"))["inputData"], {
    to: "Bob",
  });
});
