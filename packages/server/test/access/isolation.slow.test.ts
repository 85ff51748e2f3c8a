/**
 * No namespace sees or changes anything of another, through any door. Every call is made twice: from another namespace, where
 * it must not show or change what is "theirs", and from their own, where it must. So no call can pass because it does nothing.
 */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it, type TestContext } from "node:test";

import {
  AccessServiceService,
  ChannelServiceService,
  ApplySchedulesRequest,
  Calendar,
  CalendarServiceService,
  CancelRequest,
  CountJobsRequest,
  CreateKeyRequest,
  Hello,
  HoldServiceService,
  JobServiceService,
  JobSpec,
  ListAuditRequest,
  ListErrorsRequest,
  ListJobsRequest,
  ListLogsRequest,
  ListRunsRequest,
  NamespaceServiceService,
  PauseRequest,
  QueueServiceService,
  RedriveRequest,
  RunServiceService,
  ScheduleRule,
  ScheduleServiceService,
  JobLimit,
  LimitServiceService,
  SecretServiceService,
  ScheduleSpec,
  ServerServiceService,
  StartRunRequest,
  StartRunsRequest,
  TaskDefinition,
  TaskServiceService,
  WatchRequest,
  WorkerMessage,
  WorkerServiceService,
  WorkflowServiceService,
} from "@baton/sdk/contract";
import type { FastifyInstance } from "fastify";

import { BUILT_IN_ROLES } from "../../src/access/domain/access.ts";
import { workerStream } from "../../src/api/grpc/workers/worker-stream.ts";
import { createHttpApp } from "../../src/api/http/http.ts";
import { DECLARATIONS, type OperationName } from "../../src/app/operations.ts";
import type { App } from "../../src/app/start-app.ts";
import { PERMISSIONS, type Permission } from "../../src/base/scope.ts";
import { COMPATIBILITY_APIS } from "../../src/compat/apis.ts";
import { writeFlowsOnce } from "../../src/engine/dispatch/loops/flow-writer.ts";
import { readSecretKeys } from "../../src/engine/domain/sealed-secret.ts";
import type { SecretKeys } from "../../src/engine/transactions/secrets.ts";
import { MasterServiceService } from "../../src/gen/conductor/master.ts";
import { anEngine, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { openEventStream } from "../event-stream.ts";
import { startGrpc, type GrpcBench, type UnaryDefinition } from "../grpc.ts";
import { suiteCleanup } from "../suite.ts";
import {
  callRest,
  callUnary,
  contentsOf,
  KEYS,
  metadataOf,
  SECRET,
  textOf,
  twoNamespaces,
  type BusyTenant,
  type Tenant,
} from "./two-namespaces.ts";

/** One way to an operation. */
interface Call {
  /** The route or the method. */
  readonly through: string;
  /** Calls as one of the two. @returns what the caller sees */
  readonly ask: (as: Tenant, theirs: BusyTenant, t: TestContext) => Promise<string>;
  /** What it needs besides the permission of its operation, because it calls others, too. */
  readonly alsoNeeds?: readonly Permission[];
}

interface Case {
  /** Calls that show something: what is theirs must not be in it. */
  readonly shows?: readonly (Call & { readonly sign?: (theirs: BusyTenant) => string })[];
  /** Calls that change something: nothing of theirs may change. */
  readonly changes?: readonly Call[];
  /** Calls that tell everybody the same. */
  readonly same?: readonly Call[];
}

let app: FastifyInstance;
let origin: string;
let bench: GrpcBench;
/** Writes what the servers would write within seconds. */
let writeFlows: () => Promise<void>;

type Given<Value> = (theirs: BusyTenant) => Value;

function rest(
  route: string,
  {
    param = () => "",
    step = "",
    query = "",
    body,
  }: {
    /** The id or name in its path. */
    readonly param?: Given<string>;
    /** The second name in its path. */
    readonly step?: string;
    readonly query?: string;
    readonly body?: object;
  } = {},
): Call {
  const [method = "", path = ""] = route.split(" ");
  return {
    through: route,
    ask: (as, theirs) => {
      const names = [param(theirs), step];
      const url = path.replaceAll(/\{\w+\}/g, () => names.shift() ?? "");
      return callRest(
        app,
        as,
        method === "GET" || method === "PUT" || method === "DELETE" ? method : "POST",
        url + query,
        body,
      );
    },
  };
}

/** Server-sent events, by the query parameter, as EventSource names its namespace. */
function events(route: string, url: Given<string>): Call {
  return {
    through: route,
    ask: async (as, theirs, t) => {
      await submitOwn(as);
      const { namespace, authorization } = as;
      const headers = authorization === undefined ? {} : { authorization };
      const address = `${origin}${url(theirs)}namespace=${namespace}`;
      const stream = await openEventStream(t, address, headers);
      return (await stream.nextEvent()) ?? (await stream.rest());
    },
  };
}

function rpc<Request, Response>(
  method: UnaryDefinition<Request, Response>,
  request: Given<Request>,
): Call {
  return {
    through: method.path,
    ask: (as, theirs) => callUnary(bench.client, as, method, request(theirs)),
  };
}

/** The first message of a watch, or why there is none. */
function watch(request: Given<WatchRequest>): Call {
  const { path, requestSerialize, responseDeserialize } = JobServiceService.watch;
  return {
    through: path,
    ask: async (as, theirs) => {
      await submitOwn(as);
      const call = bench.client.makeServerStreamRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request(theirs),
        metadataOf(as),
      );
      return new Promise((resolve) => {
        call.once("data", (message: unknown) => {
          resolve(textOf(message));
          call.cancel();
        });
        // Also when the watch is cancelled above.
        call.on("error", (error) => resolve(error.message));
      });
    },
  };
}

const history: Call = {
  ...rest("GET /api/v1/jobs/history"),
  ask: async (as, theirs, t) => {
    await writeFlows();
    return rest("GET /api/v1/jobs/history").ask(as, theirs, t);
  },
};

const watchRun: Call = {
  through: RunServiceService.watch.path,
  ask: (as, theirs) => {
    const { path, requestSerialize, responseDeserialize } = RunServiceService.watch;
    const call = bench.client.makeServerStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      { runId: theirs.runIds.waiting },
      metadataOf(as),
    );
    return new Promise((resolve) => {
      call.once("data", (message: unknown) => {
        resolve(textOf(message));
        call.cancel();
      });
      // Also when the watch is cancelled above.
      call.on("error", (error) => resolve(error.message));
    });
  },
};

const submitStream: Call = {
  through: JobServiceService.submitStream.path,
  ask: (as) =>
    new Promise((resolve) => {
      const { path, requestSerialize, responseDeserialize } = JobServiceService.submitStream;
      const call = bench.client.makeClientStreamRequest(
        path,
        requestSerialize,
        responseDeserialize,
        metadataOf(as),
        (error, response) => resolve(error?.message ?? textOf(response)),
      );
      call.end({ jobs: [JOB] });
    }),
};

/** A worker that says it is theirs and holds what theirs holds. @returns all that comes down until it has a job */
const workerConnect: Call = {
  through: WorkerServiceService.connect.path,
  ask: async (as, theirs, t) => {
    const { path, requestSerialize, responseDeserialize } = WorkerServiceService.connect;
    const call = bench.client.makeBidiStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      metadataOf(as),
    );
    t.after(() => call.cancel());
    call.on("error", () => undefined);
    const value = Hello.fromPartial({
      workerId: theirs.workerId,
      connection: 2,
      name: "another",
      tasks: [TaskDefinition.fromPartial({ name: "t" })],
      queues: ["q"],
      slots: 10,
      host: "localhost",
      sdk: "test/0",
      held: [{ jobId: theirs.runningId, attempt: 1 }],
    });
    call.write(WorkerMessage.fromPartial({ message: { $case: "hello", value } }));
    const messages: unknown[] = [];
    for await (const message of call) {
      messages.push(message);
      if (messages.length === 1) await submitOwn(as);
      else return textOf(messages);
    }
    throw new Error(`the stream ended after ${textOf(messages)}`);
  },
};

const JOB = JobSpec.fromPartial({ task: "t", queue: "q", input: Buffer.from("1") });

async function submitOwn({ operations }: Tenant): Promise<void> {
  await operations.submit([{ task: "t", queue: "q", input: '"own"' }]);
}

const queued: Given<{ jobId: string }> = (theirs) => ({ jobId: theirs.queuedId });
const dead: Given<{ jobId: string }> = (theirs) => ({ jobId: theirs.deadId });
const nothing: Given<object> = () => ({});
const deadId = ({ deadId: id }: BusyTenant): string => id;
const queuedId = ({ queuedId: id }: BusyTenant): string => id;
const workerId = ({ workerId: id }: BusyTenant): string => id;
const page = { limit: 0, offset: 0, statusFilter: "" };

const NEW_RULE = { cron: ["0 12 1 1 *"], startAt: "2090-01-01T00:00:00Z" };
const NEW_SCHEDULE = ScheduleSpec.fromPartial({ name: "s", rule: NEW_RULE, job: { task: "t" } });
const PAST = { from: new Date("2090-01-01T00:00:00Z"), to: new Date("2090-01-01T00:00:01Z") };
/** Said of a schedule that exists, and not of one that does not. */
const IN_THE_PAST = "must be in the past";
const inSchedule = (name: string) => ({ param: () => name });
const inRun = (which: keyof BusyTenant["runIds"]) => ({
  param: ({ runIds }: BusyTenant) => runIds[which],
});
const ofRun =
  <Fields extends object>(which: keyof BusyTenant["runIds"], fields: Fields) =>
  ({ runIds }: BusyTenant): Fields & { runId: string } => ({ ...fields, runId: runIds[which] });

/** Who has a link has its run, whatever the namespace; this one is made up. */
const approvals = (method: "GET" | "POST"): Call => ({
  through: `${method} /approvals/{token}`,
  ask: (as) => callRest(app, as, method, "/approvals/made-up"),
});

/** An operation without a case does not compile, and fails below. */
type Rule = (typeof DECLARATIONS)[OperationName];

const CASES: { readonly [Name in OperationName]: Case } = {
  submit: {
    shows: [
      // With keys that their job has: theirs is a duplicate, another one is not.
      {
        ...rest("POST /api/v1/jobs", {
          body: { task: "t", queue: "q", input: SECRET, maxAttempts: 1, ...KEYS },
        }),
        sign: queuedId,
      },
    ],
    changes: [
      rest("POST /api/v1/jobs", { body: { task: "t", queue: "q" } }),
      rest("POST /api/v1/jobs/bulk", { body: { jobs: [{ task: "t", queue: "q" }] } }),
      rest("POST /api/jobs", { body: { name: "t" } }),
      rest("POST /job", { body: { task: "t" } }),
      rpc(JobServiceService.submit, () => JOB),
      rpc(JobServiceService.submitMany, () => ({ jobs: [JOB] })),
      submitStream,
      rpc(MasterServiceService.submitJob, () => ({
        type: "t",
        payload: Buffer.from("1"),
        priority: 0,
        maxRetries: 1,
        timeoutSeconds: 0,
      })),
    ],
  },
  submitRecover: { same: [rpc(JobServiceService.recover, () => ({ requestId: randomUUID() }))] },
  runStartRecover: { same: [rpc(RunServiceService.recover, () => ({ requestId: randomUUID() }))] },
  jobGet: {
    shows: [
      rest("GET /api/v1/jobs/{id}", { param: deadId }),
      rest("GET /api/v1/jobs/{id}/result", { param: deadId }),
      rest("GET /api/job-status/{id}", { param: deadId }),
      { ...rest("GET /job/{id}", { param: deadId }), sign: () => "failed" },
      rpc(JobServiceService.get, dead),
      rpc(MasterServiceService.getJobStatus, dead),
    ],
  },
  jobSpecGet: { shows: [rest("GET /api/v1/jobs/{id}/spec", { param: queuedId })] },
  attemptList: { shows: [rest("GET /api/v1/jobs/{id}/attempts", { param: deadId })] },
  jobList: {
    shows: [
      rest("GET /api/v1/jobs", { query: "?includePayloads=true" }),
      rest("GET /api/v1/jobs", { query: "?includePayloads=true&queue=q&state=dead" }),
      rpc(JobServiceService.list, () => ListJobsRequest.fromPartial({ includePayloads: true })),
      rpc(MasterServiceService.listJobs, () => page),
      rpc(MasterServiceService.listDlq, () => page),
    ],
  },
  jobCount: {
    shows: [
      { ...rest("GET /api/v1/jobs/count"), sign: () => '"dead":1' },
      {
        ...rpc(JobServiceService.count, () => CountJobsRequest.fromPartial({})),
        sign: () => '"state":"dead"',
      },
    ],
  },
  errorList: {
    shows: [
      rest("GET /api/v1/jobs/errors"),
      rpc(JobServiceService.listErrors, () => ListErrorsRequest.fromPartial({})),
    ],
  },
  logList: {
    shows: [
      rest("GET /api/v1/jobs/{id}/logs", { param: deadId }),
      rpc(JobServiceService.listLogs, (theirs) => ListLogsRequest.fromPartial(dead(theirs))),
    ],
  },
  jobCounts: {
    shows: [
      {
        ...rpc(MasterServiceService.getClusterHealth, nothing),
        alsoNeeds: ["workers:read", "servers:read"],
        sign: () => '"pendingJobs":1,"runningJobs":1,"dlqJobs":1',
      },
    ],
  },
  watchJob: {
    shows: [
      events("GET /api/v1/jobs/{id}/events", (theirs) => `/api/v1/jobs/${theirs.deadId}/events?`),
      watch((theirs) => WatchRequest.fromPartial(dead(theirs))),
    ],
  },
  watchEvents: {
    shows: [
      {
        ...events("GET /api/v1/events", () => "/api/v1/events?afterSequence=0&"),
        sign: deadId,
      },
      { ...watch(() => WatchRequest.fromPartial({ filter: {}, afterSequence: 0 })), sign: deadId },
    ],
  },
  cancel: {
    changes: [
      rest("POST /api/v1/jobs/{id}/cancel", { param: queuedId }),
      rest("POST /api/v1/jobs/{id}/cancel", { param: ({ runningId }) => runningId }),
      rpc(JobServiceService.cancel, (theirs) => CancelRequest.fromPartial(queued(theirs))),
      rpc(MasterServiceService.cancelJob, queued),
    ],
  },
  cancelMany: {
    changes: [
      rest("POST /api/v1/jobs/cancel", { body: { filter: {} } }),
      rest("POST /api/v1/jobs/cancel", { body: { filter: { queue: "q", task: "t" } } }),
      rpc(JobServiceService.cancel, () => CancelRequest.fromPartial({ filter: {} })),
    ],
  },
  redrive: {
    changes: [
      rest("POST /api/v1/jobs/{id}/redrive", { param: deadId }),
      rpc(JobServiceService.redrive, (theirs) => RedriveRequest.fromPartial(dead(theirs))),
      rpc(MasterServiceService.retryFromDlq, dead),
    ],
  },
  redriveMany: {
    changes: [
      rest("POST /api/v1/jobs/redrive", { body: { filter: {} } }),
      rpc(JobServiceService.redrive, () => RedriveRequest.fromPartial({ filter: {} })),
    ],
  },
  jobHistory: {
    shows: [{ ...history, sign: () => '"submitted":' }],
  },
  watchSummary: {
    shows: [events("GET /api/v1/summary/events", () => "/api/v1/summary/events?")],
  },
  queueList: {
    shows: [rest("GET /api/v1/queues"), rpc(QueueServiceService.list, nothing)].flatMap((call) => [
      call,
      { ...call, sign: () => '"runningCount":1' },
      { ...call, sign: () => '"queuedCount":1' },
    ]),
  },
  queuePause: {
    changes: [
      rest("POST /api/v1/queues/{name}/pause", { param: () => "q" }),
      rpc(QueueServiceService.pause, () => ({ name: "q", reason: "" })),
    ],
  },
  queueResume: {
    changes: [
      rest("POST /api/v1/queues/{name}/resume", { param: () => "paused" }),
      rpc(QueueServiceService.resume, () => ({ name: "paused" })),
    ],
  },
  jobExplain: {
    shows: [
      rest("GET /api/v1/jobs/{id}/explanation", { param: queuedId }),
      rpc(HoldServiceService.explain, (theirs) => ({ kind: "job", name: theirs.queuedId })),
    ].map((call) => ({ ...call, sign: () => '"kind":"job"' })),
  },
  runExplain: {
    shows: [
      rest("GET /api/v1/runs/{id}/explanation", inRun("paused")),
      rpc(HoldServiceService.explain, (theirs) => ({ kind: "run", name: theirs.runIds.paused })),
    ],
  },
  queueExplain: {
    shows: [
      rest("GET /api/v1/queues/{name}/explanation", { param: () => "paused" }),
      rpc(HoldServiceService.explain, () => ({ kind: "queue", name: "paused" })),
    ],
  },
  holdList: { shows: [rest("GET /api/v1/holds"), rpc(HoldServiceService.list, nothing)] },
  holdSet: {
    changes: [
      rest("PUT /api/v1/holds/{kind}/{name}", { param: () => "queue", step: "q" }),
      rpc(HoldServiceService.pause, () => PauseRequest.fromPartial({ kind: "queue", name: "q" })),
    ],
  },
  holdLift: {
    changes: [
      rest("DELETE /api/v1/holds/{kind}/{name}", { param: () => "queue", step: "paused" }),
      rpc(HoldServiceService.resume, () => ({ kind: "queue", name: "paused" })),
    ],
  },
  taskList: { shows: [rest("GET /api/v1/tasks"), rpc(TaskServiceService.list, nothing)] },
  taskGet: {
    shows: [
      rest("GET /api/v1/tasks/{name}", { param: () => "t" }),
      rpc(TaskServiceService.get, () => ({ name: "t" })),
    ],
  },
  taskPut: {
    changes: [
      rest("PUT /api/v1/tasks/{name}", { param: () => "t", body: { maxAttempts: 9 } }),
      rpc(TaskServiceService.put, () => TaskDefinition.fromPartial({ name: "t", maxAttempts: 9 })),
    ],
  },
  scheduleList: {
    shows: [
      rest("GET /api/v1/schedules"),
      rpc(ScheduleServiceService.list, () => ({
        namePrefix: "",
        source: "",
        isPaused: undefined,
        limit: undefined,
        cursor: "",
      })),
    ],
  },
  scheduleGet: {
    shows: [
      rest("GET /api/v1/schedules/{name}", inSchedule("s")),
      rpc(ScheduleServiceService.get, () => ({ name: "s" })),
    ],
  },
  schedulePreview: {
    shows: [
      rest("POST /api/v1/schedules/preview", { body: { name: "s" } }),
      rpc(ScheduleServiceService.preview, () => ({
        name: "s",
        rule: undefined,
        from: undefined,
        limit: undefined,
      })),
    ].map((call) => ({ ...call, sign: () => "2090-01-01" })),
  },
  schedulePlan: {
    shows: [
      rest("POST /api/v1/schedules/{name}/plan", { ...inSchedule("s"), body: { rule: NEW_RULE } }),
      rpc(ScheduleServiceService.plan, () => ({
        name: "s",
        rule: ScheduleRule.fromPartial(NEW_RULE),
        from: undefined,
        to: undefined,
      })),
    ].map((call) => ({ ...call, sign: () => "summary" })),
  },
  tickList: {
    shows: [
      rest("GET /api/v1/schedules/{name}/ticks", inSchedule("s")),
      rpc(ScheduleServiceService.listTicks, () => ({
        schedule: "s",
        limit: undefined,
        cursor: "",
      })),
    ].map((call) => ({ ...call, sign: () => "run_now" })),
  },
  tickStarts: {
    shows: [
      {
        ...rest("GET /api/scheduler/schedules/{name}/executions", inSchedule("s")),
        sign: () => "EXECUTED",
      },
    ],
  },
  schedulePut: {
    changes: [
      rest("PUT /api/v1/schedules/{name}", {
        ...inSchedule("s"),
        body: { rule: NEW_RULE, job: { task: "t" } },
      }),
      rpc(ScheduleServiceService.put, () => NEW_SCHEDULE),
    ],
  },
  scheduleApply: {
    changes: [
      rpc(ScheduleServiceService.apply, () =>
        ApplySchedulesRequest.fromPartial({
          source: "program",
          schedules: [{ ...NEW_SCHEDULE, name: "applied" }],
        }),
      ),
    ],
  },
  scheduleDelete: {
    changes: [
      rest("DELETE /api/v1/schedules/{name}", inSchedule("s")),
      rpc(ScheduleServiceService.delete, () => ({ name: "s" })),
    ],
  },
  schedulePause: {
    changes: [
      rest("POST /api/v1/schedules/{name}/pause", inSchedule("s")),
      rpc(ScheduleServiceService.pause, () => ({ name: "s", reason: "", until: undefined })),
    ],
  },
  scheduleResume: {
    changes: [
      rest("POST /api/v1/schedules/{name}/resume", inSchedule("paused")),
      rpc(ScheduleServiceService.resume, () => ({ name: "paused" })),
    ],
  },
  scheduleRun: {
    changes: [
      rest("POST /api/v1/schedules/{name}/run", inSchedule("s")),
      rpc(ScheduleServiceService.run, () => ({ name: "s" })),
    ],
  },
  scheduleBackfill: {
    shows: [
      rest("POST /api/v1/schedules/{name}/backfill", { ...inSchedule("s"), body: PAST }),
      rpc(ScheduleServiceService.backfill, () => ({ name: "s", ...PAST, isConfirmed: false })),
    ].map((call) => ({ ...call, sign: () => IN_THE_PAST })),
  },
  calendarList: {
    shows: [rest("GET /api/v1/calendars"), rpc(CalendarServiceService.list, nothing)].map(
      (call) => ({ ...call, sign: () => "2090-12-25" }),
    ),
  },
  calendarPut: {
    changes: [
      rest("PUT /api/v1/calendars/{name}", { ...inSchedule("c"), body: { hours: [9] } }),
      rpc(CalendarServiceService.put, () => Calendar.fromPartial({ name: "c", hours: [9] })),
    ],
  },
  calendarDelete: {
    changes: [
      rest("DELETE /api/v1/calendars/{name}", inSchedule("c")),
      rpc(CalendarServiceService.delete, () => ({ name: "c" })),
    ],
  },
  channelList: {
    shows: [rest("GET /api/v1/channels"), rpc(ChannelServiceService.list, nothing)].map((call) => ({
      ...call,
      sign: () => "hook",
    })),
  },
  channelApply: {
    changes: [
      rest("PUT /api/v1/channels", { body: { channels: [], rules: [] } }),
      rpc(ChannelServiceService.apply, () => ({ channels: [], rules: [] })),
    ],
  },
  channelTest: {
    shows: [
      rest("POST /api/v1/channels/{name}/test", { param: () => "hook" }),
      rpc(ChannelServiceService.test, () => ({ name: "hook" })),
    ].map((call) => ({ ...call, sign: () => "notificationId" })),
  },
  deliveryList: {
    shows: [
      rest("GET /api/v1/deliveries"),
      rpc(ChannelServiceService.listDeliveries, () => ({
        channel: "",
        limit: undefined,
        cursor: "",
      })),
    ].map((call) => ({ ...call, sign: () => "notificationId" })),
  },
  workflowList: {
    shows: [
      rest("GET /api/v1/workflows"),
      rpc(WorkflowServiceService.list, () => ({ limit: undefined, cursor: "" })),
    ],
  },
  workflowGet: {
    shows: [
      rest("GET /api/v1/workflows/{name}", inSchedule("w")),
      rpc(WorkflowServiceService.get, () => ({ name: "w", version: undefined })),
    ],
  },
  workflowPut: {
    changes: [
      rest("PUT /api/v1/workflows/{name}", {
        ...inSchedule("w"),
        body: { steps: { other: { pass: 1 } } },
      }),
      rpc(WorkflowServiceService.put, () => ({
        definition: '{"name":"w","steps":{"other":{"pass":2}}}',
        isNewOnly: false,
      })),
    ],
  },
  workflowVersionList: { shows: [rest("GET /api/metadata/workflow")] },
  workflowDelete: {
    changes: [
      rest("DELETE /api/metadata/workflow/{name}/{version}", { param: () => "w", step: "1" }),
    ],
  },
  runWorkList: { shows: [rest("GET /api/workflow/{id}", inRun("waiting"))] },
  stepPlaces: {
    shows: [
      {
        ...rest("GET /api/tasks/poll/batch/{type}", {
          param: () => "t",
          query: "?domain=q&timeout=500",
        }),
        sign: queuedId,
      },
    ],
  },
  runList: {
    shows: [
      rest("GET /api/v1/runs"),
      rpc(RunServiceService.list, () => ListRunsRequest.fromPartial({})),
    ],
  },
  runGet: {
    shows: [
      rest("GET /api/v1/runs/{id}", inRun("waiting")),
      rpc(RunServiceService.get, ofRun("waiting", {})),
    ],
  },
  runStart: {
    changes: [
      rest("POST /api/v1/runs", { body: { workflow: "w" } }),
      rest("POST /api/v1/runs", { body: { definition: { name: "x", steps: { a: { pass: 1 } } } } }),
      rpc(RunServiceService.start, () => StartRunRequest.fromPartial({ workflow: "w" })),
    ],
  },
  runStartMany: {
    changes: [
      rest("POST /api/v1/runs/bulk", { body: { runs: [{ workflow: "w" }] } }),
      rpc(RunServiceService.startMany, () =>
        StartRunsRequest.fromPartial({ runs: [{ workflow: "w" }] }),
      ),
    ],
  },
  runPause: {
    changes: [
      rest("POST /api/v1/runs/{id}/pause", inRun("waiting")),
      rpc(RunServiceService.pause, ofRun("waiting", { reason: "" })),
    ],
  },
  runResume: {
    changes: [
      rest("POST /api/v1/runs/{id}/resume", inRun("paused")),
      rpc(RunServiceService.resume, ofRun("paused", {})),
    ],
  },
  runCancel: {
    changes: [
      rest("POST /api/v1/runs/{id}/cancel", inRun("waiting")),
      rpc(RunServiceService.cancel, ofRun("waiting", { reason: "" })),
    ],
  },
  approvalGet: { same: [approvals("GET")] },
  approvalDecide: { same: [approvals("POST")] },
  runApprovalLink: {
    shows: [
      {
        ...rest("GET /api/v1/runs/{id}/steps/{step}/approval-link", {
          ...inRun("approving"),
          step: "approve",
        }),
        sign: () => "/approvals/",
      },
    ],
  },
  watchRun: {
    shows: [
      events(
        "GET /api/v1/runs/{id}/events",
        ({ runIds }) => `/api/v1/runs/${runIds.waiting}/events?`,
      ),
      watchRun,
    ],
  },
  runLogList: {
    shows: [
      { ...rest("GET /api/v1/runs/{id}/logs", inRun("waiting")), sign: () => '"items":[]' },
      {
        ...rpc(RunServiceService.listLogs, ofRun("waiting", { limit: undefined, cursor: "" })),
        sign: () => '"lines":[]',
      },
    ],
  },
  runRestart: {
    changes: [
      rest("POST /api/v1/runs/{id}/restart", inRun("failed")),
      rpc(RunServiceService.restart, ofRun("failed", { input: "" })),
    ],
  },
  runRemove: {
    changes: [rest("DELETE /api/workflow/{id}/remove", inRun("failed"))],
  },
  runSignal: {
    changes: [
      rest("POST /api/v1/runs/{id}/signals/{name}", {
        ...inRun("waiting"),
        step: "go",
        body: { payload: 1 },
      }),
      rpc(RunServiceService.signal, ofRun("waiting", { name: "go", payload: "1", signalId: "" })),
    ],
  },
  runRetry: {
    changes: [
      rest("POST /api/v1/runs/{id}/retry", inRun("failed")),
      rpc(RunServiceService.retry, ofRun("failed", {})),
    ],
  },
  runRerun: {
    changes: [
      rest("POST /api/v1/runs/{id}/steps/{step}/rerun", { ...inRun("failed"), step: "end" }),
      rpc(RunServiceService.rerun, ofRun("failed", { step: "end", input: "" })),
    ],
  },
  runSkip: {
    changes: [
      rest("POST /api/v1/runs/{id}/steps/{step}/skip", { ...inRun("waiting"), step: "wait" }),
      rpc(RunServiceService.skip, ofRun("waiting", { step: "wait" })),
    ],
  },
  workerList: {
    shows: [
      ...[
        rest("GET /api/v1/workers"),
        rpc(WorkerServiceService.list, nothing),
        rpc(MasterServiceService.listWorkers, () => page),
      ].map((call) => ({ ...call, sign: workerId })),
      { ...rest("GET /failover/status"), sign: () => '"active_workers":1' },
    ],
  },
  workerConnect: {
    shows: [{ ...workerConnect, sign: queuedId }],
    changes: [
      workerConnect,
      rpc(MasterServiceService.registerWorker, () => ({
        ...{ workerId: "w", address: "worker:1", maxConcurrentJobs: 1 },
        capabilities: {},
      })),
      {
        ...rpc(MasterServiceService.reportResult, ({ runningId }) => ({
          ...{ jobId: runningId, workerId: "w" },
          result: { success: true, output: Buffer.from("1"), error: "", durationMs: 1 },
        })),
        alsoNeeds: ["jobs:read"],
      },
    ],
  },
  serverList: {
    shows: [rest("GET /api/v1/servers"), rpc(ServerServiceService.list, nothing)].map((call) => ({
      ...call,
      sign: () => '"workerCount":1',
    })),
    same: [
      rest("GET /cluster/status"),
      rpc(MasterServiceService.joinCluster, () => ({ nodeId: "m", address: "m:1" })),
    ],
  },
  refusalList: {
    shows: [rest("GET /api/v1/refusals"), rpc(ServerServiceService.listRefusals, nothing)].map(
      (call) => ({ ...call, sign: () => "their-refused-worker" }),
    ),
  },
  workerRefuse: {
    // Of a worker that did not register.
    changes: [rpc(MasterServiceService.heartbeat, () => ({ workerId: "none", stats: undefined }))],
  },
  leaderStepDown: {
    same: [rest("POST /api/v1/cluster/step-down"), rpc(ServerServiceService.stepDown, nothing)],
  },
  serverDrain: {
    same: [
      rest("POST /api/v1/servers/{server}/drain", { param: () => "none" }),
      rest("POST /api/v1/servers/{server}/undrain", { param: () => "none" }),
      rpc(ServerServiceService.drain, () => ({ server: "none" })),
      rpc(ServerServiceService.undrain, () => ({ server: "none" })),
    ],
  },
  namespaceList: {
    same: [rest("GET /api/v1/namespaces"), rpc(NamespaceServiceService.list, nothing)],
  },
  bulkCancel: {
    changes: [
      rest("POST /api/v1/bulk-changes", { body: { kind: "cancel", filter: { queue: "none" } } }),
    ],
  },
  bulkRedrive: {
    changes: [
      rest("POST /api/v1/bulk-changes", { body: { kind: "redrive", filter: { queue: "none" } } }),
    ],
  },
  bulkList: { shows: [rest("GET /api/v1/bulk-changes")] },
  bulkGet: {
    shows: [rest("GET /api/v1/bulk-changes/{id}", { param: ({ bulkChangeId }) => bulkChangeId })],
  },
  bulkStop: {
    // One that is over stays as it is.
    shows: [
      rest("POST /api/v1/bulk-changes/{id}/stop", { param: ({ bulkChangeId }) => bulkChangeId }),
    ],
  },
  limitList: {
    shows: [rest("GET /api/v1/limits"), rpc(LimitServiceService.list, nothing)],
  },
  limitPut: {
    changes: [
      rest("PUT /api/v1/limits/{name}", { param: () => "their-limit", body: { count: 2 } }),
      rpc(LimitServiceService.put, () => JobLimit.fromPartial({ name: "their-limit", count: 2 })),
    ],
  },
  limitDelete: {
    changes: [
      rest("DELETE /api/v1/limits/{name}", { param: () => "their-limit" }),
      rpc(LimitServiceService.delete, () => ({ name: "their-limit" })),
    ],
  },
  secretList: {
    shows: [rest("GET /api/v1/secrets"), rpc(SecretServiceService.list, nothing)].map((call) => ({
      ...call,
      sign: () => "their-secret",
    })),
  },
  secretPut: {
    changes: [
      rest("PUT /api/v1/secrets/{name}", {
        param: () => "their-secret",
        body: { value: "new value" },
      }),
      rpc(SecretServiceService.put, () => ({ name: "their-secret", value: "new value" })),
    ],
  },
  secretDelete: {
    changes: [
      rest("DELETE /api/v1/secrets/{name}", { param: () => "their-secret" }),
      rpc(SecretServiceService.delete, () => ({ name: "their-secret" })),
    ],
  },
  recordList: {
    shows: [{ ...rest("GET /api/schema"), sign: () => "their-schema" }],
  },
  recordPut: {
    changes: [rest("POST /api/schema", { body: { name: "their-schema", data: {} } })],
  },
  recordDelete: {
    changes: [rest("DELETE /api/schema/{name}", { param: () => "their-schema" })],
  },
  // One key encrypts the secrets of all namespaces.
  secretKeyRotate: {
    same: [rest("POST /api/v1/secrets/rotate-key"), rpc(SecretServiceService.rotateKey, nothing)],
  },
  isReady: { same: [rest("GET /ready")] },
  whoAmI: {
    same: [
      rest("GET /api/v1/whoami"),
      rest("GET /api/v1/settings"),
      rpc(AccessServiceService.whoAmI, nothing),
    ],
  },
  // Keys and roles belong to no namespace: who is limited to some sees only keys within them, see identities.test.ts.
  keyList: { same: [rest("GET /api/v1/keys"), rpc(AccessServiceService.listKeys, nothing)] },
  keyCreate: {
    same: [
      rest("POST /api/v1/keys", { body: { name: "k", roles: ["none"] } }),
      rpc(AccessServiceService.createKey, () =>
        CreateKeyRequest.fromPartial({ name: "k", roles: ["none"] }),
      ),
    ],
  },
  keyRevoke: {
    same: [
      rest("DELETE /api/v1/keys/{id}", { param: () => "none" }),
      rpc(AccessServiceService.revokeKey, () => ({ id: "none" })),
    ],
  },
  sessionOpen: {
    same: [
      {
        through: "POST /api/v1/session",
        ask: (as) =>
          callRest(app, as, "POST", "/api/v1/session", { apiKey: as.authorization ?? "none" }),
      },
      {
        through: "POST /api/v1/token",
        // The token itself is another one each time.
        ask: async (as) =>
          (await callRest(app, as, "POST", "/api/v1/token", {})).replace(/baton_\w+/, ""),
      },
    ],
  },
  sessionEnd: { same: [rest("DELETE /api/v1/session")] },
  quotaPut: {
    same: [{ ...rest("PUT /api/v1/quota", { body: {} }) }],
  },
  auditList: {
    same: [
      rest("GET /api/v1/audit"),
      rpc(AccessServiceService.listAudit, () => ListAuditRequest.fromPartial({})),
    ],
  },
  auditVerify: {
    same: [
      rest("GET /api/v1/audit/verification"),
      rpc(AccessServiceService.verifyAudit, () => ({ cursor: "" })),
    ],
  },
  roleList: { same: [rest("GET /api/v1/roles"), rpc(AccessServiceService.listRoles, nothing)] },
  rolePut: {
    same: [
      rest("PUT /api/v1/roles/{name}", { param: () => "r", body: { permissions: ["jobs:read"] } }),
      rpc(AccessServiceService.putRole, () => ({
        name: "r",
        permissions: ["jobs:read"],
        description: "",
      })),
    ],
  },
  roleDelete: {
    same: [
      rest("DELETE /api/v1/roles/{name}", { param: () => "none" }),
      rpc(AccessServiceService.deleteRole, () => ({ name: "none" })),
    ],
  },
};

const SECRET_KEYS: SecretKeys = async () => readSecretKeys("ab".repeat(32)) ?? [];

describe("another namespace with the same names", () => {
  const cleanup = suiteCleanup();
  let engine: App;
  /** For the calls that only read. */
  let unchanged: Awaited<ReturnType<typeof twoNamespaces>>;
  before(async () => {
    const db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup, { secretKeys: SECRET_KEYS });
    writeFlows = () => writeFlowsOnce(db, engine.counting.tally);
    await openDoors(engine, cleanup);
    unchanged = await twoNamespaces(engine);
  });

  for (const [name, { shows = [], changes = [], same = [] }] of Object.entries(CASES)) {
    for (const { through, ask, sign = () => SECRET } of shows) {
      it(`is shown nothing by ${name} through ${through}`, async (t) => {
        const { mine, theirs } = /(Get|List|Count|Explain)$/.test(name)
          ? unchanged
          : await twoNamespaces(engine);

        const seen = await ask(mine, theirs, t);
        const control = await ask(theirs, theirs, t);

        assert.ok(!seen.includes(sign(theirs)), seen);
        assert.ok(control.includes(sign(theirs)), control);
      });
    }
    for (const { through, ask } of changes) {
      it(`changes nothing by ${name} through ${through}`, async (t) => {
        const { mine, theirs } = await twoNamespaces(engine);
        const contents = await contentsOf(theirs);

        await ask(mine, theirs, t);
        const afterMine = await contentsOf(theirs);
        await ask(theirs, theirs, t);
        const afterTheirs = await contentsOf(theirs);

        assert.equal(afterMine, contents);
        assert.notEqual(afterTheirs, contents);
      });
    }
    for (const { through, ask } of same) {
      it(`is told the same by ${name} through ${through}`, async (t) => {
        const { mine, theirs } = await twoNamespaces(engine);

        assert.equal(await ask(mine, theirs, t), await ask(theirs, theirs, t));
      });
    }
  }

  it("is tried with every operation, every route and every method", async () => {
    const calls = Object.values(CASES).flatMap(({ shows = [], changes = [], same = [] }) => [
      ...shows,
      ...changes,
      ...same,
    ]);
    const tried = new Set(calls.map(({ through }) => through));
    const { paths } = (await app.inject("/api/v1/openapi.json")).json<{ paths: object }>();
    const routes = Object.entries(paths).flatMap(([path, methods]) =>
      ["get", "post", "put", "delete"]
        .filter((method) => method in methods)
        .map((method) => `${method.toUpperCase()} ${path}`),
    );
    const methods = [
      AccessServiceService,
      JobServiceService,
      HoldServiceService,
      MasterServiceService,
      NamespaceServiceService,
      QueueServiceService,
      RunServiceService,
      CalendarServiceService,
      ChannelServiceService,
      ScheduleServiceService,
      SecretServiceService,
      ServerServiceService,
      TaskServiceService,
      WorkerServiceService,
      WorkflowServiceService,
    ].flatMap((service) => Object.values(service).map(({ path }) => path));

    const untried = [...routes, ...methods].filter((way) => !tried.has(way));
    assert.deepEqual(untried, ["GET /health"]);
    assert.deepEqual(Object.keys(CASES).toSorted(), Object.keys(DECLARATIONS).toSorted());
    assert.deepEqual(
      Object.entries(CASES).filter(([, one]) => Object.keys(one).length === 0),
      [],
    );
  });
});

/** Every way to every operation, tried with every role: what the declarations say is what callers meet. */
describe("a server that asks who calls", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  let theirs: BusyTenant;
  before(async () => {
    const db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup, { access: {}, secretKeys: SECRET_KEYS });
    writeFlows = () => writeFlowsOnce(db, engine.counting.tally);
    await openDoors(engine, cleanup);
    ({ theirs } = await twoNamespaces(engine));
  });

  const aKey = async (permissions: readonly Permission[], namespaces?: readonly string[]) => {
    await engine.operations.rolePut({ name: "tried", permissions });
    const { key } = await engine.operations.keyCreate({ name: "k", roles: ["tried"], namespaces });
    return key;
  };
  /** How each way answers a caller: `let in`, or why it is refused. */
  const answersTo = async (
    authorization: string | undefined,
    t: TestContext,
    isTried: (rule: Rule) => boolean = () => true,
  ) => {
    const answers: [way: string, answer: string, rule: Rule, call: Call][] = [];
    for (const [name, { shows = [], changes = [], same = [] }] of Object.entries(CASES)) {
      const rule: Rule = DECLARATIONS[name as OperationName];
      // Workers wait for a job, and the case of a pause has stopped the queue.
      if (name === "workerConnect") await theirs.operations.queueResume("q");
      for (const call of isTried(rule) ? [...shows, ...changes, ...same] : []) {
        // A worker of its own, so that no lease has to end first.
        const as = { ...theirs, authorization, workerId: randomUUID() };
        const text = await call.ask(as, as, t).catch((error: unknown) => String(error));
        answers.push([`${name} through ${call.through}`, refusalIn(text), rule, call]);
      }
    }
    return answers;
  };

  for (const { name: role, permissions } of BUILT_IN_ROLES) {
    it(`lets the role ${role} do what its permissions say, through every door`, async (t) => {
      const key = await aKey(permissions);

      const answers = await answersTo(key, t);

      const wrong = answers.filter(([, answer, { permission }, { alsoNeeds = [] }]) => {
        const needed = permission === "none" ? alsoNeeds : [permission, ...alsoNeeds];
        const isAllowed = needed.every((one) => permissions.includes(one));
        return answer !== (isAllowed ? "let in" : "permission_denied");
      });
      assert.deepEqual(
        wrong.map(([way, answer]) => [way, answer]),
        [],
      );
    });
  }

  for (const permission of PERMISSIONS) {
    it(`refuses what needs ${permission} to a caller who has everything else`, async (t) => {
      const key = await aKey(PERMISSIONS.filter((one) => one !== permission));

      const answers = await answersTo(key, t, (rule) => rule.permission === permission);

      const wrong = answers.filter(([, answer]) => answer !== "permission_denied");
      assert.deepEqual(wrong, []);
    });
  }

  it("refuses callers without a key, except to ask for its health and to approve by a link", async (t) => {
    const answers = await answersTo(undefined, t);

    const open = answers.filter(([, answer]) => answer !== "unauthenticated");
    assert.deepEqual(
      open.map(([way]) => way),
      [
        "approvalGet through GET /approvals/{token}",
        "approvalDecide through POST /approvals/{token}",
        "isReady through GET /ready",
      ],
    );
  });

  it("answers for the namespaces of others as if they did not exist", async (t) => {
    const key = await aKey(PERMISSIONS, ["elsewhere"]);

    const answers = await answersTo(
      key,
      t,
      (rule) => rule.namespace !== "none" && !rule.needsAllNamespaces,
    );

    const wrong = answers.filter(([, answer]) => answer !== "namespace_not_found");
    assert.deepEqual(
      wrong.map(([way, answer]) => [way, answer]),
      [],
    );
  });
});

/** REST tells the code, gRPC the status and the message. */
function refusalIn(text: string): string {
  if (/permission_denied|PERMISSION_DENIED/.test(text)) return "permission_denied";
  if (/"unauthenticated"|UNAUTHENTICATED/.test(text)) return "unauthenticated";
  return /namespace_not_found|Namespace .* not found/.test(text) ? "namespace_not_found" : "let in";
}

/** Serves an engine over HTTP and gRPC until the end of the suite. */
async function openDoors(
  { entrance }: App,
  cleanup: ReturnType<typeof suiteCleanup>,
): Promise<void> {
  const logger = { error: console.error, warn: console.warn };
  const worker = { entrance, serverName: "server", payloadBytesMax: 1_000_000, logger };
  bench = await startGrpc({}, { entrance, workerConnect: workerStream(worker) });
  const opened = {
    app: createHttpApp({ compat: COMPATIBILITY_APIS, entrance, version: "0.0.0" }),
    bench,
  };
  cleanup.after(() => opened.bench[Symbol.asyncDispose]());
  cleanup.after(() => opened.app.close());
  app = opened.app;
  origin = await app.listen({ host: "127.0.0.1", port: 0 });
}
