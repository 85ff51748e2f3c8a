/** Runs of workflows under `/runs`. */
import { RUN_OPTIONS } from "@baton/sdk/internal";
import { Type, type Static } from "@fastify/type-provider-typebox";

import { exactJson } from "../../base/json/exact-json.ts";
import {
  LOG_LIST_LIMIT_DEFAULT,
  LOG_LIST_LIMIT_MAX,
  MESSAGE_BYTES_MAX,
} from "../../base/limits.ts";
import { optional } from "../../base/schema.ts";
import { optionSchemas } from "../../engine/jobs/domain/option-schemas.ts";
import {
  RunHistory,
  StepDetails,
  StepExecutionPage,
} from "../../workflows/runs/domain/run-history.ts";
import type { RunRequest } from "../../workflows/runs/domain/run-request.ts";
import { RetryPlan, Run, RunLogPage } from "../../workflows/runs/domain/run-schemas.ts";
import type { RunView } from "../../workflows/runs/domain/run-view.ts";
import type { HttpApp } from "../http/app.ts";
import { acceptJson, memberOf, memberText } from "../http/json-body.ts";
import type { RouteOptions } from "../http/routes.ts";
import { compileShape } from "../http/shape.ts";
import { sendEvents, viewEvents, type ServerSentEvent } from "../http/sse.ts";
import { textOf, viewOf } from "../http/view-json.ts";
import { readOptions } from "../../requests/read-options.ts";
import { runTargetOf } from "../../requests/run-target.ts";
import { execution } from "./approvals.ts";
import { payloadText, type WithPayloads } from "../values/body-payloads.ts";
import { listCompiler, readList } from "./jobs/bulk-items.ts";
import { reason } from "./jobs/job-change.ts";
import { eventStream } from "./jobs/job-events.ts";
import { traceOf } from "./jobs/job-submit.ts";
import { changeOnce, requestId, writeOnce } from "./jobs/receipts.ts";
import { refusals } from "./refusals.ts";
import { closed, paging, routesOf } from "./route.ts";
import { isValidated } from "./workflow-json.ts";
import { runJson } from "./run-json.ts";
import { REPAIR_KINDS } from "../../workflows/runs/domain/retry-plan.ts";
import {
  decisionFields,
  decisionsOf,
  fact,
  repairCount,
  requireDecisions,
} from "./repairs/decisions.ts";

const Started = Type.Object({
  runId: Type.String({ format: "uuid" }),
  isDuplicate: Type.Boolean(),
});
const done = { 204: Type.Null(), ...refusals(400, 404, 409) };
const Empty = closed({});
const stepRange = {
  stepLimit: Type.Optional(
    Type.Integer({ minimum: 0, description: "The most steps to return. Default: all." }),
  ),
  stepOffset: Type.Optional(
    Type.Integer({ description: "Steps to skip. A negative number counts from the end." }),
  ),
};

const generation = Type.Optional(
  Type.Integer({
    minimum: 1,
    description: "An earlier generation of a function. Default: the current one.",
  }),
);

const RunBody = closed({
  workflow: optional(Type.String({ description: "Mutually exclusive with definition." })),
  definition: Type.Optional(
    Type.Unknown({ description: "Inline definition, used only for this run." }),
  ),
  input: Type.Optional(Type.Unknown()),
  isValidated,
  ...optionSchemas(RUN_OPTIONS),
});

const isRunBody = compileShape<Static<typeof RunBody>>(RunBody);

/** @param exact the body with the numbers of its payloads as they were written */
function runRequestOf(
  request: WithPayloads,
  body: Static<typeof RunBody>,
  exact: unknown,
): RunRequest {
  return {
    ...runTargetOf({
      workflow: body.workflow ?? undefined,
      version: body.version ?? undefined,
      definition: memberOf(exact, "definition") ?? undefined,
    }),
    input: payloadText(request, memberOf(exact, "input")),
    ...(body.isValidated === true && { isValidated: true }),
    ...readOptions(RUN_OPTIONS, body, "body"),
  };
}

export function runRoutes(app: HttpApp, options: RouteOptions): void {
  const route = routesOf(app, "runs");
  route("POST /runs", {
    operationId: "startRun",
    summary: "Starts a run of a stored workflow or an inline definition",
    calls: ["runStart"],
    repeat: { hasReceipt: true },
    body: closed({ ...RunBody.properties, requestId }),
    response: { 200: Started, 201: Started, ...refusals(400, 404, 409, 413, 415, 429) },
    handler: async (request, reply) => {
      const body = exactJson(request.body, request.bodyText);
      const run = { ...runRequestOf(request, request.body, body), ...traceOf(request) };
      const [started] = await writeOnce(request, {
        write: async (id) => [await request.operations.runStart(run, id)],
        recover: (id) => request.operations.runStartRecover(id),
      });
      if (started === undefined) throw new Error("a start answered nothing for one run");
      return reply
        .code(started.isDuplicate ? 200 : 201)
        .header("location", `/api/v1/runs/${started.runId}`)
        .send(started);
    },
  });

  void app.register(async (scope: HttpApp) => {
    // An input is nested three levels deep: in the body, its array and a run.
    acceptJson(scope, 3);
    scope.post(
      "/runs/bulk",
      {
        bodyLimit: MESSAGE_BYTES_MAX,
        validatorCompiler: listCompiler("runs"),
        config: { calls: ["runStartMany"], isBulk: true, repeat: { hasReceipt: true } },
        schema: {
          operationId: "startRuns",
          summary: "Starts 1 to 1,000 runs atomically",
          description:
            "Every invalid run is reported with its index in details.items of a bulk_rejected problem; " +
            "then none is started. A single invalid run returns its own error.",
          tags: ["runs"],
          body: closed({
            runs: Type.Unsafe<readonly unknown[]>({ type: "array", items: RunBody }),
            requestId,
          }),
          response: {
            201: Type.Object({
              runs: Type.Array(Started, { description: "In the order of the request." }),
            }),
            ...refusals(400, 404, 409, 413, 415, 429),
          },
        },
      },
      async (request, reply) => {
        const trace = traceOf(request);
        const list = { name: "runs", text: request.bodyText } as const;
        const { specs, unread } = readList(request.body.runs, list, isRunBody, (run, exact) => ({
          ...runRequestOf(request, run, exact),
          ...trace,
        }));
        const started = await writeOnce(request, {
          write: (id) => request.operations.runStartMany(specs, unread, id),
          recover: (id) => request.operations.runStartRecover(id),
        });
        return reply.code(201).send({ runs: [...started] });
      },
    );
  });

  route("GET /runs/:id", {
    operationId: "getRun",
    summary: "One run with its steps",
    query: { ...stepRange, generation },
    response: { 200: textOf(Run), ...refusals(400, 404) },
    handler: async ({ params, query, operations }, reply) => {
      const text = await runJson(await operations.runGet(params.id, query, query.generation));
      return reply.type("application/json").send(text);
    },
  });

  route("GET /runs/:id/events", {
    operationId: "watchRun",
    summary: "Watches one run",
    description:
      "Server-sent events named `run`, each a whole run: its current state, then after each change until it finishes.",
    query: stepRange,
    response: {
      200: eventStream("run", "Run"),
      ...refusals(400, 404, 429),
    },
    handler: async (request, reply) => {
      using watch = options.longRequests.open(reply.raw);
      const run = request.operations.watchRun(
        request.params.id,
        watch.signal,
        false,
        request.query,
      );
      const views = run[Symbol.asyncIterator]();
      // The first view is awaited before anything is sent, so that an unknown run is a plain 404.
      const first = await views.next();
      if (first.done === true) return await reply.send("");
      await sendEvents(reply, viewEvents(first.value, views, runEvent), watch.signal, options);
      return await reply;
    },
  });

  route("GET /runs/:id/history", {
    operationId: "getRunHistory",
    summary: "Who paused, repaired and approved a run, and which steps failed",
    response: { 200: viewOf(RunHistory), ...refusals(404) },
    handler: ({ params, operations }) => operations.runHistoryGet(params.id),
  });

  route("GET /runs/:id/steps/:step", {
    operationId: "getStep",
    summary: "One step with its attempts and its whole output",
    query: { generation },
    response: { 200: viewOf(StepDetails), ...refusals(400, 404) },
    handler: ({ params, query, operations }) =>
      operations.stepGet(params.id, params.step, query.generation),
  });

  route("GET /runs/:id/steps/:step/executions", {
    operationId: "listStepExecutions",
    summary: "Every iteration, branch and repetition of a step",
    query: paging(),
    response: { 200: viewOf(StepExecutionPage), ...refusals(400, 404) },
    handler: ({ params, query, operations }) =>
      operations.stepExecutionList(params.id, params.step, query),
  });

  route("GET /runs/:id/logs", {
    operationId: "listRunLogs",
    summary: "Log lines of all steps of a run, in the order in which they arrived",
    query: paging(LOG_LIST_LIMIT_DEFAULT, LOG_LIST_LIMIT_MAX),
    response: { 200: viewOf(RunLogPage), ...refusals(400, 404) },
    handler: (request) =>
      request.operations.runLogList({
        runId: request.params.id,
        ...request.query,
      }),
  });

  route("POST /runs/:id/restart", {
    operationId: "restartRun",
    summary: "Restarts a run in any state",
    calls: ["runRestart"],
    body: closed({
      input: Type.Optional(Type.Unknown({ description: "Default: the original input." })),
      ...decisionFields,
      repairCount,
    }),
    isBodyOptional: true,
    response: done,
    handler: (request) =>
      request.operations.runRestart(request.params.id, memberText(request, "input"), {
        decisions: decisionsOf(request),
        repairCount: request.body.repairCount,
        questionsId: request.body.questionsId,
      }),
  });

  route("POST /runs/:id/pause", {
    operationId: "pauseRun",
    summary: "Pauses a run",
    description: "Running steps continue.",
    calls: ["runPause"],
    body: closed({ reason }),
    isBodyOptional: true,
    response: done,
    handler: (request) =>
      request.operations.runPause(request.params.id, request.body.reason ?? undefined),
  });

  route("DELETE /runs/:id", {
    operationId: "deleteRun",
    summary: "Deletes a finished run with its children and their jobs",
    calls: ["runDelete"],
    response: done,
    handler: (request) => request.operations.runDelete(request.params.id),
  });

  route("POST /runs/:id/resume", {
    operationId: "resumeRun",
    summary: "Resumes a run",
    calls: ["runResume"],
    body: Empty,
    isBodyOptional: true,
    response: done,
    handler: (request) => request.operations.runResume(request.params.id),
  });

  route("POST /runs/:id/cancel", {
    operationId: "cancelRun",
    summary: "Cancels a run, then runs its compensations and finally steps",
    description: "A repeated call does not stop them.",
    calls: ["runCancel"],
    body: closed({
      reason,
      force: optional(
        Type.Boolean({
          description:
            "Also stops compensations and finally steps. Steps that are not undone become unresolved.",
        }),
      ),
    }),
    isBodyOptional: true,
    response: done,
    handler: ({ params, body, operations }) =>
      operations.runCancel(params.id, body.reason ?? undefined, body.force === true),
  });

  route("POST /runs/:id/retry", {
    operationId: "retryRun",
    summary: "Retries a run's failed and cancelled steps and their downstream steps",
    calls: ["runRetry"],
    body: closed({ ...decisionFields, repairCount, requireDecisions }),
    isBodyOptional: true,
    response: done,
    handler: (request) =>
      request.operations.runRetry(
        request.params.id,
        decisionsOf(request),
        request.body.repairCount,
        request.body.questionsId,
      ),
  });

  route("GET /runs/:id/retry-plan", {
    operationId: "planRetry",
    summary: "What a retry would run, and under which idempotency keys",
    description:
      "It changes nothing. It lists the steps that need decisions, and is otherwise refused when the retry would be.",
    response: { 200: viewOf(RetryPlan), ...refusals(404, 409) },
    handler: ({ params, operations }) => operations.runRetryPlan(params.id),
  });

  route("POST /runs/:id/repair-plan", {
    operationId: "planRepair",
    summary: "What a retry, a rerun, a skip or a restart would run, and which decisions it needs",
    description: "It changes nothing.",
    calls: ["runRepairPlan"],
    repeat: { isReadOnly: true },
    body: closed({
      kind: Type.Enum(REPAIR_KINDS, { type: "string" }),
      step: optional(Type.String({ description: "Of a rerun or a skip." })),
      input: Type.Optional(Type.Unknown({ description: "Of a rerun or a restart." })),
      ...decisionFields,
      repairCount,
    }),
    response: { 200: viewOf(RetryPlan), ...refusals(400, 404, 409) },
    handler: (request) =>
      request.operations.runRepairPlan(request.params.id, {
        kind: request.body.kind,
        step: request.body.step ?? undefined,
        input: memberText(request, "input"),
        decisions: decisionsOf(request),
        repairCount: request.body.repairCount,
        questionsId: request.body.questionsId,
      }),
  });

  route("POST /runs/:id/steps/:step/undo", {
    operationId: "undoStep",
    summary: "Compensates an unresolved step",
    description: "A run that has ended runs until that is done, and ends again.",
    calls: ["runUndo"],
    body: Empty,
    isBodyOptional: true,
    response: done,
    handler: ({ params, operations }) => operations.runUndo(params.id, params.step),
  });

  route("POST /runs/:id/steps/:step/dismiss", {
    operationId: "dismissStep",
    summary: "Dismisses an unresolved step, and leaves its effect as it is",
    calls: ["runDismiss"],
    body: closed({ answer: fact }),
    isBodyOptional: true,
    response: done,
    handler: ({ params, body, operations }) =>
      operations.runDismiss(params.id, params.step, body.answer),
  });

  route("POST /runs/:id/signals/:name", {
    operationId: "signalRun",
    summary: "Sends a signal to a run; it is buffered until a step waits for it",
    calls: ["runSignal"],
    repeat: { hasReceipt: true },
    body: closed({
      payload: Type.Optional(Type.Unknown({ description: "The output of the step." })),
      id: optional(
        Type.String({
          description: "Deduplication id: a second signal with the same id is ignored.",
        }),
      ),
      execution,
      requestId,
    }),
    response: done,
    handler: async (request) => {
      const signal = {
        name: request.params.name,
        payload: memberText(request, "payload") ?? "null",
        id: request.body.id ?? undefined,
        execution: request.body.execution ?? undefined,
        startedBy: traceOf(request)?.startedBy,
      };
      await changeOnce(request, (id) =>
        request.operations.runSignal(request.params.id, signal, id),
      );
    },
  });

  route("POST /runs/:id/steps/:step/rerun", {
    operationId: "rerunStep",
    summary: "Reruns a step and its downstream steps",
    calls: ["runRerun"],
    body: closed({
      input: Type.Optional(Type.Unknown({ description: "Overrides the step's input." })),
      ...decisionFields,
      repairCount,
    }),
    isBodyOptional: true,
    response: done,
    handler: (request) =>
      request.operations.runRerun(
        request.params.id,
        request.params.step,
        memberText(request, "input"),
        decisionsOf(request),
        request.body.repairCount,
        request.body.questionsId,
      ),
  });

  route("GET /runs/:id/steps/:step/approval-link", {
    operationId: "getApprovalLink",
    summary: "Returns the approval link of a step",
    description:
      "The link approves or rejects the step, once, within 30 days. Anyone can use it, unless the step names approvers.",
    response: { 200: Type.Object({ url: Type.String() }), ...refusals(404) },
    handler: async (request) => {
      const { id, step } = request.params;
      return request.operations.runApprovalLink(id, step);
    },
  });

  route("POST /runs/:id/steps/:step/skip", {
    operationId: "skipStep",
    summary: "Skips a step, as if it had succeeded without an output",
    calls: ["runSkip"],
    body: closed({ ...decisionFields, repairCount }),
    isBodyOptional: true,
    response: done,
    handler: (request) =>
      request.operations.runSkip(
        request.params.id,
        request.params.step,
        decisionsOf(request),
        request.body.repairCount,
        request.body.questionsId,
      ),
  });
}

async function runEvent(run: RunView): Promise<ServerSentEvent> {
  return { event: "run", data: await runJson(run) };
}
