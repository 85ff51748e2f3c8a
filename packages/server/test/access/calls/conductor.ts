/** Calls of Conductor's API. Most of its routes combine several operations. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";

import { aTask } from "../../compat/a-conductor-door.ts";
import { present } from "../../engine/a-job.ts";
import { until } from "../../until.ts";
import { marker } from "../markers.ts";
import { anExecutionId, type BusyTenant } from "../two-namespaces.ts";
import {
  again,
  named,
  refused,
  rest,
  withOwnKey,
  type Call,
  type Cases,
  type Given,
  type Renew,
  type RestOptions,
} from "./call.ts";
import type { Doors } from "./doors.ts";

const PAYLOAD = { given: marker("request") };
const CRON = "0 0 0 1 1 ?";
const TAGS = [{ key: "team", value: "billing" }];
const TAGGED = [
  "metadata/workflow",
  "metadata/task",
  "scheduler/schedules",
  "event",
  "secrets",
  "environment",
];
const TASK_DEFINITION = { name: "defined", retryCount: 0 };
const HANDLER = {
  name: "handler",
  event: "conductor:none:none",
  active: true,
  actions: [{ action: "start_workflow", start_workflow: { name: "waiting" } }],
};
const SCHEMA = { name: "schema", version: 1, data: {} };
const inputParameters = { given: "${workflow.input.given}" };
/** Its executions wait for an update of the task `wait`. */
const WAITING = { name: "waiting", tasks: [aTask("wait", { type: "WAIT", inputParameters })] };
const SCHEDULE = {
  name: "conductor-schedule",
  cronExpression: CRON,
  scheduleStartTime: Date.parse("2090-01-01"),
  startWorkflowRequest: { name: "waiting", input: { given: marker("conductorScheduleInput") } },
};
const SCHEDULED_WF = {
  wfName: "waiting",
  status: "SHUTDOWN",
  cronExpression: "0 0 0 1 1 ? 2090",
  wfInput: { given: marker("scheduledWfInput") },
};

const execution: Given<string> = ({ ids }) => present(ids.execution);
const task: Given<string> = ({ ids }) => present(ids.task);
const ofExecution = { param: execution };
const inBulk = { bodyOf: (theirs: BusyTenant): object => [execution(theirs)] };
const ofSchedule = { param: ({ ids }: BusyTenant): string => ids.schedule ?? SCHEDULE.name };
const atWait = {
  param: (theirs: BusyTenant): readonly string[] => [execution(theirs), "wait", "COMPLETED"],
  body: PAYLOAD,
};
const completed = {
  bodyOf: (theirs: BusyTenant): object => ({
    taskId: task(theirs),
    status: "COMPLETED",
    outputData: PAYLOAD,
  }),
};

/** Makes a call that must succeed, with the rights of the tenant itself. @param path below `/api` @returns the body */
export async function conductor(
  theirs: BusyTenant,
  doors: Doors,
  request: `${string} /${string}`,
  body?: object | string,
): Promise<string> {
  const route = request.replace(" /", " /api/");
  const { outcome, text } = await rest(route, body === undefined ? {} : { body }).ask(
    theirs,
    theirs,
    doors,
  );
  assert.equal(outcome, "ok", `${route}: ${text}`);
  return text;
}

/** Takes the next task of a type. @returns its id */
export async function poll(theirs: BusyTenant, doors: Doors, type: string): Promise<string> {
  let tasks: readonly { readonly taskId: string }[] = [];
  await until(async () => {
    tasks = JSON.parse(
      await conductor(theirs, doors, `GET /tasks/poll/batch/${type}?timeout=5000`),
    );
    return tasks.length > 0;
  });
  return present(tasks[0]).taskId;
}

/** Registers the definitions and schedules that the calls name. */
export async function haveConductorDefinitions(theirs: BusyTenant, doors: Doors): Promise<void> {
  await conductor(theirs, doors, "PUT /metadata/workflow", [WAITING]);
  await conductor(theirs, doors, "POST /metadata/taskdefs", [TASK_DEFINITION]);
  await conductor(theirs, doors, "POST /scheduler/schedules", SCHEDULE);
  await conductor(theirs, doors, "POST /scheduling/metadata/scheduleWf", SCHEDULED_WF);
  await conductor(theirs, doors, "POST /event", HANDLER);
  await conductor(theirs, doors, "POST /schema", SCHEMA);
  await conductor(theirs, doors, "PUT /environment/region", "eu");
}

function by(request: `${string} /${string}`, body?: object | string): Renew {
  return (theirs, doors) => again(conductor(theirs, doors, request, body));
}

function anExecution(state: "running" | "paused" | "failed"): Renew {
  return async (theirs, doors) => {
    const input = { given: marker("conductorInput") };
    const id = await conductor(theirs, doors, "POST /workflow/waiting", input);
    if (state === "paused") await theirs.operations.runPause(id, undefined);
    if (state === "failed") {
      await conductor(theirs, doors, `POST /tasks/${id}/wait/FAILED`, {
        given: marker("conductorSignal"),
      });
      await until(async () => (await theirs.operations.runGet(id)).state === "failed");
    }
    return { ids: { execution: id } };
  };
}

const aScheduledTask: Renew = async (theirs, doors) => {
  const workflowDef = { name: "polled", tasks: [aTask("polled", { inputParameters })] };
  const start = { name: "polled", workflowDef, input: { given: marker("taskInput") } };
  return { ids: { execution: await conductor(theirs, doors, "POST /workflow", start) } };
};

const aPolledTask: Renew = async (theirs, doors) => {
  const { ids } = await aScheduledTask(theirs, doors);
  return { ids: { ...ids, task: await poll(theirs, doors, "polled") } };
};

/** @param route without `/api` */
function api(route: string, options?: RestOptions): Call {
  return rest(route.replace(" /", " /api/"), options);
}

function each(renew: Renew, calls: readonly Call[]): readonly Call[] {
  return calls.map((call) => ({ ...call, renew }));
}

const waitingTask: Given<string> = ({ executionId }) => `${executionId}_s1`;
const anotherExecution: Renew = async ({ operations }) => ({
  executionId: await anExecutionId(operations),
});

/** The operations that only Conductor's API calls. */
export const JOURNAL_CASES = {
  journalGet: {
    shows: [
      {
        ...api("GET /workflow/{id}", { param: ({ executionId }) => executionId }),
        alsoNeeds: ["tasks:read"],
      },
    ],
  },
  entryPlace: {
    same: [
      refused(api("POST /tasks", { body: { taskId: `${randomUUID()}_w1`, status: "COMPLETED" } })),
    ],
    others: each(aScheduledTask, [
      api("POST /tasks", {
        bodyOf: ({ ids }) => ({ taskId: `${ids.execution}_w1`, status: "COMPLETED" }),
      }),
    ]),
  },
  entryNoteList: { shows: [api("GET /tasks/{taskId}/log", { param: waitingTask })] },
  entryNoteAdd: {
    changes: [api("POST /tasks/{taskId}/log", { param: waitingTask, body: "line" })],
  },
  runTell: {
    changes: [
      {
        ...api("POST /tasks", {
          bodyOf: (theirs) => ({ taskId: waitingTask(theirs), status: "COMPLETED" }),
        }),
        alsoNeeds: ["runs:read"],
      },
    ],
    renew: anotherExecution,
  },
  runCommand: {
    changes: [
      {
        ...api("PUT /workflow/{id}/skiptask/{reference}", {
          param: ({ executionId }) => executionId,
          step: "later",
        }),
        alsoNeeds: ["runs:read"],
      },
    ],
    renew: anotherExecution,
  },
} satisfies Cases;

const EVERYTHING = "?includeTasks=true&includeClosed=true";

export const CONDUCTOR_READS: readonly Call[] = [
  ...[
    "/version",
    "/metadata/workflow/latest-versions",
    "/metadata/workflow/names",
    "/metadata/workflow/names-and-versions",
    "/metadata/taskdefs",
    "/metadata/tags",
    "/workflow/search",
    "/workflow/search-v2",
    "/workflow/search-by-tasks",
    "/workflow/search-by-tasks-v2",
    "/tasks/search",
    "/tasks/search-v2",
    "/tasks/queue/all",
    "/tasks/queue/all/verbose",
    "/tasks/queue/polldata/all",
    "/scheduler/schedules",
    "/scheduler/schedules/search",
    "/scheduler/search/executions",
    "/scheduler/managers",
    "/scheduling/metadata/scheduleWf",
    "/event",
    "/secrets",
    "/environment",
  ].map((path) => api(`GET ${path}`)),
  rest("GET /actuator/health"),
  withOwnKey("POST /api/token", (keySecret) => ({ keyId: "any", keySecret })),
  api("POST /metadata/workflow/validate", { body: WAITING }),
  api("POST /metadata/taskdefs/validate", { body: { name: "checked" } }),
  api("POST /event/validate", {
    body: {
      name: "checked",
      event: "conductor:a:b",
      actions: [{ action: "fail_task", fail_task: {} }],
    },
  }),
  api("GET /metadata/workflow/{name}", named("waiting")),
  api("GET /metadata/workflow/{name}/versions", named("waiting")),
  api("GET /metadata/taskdefs/{name}", named("defined")),
  api("GET /workflow/{id}", ofExecution),
  api("GET /workflow/{id}/status", { ...ofExecution, query: "?includeOutput=true" }),
  api("GET /workflow/{id}/status", {
    ...ofExecution,
    query: "?includeOutput=true&includeVariables=true",
  }),
  api("GET /workflow/{id}/tasks", ofExecution),
  api("POST /workflow/bulk/search", inBulk),
  api("GET /workflow/running/{name}", named("waiting")),
  api("POST /workflow/{name}/correlated", {
    ...named("order"),
    query: EVERYTHING,
    body: ["order"],
  }),
  api("GET /workflow/{name}/correlated/{correlationId}", {
    ...named("order"),
    step: "order",
    query: EVERYTHING,
  }),
  api("GET /tasks/{taskId}", { param: task }),
  api("GET /tasks/{taskId}/log", { param: task }),
  api("GET /admin/task/{type}", named("postponed")),
  ...["size", "sizes", "polldata"].map((path) =>
    api(`GET /tasks/queue/${path}`, { query: "?taskType=postponed" }),
  ),
  api("POST /tasks/queue/requeue/{type}", named("postponed")),
  api("GET /scheduler/nextFewSchedules", { query: `?cronExpression=${encodeURIComponent(CRON)}` }),
  api("GET /scheduler/schedules/{name}", ofSchedule),
  api("GET /scheduler/schedules/{name}/executions", ofSchedule),
  api("GET /scheduler/schedules/{name}/next-execution-times", ofSchedule),
  api("GET /scheduling/metadata/scheduleWf/{name}", named("waiting")),
  api("GET /scheduler/scheduled/workflows", { query: "?name=waiting" }),
  api("GET /scheduler/scheduled/workflows/executions", { query: "?name=waiting" }),
  api("GET /event/{name}", named(HANDLER.event)),
  api("POST /secrets"),
  api("GET /secrets/{name}/exists", named("their-secret")),
  refused(api("GET /secrets/{name}", named("their-secret"))),
  api("GET /environment/{name}", named("region")),
  api("GET /schema/{name}", named("schema")),
  api("GET /schema/{name}/{version}", { ...named("schema"), step: "1" }),
  ...TAGGED.map((path) => api(`GET /${path}/{name}/tags`, named("tagged"))),
];

export const CONDUCTOR_CHANGES: readonly Call[] = [
  api("POST /metadata/workflow", { query: "?overwrite=true", body: WAITING }),
  api("PUT /metadata/workflow", { body: [WAITING] }),
  api("POST /metadata/taskdefs", { body: [TASK_DEFINITION] }),
  ...each(by("POST /metadata/taskdefs", [TASK_DEFINITION]), [
    api("PUT /metadata/taskdefs", { body: TASK_DEFINITION }),
    api("DELETE /metadata/taskdefs/{name}", named("defined")),
  ]),
  api("POST /workflow", { body: { name: "waiting", input: PAYLOAD } }),
  api("POST /workflow/{name}", { ...named("waiting"), body: PAYLOAD }),
  api("POST /workflow/execute/{name}", { ...named("waiting"), body: { input: PAYLOAD } }),
  api("POST /workflow/execute/{name}/{version}", {
    ...named("waiting"),
    step: "1",
    query: "?returnStrategy=BLOCKING_TASK_INPUT",
    body: { input: PAYLOAD },
  }),
  api("POST /workflow/test", { body: { name: "waiting", input: PAYLOAD } }),
  ...each(anExecution("running"), [
    api("PUT /workflow/decide/{id}", ofExecution),
    api("POST /workflow/{id}/resetcallbacks", ofExecution),
    api("POST /admin/sweep/requeue/{workflowId}", ofExecution),
    api("POST /admin/consistency/verifyAndRepair/{workflowId}", ofExecution),
    api("PUT /workflow/{id}/pause", ofExecution),
    api("PUT /workflow/bulk/pause", inBulk),
    api("DELETE /workflow/{id}", ofExecution),
    api("POST /workflow/bulk/terminate", inBulk),
    api("DELETE /workflow/{id}/terminate-remove", ofExecution),
    api("DELETE /workflow/bulk/terminate-remove", inBulk),
    api("POST /tasks/{workflowId}/{reference}/{status}", atWait),
    api("POST /tasks/{workflowId}/{reference}/{status}/sync", atWait),
    api("POST /queue/update/{workflowId}/{reference}/{status}", atWait),
    api("POST /tasks/{workflowId}/{status}/signal", {
      ...ofExecution,
      step: "COMPLETED",
      body: PAYLOAD,
    }),
    api("POST /tasks/{workflowId}/{status}/signal/sync", {
      ...ofExecution,
      step: "COMPLETED",
      body: PAYLOAD,
    }),
  ]),
  ...each(anExecution("paused"), [
    api("PUT /workflow/{id}/resume", ofExecution),
    api("PUT /workflow/bulk/resume", inBulk),
  ]),
  ...each(anExecution("failed"), [
    api("POST /workflow/{id}/retry", ofExecution),
    api("POST /workflow/bulk/retry", inBulk),
    api("POST /workflow/{id}/restart", ofExecution),
    api("POST /workflow/bulk/restart", inBulk),
    api("POST /workflow/{id}/rerun", { ...ofExecution, body: { workflowInput: PAYLOAD } }),
    api("DELETE /workflow/bulk/remove", inBulk),
  ]),
  ...each(aPolledTask, [
    api("POST /tasks", completed),
    { ...api("POST /tasks/update-v2", completed), isDelivery: true },
    api("POST /tasks/{taskId}/log", { param: task, body: marker("taskLog") }),
    api("POST /queue/update/{workflowId}/task/{taskId}/{status}", {
      param: (theirs) => [execution(theirs), task(theirs), "COMPLETED"],
      body: PAYLOAD,
    }),
  ]),
  { ...api("GET /tasks/poll/{type}", named("polled")), renew: aScheduledTask, isDelivery: true },
  ...each(by("POST /scheduler/schedules", SCHEDULE), [
    api("POST /scheduler/schedules", { body: SCHEDULE }),
    api("PUT /scheduler/schedules/{name}/pause", ofSchedule),
    api("GET /scheduler/schedules/{name}/pause", ofSchedule),
    api("PUT /scheduler/bulk/pause", { body: [SCHEDULE.name] }),
    api("DELETE /scheduler/schedules/{name}", ofSchedule),
  ]),
  ...each(by("POST /scheduler/schedules", { ...SCHEDULE, paused: true }), [
    api("PUT /scheduler/schedules/{name}/resume", ofSchedule),
    api("GET /scheduler/schedules/{name}/resume", ofSchedule),
    api("PUT /scheduler/bulk/resume", { body: [SCHEDULE.name] }),
  ]),
  api("POST /scheduling/metadata/scheduleWf", { body: SCHEDULED_WF }),
  api("PUT /scheduling/metadata/scheduleWf/{name}", {
    ...named("waiting"),
    query: "?status=SHUTDOWN",
  }),
  api("PUT /event", { body: HANDLER }),
  {
    ...api("POST /event", { body: HANDLER }),
    renew: ({ operations }) =>
      again(operations.recordDelete({ kind: "event_handler", name: HANDLER.name })),
  },
  {
    ...api("DELETE /event/{name}", named(HANDLER.name)),
    renew: ({ operations }) =>
      again(
        operations.recordPut({
          kind: "event_handler",
          name: HANDLER.name,
          version: 1,
          value: HANDLER,
        }),
      ),
  },
  ...each(by("PUT /secrets/key", marker("secretValue")), [
    api("PUT /secrets/{name}", { ...named("key"), body: marker("secretValue") }),
    api("DELETE /secrets/{name}", named("key")),
  ]),
  ...each(by("PUT /environment/region", "eu"), [
    api("PUT /environment/{name}", { ...named("region"), body: "us" }),
    api("DELETE /environment/{name}", named("region")),
  ]),
  {
    ...api("DELETE /schema/{name}/{version}", { ...named("schema"), step: "1" }),
    renew: by("POST /schema", SCHEMA),
  },
  ...TAGGED.flatMap((path) =>
    ["POST", "PUT", "DELETE"].map((method) =>
      api(`${method} /${path}/{name}/tags`, { ...named("tagged"), body: TAGS }),
    ),
  ),
];
