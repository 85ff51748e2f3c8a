/** Puts a marker into every kind of payload and credential that a busy tenant can have. */
import assert from "node:assert/strict";
import { inspect } from "node:util";

import { createWorker, durable, task } from "@baton/sdk";
import { opaqueText } from "@baton/sdk/internal";

import { upload } from "../../../sdk/src/values/stored-parts.ts";
import { partsOf } from "../../src/api/values/value-calls.ts";
import { jobTaskId } from "../../src/compat/conductor/domain/task-id.ts";
import { aTask } from "../compat/a-conductor-door.ts";
import { present } from "../engine/a-job.ts";
import { until } from "../until.ts";
import { conductor, haveConductorDefinitions, poll } from "./calls/conductor.ts";
import type { Doors } from "./calls/doors.ts";
import { marker, markerJson, type MarkerName } from "./markers.ts";
import { approvalTokenOf, aTakenJob, type BusyTenant } from "./two-namespaces.ts";

interface Marked {
  /** The tenant once for each of its jobs, runs and schedules, with that one where calls look for one. */
  readonly variants: readonly BusyTenant[];
  /** The input with an approval link that a handler has received. */
  readonly link: string;
  /** All that the SDK's worker has logged. */
  readonly workerLog: readonly string[];
}

export async function markedVariants(tenant: BusyTenant, doors: Doors): Promise<Marked> {
  const { operations } = tenant;
  await haveChannels(tenant, doors);
  const { worker, ref } = await aTakenJob(doors.engine, tenant);
  const stored = await upload(partsOf(operations), Buffer.from(markerJson("storedResult")));
  const reference = opaqueText({ stored, keyId: "", fingerprint: "", base64: "" });
  await worker.succeed(ref, [marker("jobResult"), JSON.parse(reference)]);
  const ofWorker = await haveWorkOfSdk(tenant, doors);
  await haveConductorDefinitions(tenant, doors);
  await haveExecutions(tenant, doors);
  const job = {
    task: "workflow:waiting",
    input: JSON.stringify({ given: marker("workflowScheduleInput") }),
  };
  await operations.schedulePut({
    name: "of-workflow",
    rule: { cron: "0 0 1 1 *", startAt: "2090-01-01T00:00:00Z" },
    job,
  });
  const ofWorkflows = ["conductor-schedule", "waiting", "of-workflow"];
  for (const name of ofWorkflows) await operations.scheduleRun(name);

  const jobs = (await operations.jobList({})).items;
  const runs = (await operations.runList({})).items;
  const taskIds = jobs.flatMap(({ id: jobId, attempt, runId }) =>
    runId === undefined ? [] : [jobTaskId({ jobId, attempt })],
  );
  const base = { ...tenant, ids: { execution: tenant.runIds.waiting, task: present(taskIds[0]) } };
  const variants = [
    base,
    ...jobs.map(({ id, runId }) => ({
      ...base,
      deadId: id,
      queuedId: id,
      ids: { ...base.ids, jobWithoutRun: runId === undefined ? id : base.deadId },
    })),
    ...taskIds.map((id) => ({ ...base, ids: { ...base.ids, task: id } })),
    ...runs.map(({ id }) => ({
      ...base,
      runIds: { ...base.runIds, waiting: id, paused: id },
      ids: { ...base.ids, execution: id },
    })),
    ...ofWorkflows.map((schedule) => ({ ...base, schedule, ids: { ...base.ids, schedule } })),
  ];
  return { variants, ...ofWorker };
}

/** A channel of each kind that posts, and a rule that sends them all failures. */
async function haveChannels({ operations }: BusyTenant, { hookUrl }: Doors): Promise<void> {
  const channels = [
    {
      name: "hook",
      kind: "webhook",
      url: `${hookUrl}?token=${marker("webhookUrl")}`,
      secret: `whsec_${marker("signingSecret")}`,
    },
    { name: "chat", kind: "slack", url: `${hookUrl}${marker("chatUrl")}` },
    {
      name: "phone",
      kind: "sms",
      url: hookUrl,
      fields: { To: "${to}", Body: "${text}", key: marker("smsField") },
      to: ["+15550100"],
      username: "account",
      password: marker("channelPassword"),
    },
  ];
  const rule = {
    name: "failures",
    events: ["job_dead", "run_failed"],
    groupMs: 0,
    channels: channels.map(({ name }) => name),
  };
  await operations.channelApply({ channels, rules: [rule] });
}

/** Handlers that pass on whatever they get: a secret, an approval link, the input of a step. */
async function haveWorkOfSdk(
  tenant: BusyTenant,
  { address }: Doors,
): Promise<Omit<Marked, "variants">> {
  const { operations, namespace, authorization: apiKey } = tenant;
  const received: string[] = [];
  const echo = task({
    name: "repeat",
    run: (input: object, ctx) => {
      received.push(JSON.stringify(input));
      ctx.log.info(`Got ${JSON.stringify(input)}`, { input });
      ctx.progress(input);
      void ctx.stream("out").write(input);
      return { input, encoded: Object.values(input).map((value) => btoa(String(value))) };
    },
  });
  const careless = task({
    name: "careless",
    maxAttempts: 1,
    run: async (input: { readonly key: string }, ctx) => {
      await ctx.enqueue(echo, input);
      throw new Error(`${marker("otherTaskError")}: ${input.key} was declined`);
    },
  });
  const step = task({
    name: "step",
    run: (_input: unknown, ctx) => {
      ctx.log.info(marker("stepLog"));
      return marker("stepResult");
    },
  });
  const streaming = durable({
    name: "streaming",
    run: (_input: unknown, ctx) =>
      ctx.step("write", (own) => {
        own.progress(marker("stepProgress"));
        return own.stream("out").write(marker("stepChunk"));
      }),
  });
  const workerLog: string[] = [];
  const write = (...line: readonly unknown[]): void =>
    void workerLog.push(inspect(line, { depth: null }));
  const logger = { debug: write, info: write, warn: write, error: write };
  const worker = createWorker({
    logger,
    address,
    apiKey,
    namespace,
    tasks: [echo, careless, step],
    workflows: [streaming],
  });
  await worker.start();
  try {
    await operations.secretPut({ name: "pay", value: marker("secretValue"), tasks: [] });
    const input = JSON.stringify({ key: "${secret.pay}", note: marker("otherTaskInput") });
    await operations.submit([{ task: "careless", input, fillSecrets: true }]);
    await operations.runStart({ workflow: "streaming", input: "null" });
    await haveRun(tenant);
    await until(async () => {
      const filter = { states: ["queued", "running"] } as const;
      return (await operations.jobList({ filter })).items.every((job) => job.task === "t");
    });
    assert.ok(received.join().includes(marker("secretValue")));
    return { link: present(received.find((text) => text.includes("/approvals/"))), workerLog };
  } finally {
    await worker.stop();
  }
}

/** A run that has succeeded after a job, a signal and an approval. */
async function haveRun({ operations }: BusyTenant): Promise<void> {
  const steps = {
    remember: { set: { kept: "${input.variable}" } },
    work: { task: "step", input: "${input.step}" },
    ask: { task: "repeat", input: { link: "${links.approve}" } },
    paid: { wait: { signal: "paid" } },
    approve: { approval: {} },
  };
  const definition = { name: "marked", steps, output: "${input.output}" };
  const input = JSON.stringify({
    own: marker("runInput"),
    variable: marker("runVariable"),
    step: marker("stepInput"),
    output: marker("runOutput"),
  });
  const { runId } = await operations.runStart({ definition, input });
  const token = await approvalTokenOf(operations, runId);
  await operations.runSignal(runId, { name: "paid", payload: markerJson("signalPayload") });
  await until(async () =>
    (await operations.runGet(runId)).steps.some(
      ({ name, state }) => name === "ask" && state === "succeeded",
    ),
  );
  await operations.approvalDecide(token, { isApproved: true, comment: marker("approvalComment") });
  await until(async () => (await operations.runGet(runId)).state === "succeeded");
}

/** Conductor's executions: one that completed, one that failed with its failure workflow, and one with a postponed task. */
async function haveExecutions(tenant: BusyTenant, doors: Doors): Promise<void> {
  const { operations } = tenant;
  const start = (workflowDef: object, input: object): Promise<string> =>
    conductor(tenant, doors, "POST /workflow", {
      name: "order",
      correlationId: "order",
      workflowDef: { name: "order", ...workflowDef },
      input,
    });
  const finish = async (type: string, status: string, outputData: object): Promise<void> => {
    const taskId = await poll(tenant, doors, type);
    const logs = [{ log: marker("taskLog") }];
    await conductor(tenant, doors, "POST /tasks", {
      taskId,
      status,
      outputData,
      logs,
      callbackAfterSeconds: 3_000,
    });
  };
  const given = (reference: string): object => ({ inputParameters: { given: `\${${reference}}` } });
  const withInput = given("workflow.input.task");
  const input = { own: marker("conductorInput"), task: marker("taskInput") };

  const action = {
    action: "start_workflow",
    start_workflow: { name: "waiting", input: { given: "${given}" } },
  };
  await conductor(tenant, doors, "POST /event", {
    name: "on-paid",
    event: "conductor:order:paid",
    active: true,
    actions: [action],
  });
  const tasks = [
    aTask("plan", withInput),
    aTask("remember", { type: "SET_VARIABLE", ...given("workflow.input.variable") }),
    aTask("fork", {
      type: "FORK_JOIN_DYNAMIC",
      dynamicForkTasksParam: "tasks",
      dynamicForkTasksInputParamName: "inputs",
      inputParameters: { tasks: "${plan.output.tasks}", inputs: "${plan.output.inputs}" },
    }),
    aTask("join", { type: "JOIN" }),
    aTask("inline", {
      type: "SUB_WORKFLOW",
      subWorkflowParam: { name: "inline", workflowDefinition: "${workflow.input.inline}" },
    }),
    aTask("paid", { type: "EVENT", sink: "conductor", ...given("workflow.input.event") }),
    aTask("wait", { type: "WAIT" }),
  ];
  // Definitions that are part of an input or an output are payloads.
  const literal = (name: MarkerName): object => ({ inputParameters: { given: marker(name) } });
  const id = await start(
    { tasks, outputParameters: { given: "${workflow.input.output}" } },
    {
      ...input,
      variable: marker("conductorVariable"),
      event: marker("eventPayload"),
      output: marker("conductorOutput"),
      inline: { name: "inline", tasks: [aTask("inner", literal("inlineSubWorkflow"))] },
    },
  );
  await finish("plan", "COMPLETED", {
    own: marker("taskCompleted"),
    tasks: [
      aTask("forked"),
      aTask("noted", { type: "SET_VARIABLE", ...literal("forkedDefinition") }),
    ],
    inputs: { forked: { given: marker("forkInput") }, noted: {} },
  });
  await finish("forked", "COMPLETED", {});
  await finish("inner", "COMPLETED", {});
  await until(
    async () => (await operations.runList({ filter: { workflow: "waiting" } })).items.length > 0,
  );
  await until(
    async () =>
      (await conductor(tenant, doors, `POST /tasks/${id}/wait/COMPLETED`, {
        given: marker("conductorSignal"),
      })) !== "",
  );
  await until(async () => (await operations.runGet(id)).state === "succeeded");

  await start({ tasks: [aTask("failing", withInput)], failureWorkflow: "waiting" }, input);
  await finish("failing", "FAILED_WITH_TERMINAL_ERROR", { own: marker("taskFailed") });
  await until(
    async () => (await operations.runList({ filter: { workflow: "waiting" } })).items.length > 1,
  );

  await start({ tasks: [aTask("postponed", withInput)] }, input);
  await finish("postponed", "IN_PROGRESS", { own: marker("taskInProgress") });
}
