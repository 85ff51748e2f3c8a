/** Two namespaces on one server that use the same names, and ways to call the server as one of them. */
import { randomBytes } from "node:crypto";

import type { FastifyInstance } from "fastify";
import { type Client, Metadata } from "@grpc/grpc-js";

import type { Operations } from "../../src/app/operations.ts";
import type { App } from "../../src/app/start-app.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import { aPlayedWorker, refOf } from "../an-engine.ts";
import { present } from "../engine/a-job.ts";
import type { UnaryDefinition } from "../grpc.ts";

export interface Tenant {
  readonly namespace: string;
  /** What its calls show. Absent: nothing. */
  readonly authorization?: string | undefined;
  readonly operations: Operations;
}

/** A namespace with something of everything. */
export interface BusyTenant extends Tenant {
  readonly workerId: string;
  readonly queuedId: string;
  readonly runningId: string;
  readonly deadId: string;
  readonly bulkChangeId: string;
  readonly runIds: Readonly<Record<"waiting" | "paused" | "failed" | "approving", string>>;
}

/** Stands in every text that the busy tenant gives the server. */
export const SECRET = "nobody else may read this";
/** Of the busy tenant's queued job. */
export const KEYS = { idempotencyKey: "same-key", uniqueKey: "same-key" };

export async function twoNamespaces(
  engine: App,
): Promise<{ readonly mine: Tenant; readonly theirs: BusyTenant }> {
  const suffix = randomBytes(4).toString("hex");
  const enter = async (namespace: string): Promise<Tenant> => ({
    namespace,
    operations: await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace),
  });
  await (await enter(`mine-${suffix}`)).operations.taskPut({ name: "t" });
  return {
    mine: await enter(`mine-${suffix}`),
    theirs: await aBusyTenant(engine, `theirs-${suffix}`),
  };
}

async function aBusyTenant(engine: App, namespace: string): Promise<BusyTenant> {
  const worker = await aPlayedWorker(engine, {
    namespace,
    tasks: [{ name: "t", description: SECRET }],
    queues: ["q"],
    slots: 1,
  });
  const operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace);
  const submit = async (keys = {}): Promise<string> => {
    const job = { task: "t", queue: "q", input: JSON.stringify(SECRET), maxAttempts: 1, ...keys };
    return present((await operations.submit([job]))[0]).jobId;
  };
  const deadId = await submit();
  const fence = refOf(await worker.job());
  const line = {
    ...fence,
    at: new Date(),
    level: "info",
    message: SECRET,
    fields: undefined,
  } as const;
  await worker.connection.logs([line]);
  const error = { code: "failed", message: SECRET };
  await worker.connection.outcomes([{ ...fence, kind: "failed", error, durationMs: 1 }]);
  const runningId = await submit();
  await worker.job();
  const queuedId = await submit(KEYS);
  await operations.queuePause("paused", SECRET);
  await haveSchedules(operations);
  await haveChannels(operations);
  await operations.limitPut({ name: "their-limit", task: "other", count: 1, key: SECRET });
  await operations.secretPut({ name: "their-secret", value: SECRET });
  const { id: bulkChangeId } = await operations.bulkCancel({ queue: "none" }, SECRET);
  const refusal = { name: "their-refused-worker", code: "worker_id_in_use", message: SECRET };
  await operations.workerRefuse(refusal);
  const schema = { name: "their-schema", version: 1 };
  await operations.recordPut({ kind: "schema", ...schema, value: schema });
  const runIds = await haveRuns(operations);
  const jobIds = { queuedId, runningId, deadId };
  return { namespace, operations, workerId: worker.instance, ...jobIds, bulkChangeId, runIds };
}

/** A workflow whose runs wait for a signal, and one that fails at once. */
async function haveRuns(operations: Operations): Promise<BusyTenant["runIds"]> {
  const steps = { wait: { wait: { signal: "go" } } };
  await operations.workflowPut({ name: "w", description: SECRET, steps });
  const start = async (): Promise<string> => {
    const request = { workflow: "w", input: JSON.stringify(SECRET), correlationId: SECRET };
    return (await operations.runStart(request)).runId;
  };
  const waiting = await start();
  const paused = await start();
  await operations.runPause(paused, SECRET);
  const approval = { name: "approving", steps: { approve: { approval: {} } } };
  const approving = await operations.runStart({ definition: approval, input: "null" });
  const failing = { end: { end: { state: "failed", reason: SECRET } } };
  const definition = { name: "failing", steps: failing };
  const request = { definition, input: "null", correlationId: SECRET };
  return {
    waiting,
    paused,
    approving: approving.runId,
    failed: (await operations.runStart(request)).runId,
  };
}

/** A schedule, a paused one and a calendar, which tick only in years to come, and one tick that was requested. */
async function haveSchedules(operations: Operations): Promise<void> {
  const rule = { cron: "0 0 1 1 *", startAt: "2090-01-01T00:00:00Z" };
  const job = { task: "t", queue: "q", input: JSON.stringify(SECRET) };
  await operations.schedulePut({ name: "s", description: SECRET, rule, job });
  await operations.schedulePut({ name: "paused", rule, job });
  await operations.schedulePause("paused", { reason: SECRET, until: undefined });
  await operations.calendarPut({ name: "c", dates: ["2090-12-25"] });
  const { jobId } = await operations.scheduleRun("s");
  await operations.cancel(jobId, undefined);
}

/** A channel, a rule and a message. */
async function haveChannels(operations: Operations): Promise<void> {
  const secret = `whsec_${randomBytes(24).toString("base64")}`;
  const url = "http://127.0.0.1/";
  await operations.channelApply({
    channels: [{ name: "hook", kind: "webhook", url, secret }],
    rules: [{ name: "r", events: ["job_succeeded"], tasks: ["other"], channels: ["hook"] }],
  });
  await operations.channelTest("hook");
}

/** Everything that a namespace has, as text. */
export async function contentsOf({ operations }: Tenant): Promise<string> {
  const [jobs, queues, tasks, workers, ...others] = await Promise.all([
    operations.jobList({ includePayloads: true }),
    operations.queueList(),
    operations.taskList(),
    operations.workerList(),
    operations.scheduleList({}),
    operations.calendarList(),
    operations.channelList(),
    operations.secretList(),
    operations.refusalList(),
    operations.limitList(),
    operations.recordList("schema"),
    operations.workflowList({}),
    operations.runList({}),
    // Their progress moves by itself.
    operations.bulkList().then((changes) => changes.map(({ id }) => id)),
  ]);
  // Moves by itself: when a worker was seen, and why a job waits.
  const seen = workers.map((worker) => ({ ...worker, seenAt: undefined }));
  const items = jobs.items.map((job) => ({ ...job, holds: undefined }));
  return textOf([items, queues, tasks, seen, others]);
}

/** Calls a route of the HTTP server. @returns the body of the answer */
export async function callRest(
  app: FastifyInstance,
  { namespace, authorization }: Tenant,
  method: "GET" | "POST" | "PUT" | "DELETE",
  url: string,
  body?: object,
): Promise<string> {
  const headers = {
    "baton-namespace": namespace,
    ...(authorization !== undefined && { authorization }),
  };
  return (await app.inject({ method, url, headers, ...(body && { payload: body }) })).body;
}

/** Calls a unary method. @returns the answer or the error's message */
export function callUnary<Request, Response>(
  client: Client,
  tenant: Tenant,
  method: UnaryDefinition<Request, Response>,
  request: Request,
): Promise<string> {
  const { path, requestSerialize, responseDeserialize } = method;
  return new Promise((resolve) => {
    client.makeUnaryRequest(
      path,
      requestSerialize,
      responseDeserialize,
      request,
      metadataOf(tenant),
      (error, response) => resolve(error?.message ?? textOf(response)),
    );
  });
}

export function metadataOf({ namespace, authorization }: Tenant): Metadata {
  const metadata = new Metadata();
  metadata.set("baton-namespace", namespace);
  if (authorization !== undefined) metadata.set("authorization", authorization);
  return metadata;
}

/** JSON with bytes as text. */
export function textOf(value: unknown): string {
  return JSON.stringify(readable(value));
}

function readable(value: unknown): unknown {
  if (Buffer.isBuffer(value)) return value.toString();
  if (value instanceof Date || typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(readable);
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, readable(item)]));
}
