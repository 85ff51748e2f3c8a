/** Two namespaces on one server that use the same names. */
import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";

import { gapBegin, gapEnd, missedInsert } from "../../src/app-events/store/gap.ts";
import { gapInsert } from "../../src/schedules/store/inactive-schedule.ts";
import type { Operations } from "../../src/app/operations.ts";
import type { App } from "../../src/app/start-app.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import { startExecution } from "../../src/compat/conductor/routes/executions.ts";
import type { Db } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import type { AttemptRef } from "../../src/engine/jobs/domain/job.ts";
import { namespaceFind } from "../../src/engine/jobs/store/namespace.ts";
import { undeliveredKeep } from "../../src/engine/background/store/undelivered.ts";
import { aPlayedWorker, refOf, type PlayedWorker } from "../an-engine.ts";
import { present } from "../engine/a-job.ts";
import { until } from "../until.ts";
import { marker, markerJson, type MarkerName } from "./markers.ts";

export interface Tenant {
  readonly namespace: string;
  /** What its calls show. Absent: nothing. */
  readonly authorization?: string | undefined;
  readonly operations: Operations;
}

/** A namespace with something of everything. */
export interface BusyTenant extends Tenant {
  readonly workerId: string;
  /** Without it, the worker is lost after ten minutes. */
  readonly heartbeat: () => void;
  /** Trips the breaker of the key `k` of a limit of steps named `api`. */
  readonly tripBreaker: () => Promise<unknown>;
  readonly queuedId: string;
  readonly runningId: string;
  readonly deadId: string;
  readonly valueId: string;
  readonly undeliveredId: string;
  readonly subscriptionId: string;
  /** Of its error. */
  readonly fingerprint: string;
  readonly bulkChangeId: string;
  readonly runIds: Readonly<
    Record<"waiting" | "paused" | "failed" | "approving" | "unresolved", string>
  >;
  /** Of the step of the run `unresolved`. */
  readonly unresolvedKey: string;
  /** Of an execution of Conductor whose first task is a WAIT with a line of log. */
  readonly executionId: string;
  /** Of the run that waits for approval. */
  readonly approvalToken: string;
  /** The name of a schedule. */
  readonly schedule: string;
  /** Of what a call's `renew` has made, and of Conductor's execution, task and schedule. */
  readonly ids: Readonly<
    Partial<Record<"made" | "execution" | "task" | "schedule" | "jobWithoutRun", string>>
  >;
}

/** Stands in every text that the busy tenant gives the server. */
export const SECRET = "nobody else may read this";
/** Of the busy tenant's queued job. */
export const KEYS = { idempotencyKey: "same-key", uniqueKey: "same-key" };

/** A text of the busy tenant that also tells what kind of data it is. */
export function marked(name: MarkerName): string {
  return `${SECRET} ${marker(name)}`;
}

/** @param hookUrl of their channel; the default is for an engine that sends nothing */
export async function twoNamespaces(
  { engine, db }: { readonly engine: App; readonly db: Db },
  hookUrl = "http://127.0.0.1/",
): Promise<{ readonly mine: Tenant; readonly theirs: BusyTenant }> {
  const suffix = randomBytes(4).toString("hex");
  const enter = async (namespace: string): Promise<Tenant> => ({
    namespace,
    operations: await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace),
  });
  await (await enter(`mine-${suffix}`)).operations.taskPut({ name: "t" });
  return {
    mine: await enter(`mine-${suffix}`),
    theirs: await aBusyTenant({ engine, db }, `theirs-${suffix}`, hookUrl),
  };
}

async function aBusyTenant(
  { engine, db }: Parameters<typeof twoNamespaces>[0],
  namespace: string,
  hookUrl: string,
): Promise<BusyTenant> {
  const worker = await aPlayedWorker(engine, {
    namespace,
    tasks: [{ name: "t", description: SECRET }, { name: "overridden" }],
    manifest: {
      source: "shop",
      version: "1",
      codeVersion: "",
      origin: "whole",
      prunes: [],
      declarations: [],
    },
    queues: ["q"],
    slots: 1,
  });
  const operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace);
  for (const name of ["overridden", "unused"])
    await operations.taskPut({ name, description: SECRET });
  const submit = async (keys = {}): Promise<string> => {
    const input = JSON.stringify(marked("jobInput"));
    const job = { task: "t", queue: "q", input, maxAttempts: 1, ...keys };
    return present((await operations.submit([job]))[0]).jobId;
  };
  await operations.limitPut({ name: "their-order", key: "${tags.account}", ordered: true });
  const deadId = await submit({ tags: ["account:1"] });
  const fence = refOf(await worker.job());
  const line = {
    ...fence,
    at: new Date(),
    level: "info",
    message: marked("logMessage"),
    fields: JSON.stringify({ field: marked("logFields") }),
  } as const;
  await worker.connection.logs([line]);
  const error = { code: "failed", message: marked("errorMessage") };
  await worker.connection.outcomes([{ ...fence, kind: "failed", error, durationMs: 1 }]);
  const runningId = await submit();
  const value = JSON.stringify(marked("jobProgress"));
  const running = refOf(await worker.job());
  worker.connection.progress([{ ...running, value }]);
  const checkpoint = Buffer.from(JSON.stringify(marked("jobCheckpoint")));
  await operations.jobCheckpointSave({ ...running, sequence: 1, checkpoint });
  await until(async () => (await operations.jobGet(runningId)).progress !== undefined);
  const queuedId = await submit(KEYS);
  const valueId = randomUUID();
  await operations.valuePartPut({ id: valueId, index: 0, data: Buffer.from(marked("valuePart")) });
  await operations.queuePause("paused", SECRET);
  await haveSchedules(operations);
  await haveChannels(operations, hookUrl);
  await operations.limitPut({ name: "their-limit", task: "other", count: 1, key: SECRET });
  await operations.secretPut({ name: "their-secret", value: marked("secretValue"), tasks: [] });
  await haveWebhook(operations);
  const subscriptionId = await haveAppEvent(operations);
  await haveMissedEvent(db, namespace, subscriptionId);
  const missedTick = { fromMs: 1_000, toMs: 2_000, tickCount: 1, replacement: null };
  await gapInsert(db, (await operations.scheduleGet("s")).id, [missedTick]);
  await operations.appEventEmit({ ...DELETABLE, payload: "null" });
  await operations.currentVersionSet("shop", "1");
  // A share to abort. It belongs to a second application, because it would keep the current version of the first from changing.
  await db.query(sql`
    insert into baton.manifest_choice (namespace_id, source, version, chosen_by)
    select id, 'blog', '1', 'ada' from baton.namespace where name = ${namespace}`);
  await operations.shareSet("blog", "2", 5);
  await undeliveredKeep(db, {
    loop: "theirs",
    item: "message 1",
    of: { name: namespace },
    error: marked("jobInput"),
    content: 1,
    preview: marked("jobInput"),
  });
  const { id: bulkChangeId } = await operations.bulkCancel({ queue: "none" }, SECRET);
  const refusal = { name: "their-refused-worker", code: "worker_id_in_use", message: SECRET };
  await operations.workerRefuse(refusal);
  const schema = { name: "their-schema", version: 1 };
  await operations.recordPut({ kind: "schema", ...schema, value: schema });
  await haveWorkflow(operations);
  const runIds = {
    waiting: await aRun(operations, "waiting"),
    paused: await aRun(operations, "paused"),
    failed: await aRun(operations, "failed"),
    approving: await aRun(operations, "approving"),
    unresolved: await aRun(operations, "unresolved"),
  };
  const tripped = {
    failureCount: 5,
    last: { callId: "call", workId: runIds.waiting, error: "Error: 503" },
    trip: { atMs: 0, failedProbeCount: 0, probeAtMs: 0, isClosed: true, suspects: [] },
  };
  return {
    heartbeat: () => void worker.connection.heartbeat(),
    tripBreaker: () =>
      db.query(sql`
        insert into baton.breaker (key, namespace_id, state)
        select '["api","k"]', id, ${JSON.stringify(tripped)}::text::jsonb from baton.namespace where name = ${namespace}
            on conflict do nothing`),
    ...{ namespace, operations, workerId: worker.instance, queuedId, runningId, deadId },
    ...{ bulkChangeId, runIds, schedule: "s", ids: {} },
    valueId,
    subscriptionId,
    undeliveredId: present((await operations.undeliveredList({})).items[0]).id,
    fingerprint: present((await operations.errorList({})).groups[0]).fingerprint,
    unresolvedKey: await unresolvedKeyOf(operations, runIds.unresolved),
    executionId: await anExecutionId(operations),
    approvalToken: await approvalTokenOf(operations, runIds.approving),
  };
}

export async function anExecutionId(operations: Operations): Promise<string> {
  const tasks = [
    { name: "wait", taskReferenceName: "wait", type: "WAIT" },
    { name: "later", taskReferenceName: "later", type: "NOOP" },
  ];
  const workflowDef = { name: "execution", tasks };
  const runId = await startExecution(operations, { workflowDef, correlationId: SECRET });
  await operations.entryNoteAdd({ runId, number: 1 }, [
    JSON.stringify({ log: SECRET, createdTime: 1 }),
  ]);
  return runId;
}

/** The workflow `w`, whose runs wait for a signal. */
export async function haveWorkflow(operations: Operations): Promise<void> {
  const steps = { wait: { wait: { signal: "go" } } };
  await operations.workflowPut({ name: "w", description: SECRET, steps });
}

/** Its step is unresolved after a forced cancel. */
const UNRESOLVED = {
  name: "unresolved",
  steps: {
    book: { pass: 1, compensate: { task: "t", queue: "undo" } },
    wait: { needs: "book", wait: { signal: "go" } },
  },
};

/** Starts a run that is in this state at once. @returns its id */
export async function aRun(
  operations: Operations,
  which: keyof BusyTenant["runIds"],
): Promise<string> {
  const end = { end: { state: "failed", reason: SECRET } };
  const targets = {
    waiting: { workflow: "w" },
    paused: { workflow: "w" },
    failed: { definition: { name: "failing", steps: { end } } },
    unresolved: { definition: UNRESOLVED },
    approving: {
      definition: {
        name: "approving",
        steps: { approve: { approval: { title: "${input}", details: "${input}" } } },
      },
    },
  };
  const input = JSON.stringify(
    which === "approving" ? marker("approvalRequest") : marked("runInput"),
  );
  const { runId } = await operations.runStart({ ...targets[which], input, correlationId: SECRET });
  if (which === "unresolved") await operations.runCancel(runId, SECRET, true);
  if (which === "paused") await operations.runPause(runId, SECRET);
  return runId;
}

export async function unresolvedKeyOf(operations: Operations, runId: string): Promise<string> {
  return present((await operations.runGet(runId)).unresolved[0]?.idempotencyKey);
}

/** The token in the link of a run's step `approve`. */
export async function approvalTokenOf(operations: Operations, runId: string): Promise<string> {
  const { url } = await operations.runApprovalLink(runId, "approve");
  return url.slice(url.lastIndexOf("/") + 1);
}

/** Creates or replaces a schedule that ticks only in years to come. */
export async function haveSchedule(operations: Operations, name: string): Promise<void> {
  const rule = { cron: "0 0 1 1 *", startAt: "2090-01-01T00:00:00Z" };
  const job = { task: "t", queue: "q", input: JSON.stringify(marked("scheduleInput")) };
  await operations.schedulePut({ name, description: SECRET, rule, job });
}

/** A schedule, a paused one, a calendar, and one tick that was requested. */
async function haveSchedules(operations: Operations): Promise<void> {
  await haveSchedule(operations, "s");
  await haveSchedule(operations, "paused");
  await operations.schedulePause("paused", { reason: SECRET, until: undefined });
  await operations.calendarPut({ name: "c", dates: ["2090-12-25"] });
  const { jobId } = await operations.scheduleRun("s");
  await operations.cancel(jobId, undefined);
}

/** A channel, a rule and a message. */
export async function haveChannels(operations: Operations, url: string): Promise<void> {
  const secret = `whsec_${marker("signingSecret")}`;
  await operations.channelApply({
    channels: [{ name: "hook", kind: "webhook", url, secret }],
    rules: [{ name: "r", events: ["job_succeeded"], tasks: ["other"], channels: ["hook"] }],
  });
  await operations.channelTest("hook");
}

export const WEBHOOK = {
  name: "their-webhook",
  scheme: "github" as const,
  secrets: ["their-signing-key"],
  filter: `body != "${SECRET}"`,
  task: "t",
  trustsDeliveryHeader: true,
};

/** A webhook, its secret, and a request that it has rejected. */
export async function haveWebhook(operations: Operations): Promise<void> {
  await operations.secretPut({
    name: "their-signing-key",
    value: marked("signingSecret"),
    tasks: [],
  });
  await operations.webhookPut(WEBHOOK);
  const request = { name: WEBHOOK.name, headers: {}, body: Buffer.alloc(0) };
  await assert.rejects(operations.webhookReceive(request), { code: "signature_invalid" });
}

export const APP_EVENT = { name: "their-event", id: "1" };

/** An app event with a quarantined delivery, which a retry skips. @returns the id of its subscription */
export async function haveAppEvent(operations: Operations): Promise<string> {
  const spec = { event: APP_EVENT.name, task: "t", input: markerJson("scheduleInput") };
  await operations.appSubscriptionPut({ ...spec, filter: "payload.missing" });
  await operations.appEventEmit({ ...APP_EVENT, payload: JSON.stringify(marked("jobInput")) });
  return (await operations.appSubscriptionPut({ ...spec, filter: `event.id == "${SECRET}"` })).id;
}

/** An app event that nothing needs. */
export const DELETABLE = { name: "their-unneeded-event", id: "1" };

/** The subscription was inactive when the tenant's app event was emitted, and an operator has not decided yet. */
async function haveMissedEvent(db: Db, namespace: string, id: string): Promise<void> {
  const namespaceId = present(await namespaceFind(db, namespace));
  const gap = { id, event: APP_EVENT.name, target: "task t", replacement: undefined };
  await gapBegin(db, namespaceId, [{ ...gap, appliesWhenFull: false, mayBeRestart: false }]);
  const events = await db.query<{ readonly eventNumber: number }>(
    sql`select number as "eventNumber" from baton.app_event where namespace_id = ${namespaceId}`,
  );
  await missedInsert(db, [{ subscriptionId: id, ...present(events[0]) }]);
  await gapEnd(db, [id]);
}

/** Submits a job of the task `t`. @returns its id */
export async function aJob({ operations }: Tenant, queue: string): Promise<string> {
  const job = { task: "t", queue, input: markerJson("jobInput"), maxAttempts: 1 };
  return present((await operations.submit([job]))[0]).jobId;
}

/** A job of the task `t` that runs on a worker of its own. */
export async function aTakenJob(
  engine: App,
  tenant: Tenant,
): Promise<{ readonly worker: PlayedWorker; readonly ref: AttemptRef }> {
  const queue = `queue-${randomBytes(4).toString("hex")}`;
  const { namespace } = tenant;
  const worker = await aPlayedWorker(engine, {
    namespace,
    tasks: [{ name: "t" }],
    queues: [queue],
  });
  await aJob(tenant, queue);
  return { worker, ref: refOf(await worker.job()) };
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
    operations.undeliveredList({}),
    operations.webhookList(),
    operations.appEventList({}),
    operations.appSubscriptionList(),
    operations.deploymentList().then(({ currentVersions }) => currentVersions),
    operations.riskList().then((risks) => risks.filter(({ kind }) => kind.endsWith("_missed"))),
    operations.errorList({}).then(({ groups }) => groups.map(({ known }) => known)),
    operations.refusalList(),
    operations.limitList(),
    operations.recordList("schema"),
    operations.workflowList({}),
    operations.runList({}),
    operations
      .runList({ filter: { workflow: "execution" } })
      .then(({ items }) =>
        Promise.all(
          items.flatMap(({ id }) => [
            operations.journalGet(id, "heads"),
            operations.entryNoteList({ runId: id, number: 1 }),
          ]),
        ),
      ),
    // Their progress moves by itself.
    operations.bulkList().then((changes) => changes.map(({ id }) => id)),
  ]);
  // Moves by itself: when a worker was seen, and why a job waits.
  const seen = workers.map((worker) => ({ ...worker, seenAt: undefined }));
  const items = jobs.items.map((job) => ({ ...job, holds: undefined }));
  // Lists have no checkpoints.
  const running = jobs.items.filter(({ state }) => state === "running");
  const saved = await Promise.all(
    running.map(async ({ id }) => (await operations.jobGet(id)).checkpoint),
  );
  return textOf([items, saved, queues, tasks, seen, others]);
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
