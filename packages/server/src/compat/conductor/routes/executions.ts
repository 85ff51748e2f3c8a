/** `/api/workflow`: executions of workflows. */
import type { FastifyRequest } from "fastify";
import { z } from "zod";

import type { HttpApp } from "../../../api/http/app.ts";
import type { Operations } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import { isUuid } from "../../../base/job-id.ts";
import { checkName } from "../../../base/names.ts";
import type { RunOptions } from "../../../engine/jobs/domain/job-target.ts";
import { DEFAULT_QUEUE } from "../../../engine/jobs/domain/new-job.ts";
import type { WorkflowDefinition } from "../../../workflows/definitions/domain/definition.ts";
import type { RunRequest, RunTarget } from "../../../workflows/runs/domain/run-request.ts";
import type { RunSummary, RunView } from "../../../workflows/runs/domain/run-view.ts";
import { ConductorWorkflow } from "../domain/definition.ts";
import { queueOf } from "../domain/domains.ts";
import { enforcedSchema } from "../domain/enforced-schema.ts";
import { outputOf, workflowStatus } from "../domain/execution.ts";
import { Domains, flag, Id, Named, option, Payload, Reason } from "../domain/json-schemas.ts";
import { knownDefinition } from "../domain/known-definition.ts";
import type { Given } from "../interpreter/execution.ts";
import type { PolledWorkers } from "../polled-workers.ts";
import { invalid, read } from "./conductor-error.ts";
import { findWorkflow, translated } from "./metadata.ts";
import { readExecution } from "./read-execution.ts";
import {
  rerun,
  RerunRequest,
  restart,
  resume,
  retry,
  skip,
  SkipRequest,
  terminate,
} from "./recovery.ts";
import { resetCallbacks } from "./task-updates.ts";

const Priority = option(z.coerce.number().pipe(z.int().min(0).max(99)));
export const StartRequest = z.object({
  name: z.string().nullish(),
  version: option(z.int32()).nullish(),
  correlationId: z.string().nullish(),
  input: Payload.nullish(),
  taskToDomain: Domains.nullish(),
  priority: Priority.nullish(),
  workflowDef: z.unknown().optional(),
  externalInputPayloadStoragePath: z
    .literal("", "is not supported: send the input itself")
    .nullish(),
  idempotencyKey: z.string().nullish(),
  idempotencyStrategy: z.enum(["FAIL", "RETURN_EXISTING", "FAIL_ON_RUNNING"]).nullish(),
});
export type StartRequest = z.infer<typeof StartRequest>;
const StartQuery = z.object({
  version: z.coerce.number().pipe(z.int32()).optional(),
  correlationId: z.string().optional(),
  priority: Priority.optional(),
});
const RestartQuery = z.object({ useLatestDefinitions: flag });
const RetryQuery = z.object({ resumeSubworkflowTasks: flag });
const Skipped = z.object({ id: z.string(), reference: z.string() });
const GetQuery = z.object({ includeTasks: flag });
const StatusQuery = z.object({ includeOutput: flag, includeVariables: flag });

export function executionRoutes(app: HttpApp, workers: PolledWorkers): void {
  const runOf = ({ params }: FastifyRequest): string => read(Id, params).id;

  app.post("/workflow", async ({ operations, body }, reply) =>
    reply.type("text/plain").send(await startExecution(operations, read(StartRequest, body))),
  );
  app.post("/workflow/:name", async ({ operations, params, query, body }, reply) => {
    const { name } = read(Named, params);
    const input = read(Payload, body ?? {});
    const runId = await startExecution(operations, { ...read(StartQuery, query), name, input });
    return reply.type("text/plain").send(runId);
  });
  app.get("/workflow/:id", async (request) => {
    const hasTasks = read(GetQuery, request.query).includeTasks !== false;
    return readExecution(request.operations, runOf(request), hasTasks);
  });
  app.get("/workflow/:id/status", async (request) => {
    const { includeOutput, includeVariables } = read(StatusQuery, request.query);
    // Clients ask for this again and again while they wait.
    const run = await readStatus(request.operations, runOf(request), includeVariables === true);
    return {
      workflowId: run.id,
      correlationId: run.correlationId,
      status: workflowStatus(run),
      ...(includeOutput === true && { output: outputOf(run) }),
      ...(includeVariables === true && { variables: run.variables }),
    };
  });
  app.delete("/workflow/:id", async (request, reply) => {
    await terminate(request.operations, runOf(request), read(Reason, request.query).reason);
    return reply.send();
  });
  app.put("/workflow/:id/pause", async (request, reply) => {
    await request.operations.runPause(runOf(request), undefined);
    return reply.send();
  });
  app.put("/workflow/:id/resume", async (request, reply) => {
    await resume(request.operations, runOf(request));
    return reply.send();
  });
  app.put("/workflow/decide/:id", async (request, reply) => {
    // Baton decides after every change by itself, so there is nothing to do. The read only answers 404 for an unknown execution.
    await request.operations.runGet(runOf(request));
    return reply.send();
  });
  app.put("/workflow/:id/skiptask/:reference", async ({ operations, params, body }, reply) => {
    const { id, reference } = read(Skipped, params);
    await skip(operations, id, { reference, ...read(SkipRequest, body ?? {}) });
    return reply.send();
  });
  app.post("/workflow/:id/retry", async (request, reply) => {
    const isInChild = read(RetryQuery, request.query).resumeSubworkflowTasks === true;
    await retry(request.operations, runOf(request), isInChild);
    return reply.code(204).send();
  });
  app.post("/workflow/:id/resetcallbacks", async (request, reply) => {
    const id = runOf(request);
    const { state } = await request.operations.runGet(id);
    if (state !== "running") throw new AppError("run_finished", `Workflow ${id} has ended.`);
    await resetCallbacks(request.operations, workers, id);
    return reply.code(204).send();
  });
  app.post("/workflow/:id/restart", async (request, reply) => {
    const isLatest = read(RestartQuery, request.query).useLatestDefinitions === true;
    await restart(request.operations, runOf(request), isLatest);
    return reply.code(204).send();
  });
  app.post("/workflow/:id/rerun", async (request, reply) => {
    const { operations, body } = request;
    const id = runOf(request);
    await rerun(operations, id, read(RerunRequest, body ?? {}));
    return reply.type("text/plain").send(id);
  });
}

/** @returns the id of the execution */
export async function startExecution(
  operations: Operations,
  request: StartRequest & Pick<RunRequest, "depth"> & Pick<Given, "test" | "event">,
): Promise<string> {
  const { correlationId, idempotencyKey, idempotencyStrategy } = request;
  const { given, jobDefaults } = await routingOf(operations, request);
  const { target, definition } = await targetOf(operations, request);
  const { runId, isDuplicate } = await operations.runStart({
    ...target,
    input: JSON.stringify({ ...templateOf(definition.origin), ...request.input }),
    inputSchema: definition.inputSchema ?? (await namedInputSchema(operations, definition)),
    ...(typeof correlationId === "string" && { correlationId }),
    depth: request.depth,
    given: { ...given, test: request.test, event: request.event },
    ...(jobDefaults && { jobDefaults }),
    ...(typeof idempotencyKey === "string" && idempotencyKey !== "" && { idempotencyKey }),
    isKeyFreedAtEnd: idempotencyStrategy === "FAIL_ON_RUNNING",
    mayLackLimitKey: true,
  });
  if (!isDuplicate || idempotencyStrategy === "RETURN_EXISTING") return runId;
  const message = `Workflow ${runId} was started with the idempotency key ${idempotencyKey}.`;
  throw new AppError("idempotency_conflict", message, { runId });
}

/** The options of a run that give its tasks the domains and the priority of a request. @throws AppError invalid_argument */
export async function routingOf(
  operations: Operations,
  request: Pick<StartRequest, "taskToDomain" | "priority">,
): Promise<Pick<RunOptions, "given" | "jobDefaults">> {
  const { taskToDomain } = request;
  const priority = request.priority ?? 0;
  const queues = await queuesOf(operations, taskToDomain ?? {});
  const jobDefaults = {
    ...(priority > 0 && { priority }),
    ...(queues.length > 0 && { queues: Object.fromEntries(queues) }),
  };
  return {
    ...(queues.length > 0 && { given: { taskToDomain } }),
    ...(Object.keys(jobDefaults).length > 0 && { jobDefaults }),
  };
}

/** Of several domains the first one counts for which workers poll, else the last one. @throws AppError invalid_argument */
async function queuesOf(
  operations: Operations,
  taskToDomain: Readonly<Record<string, string>>,
): Promise<readonly (readonly [task: string, queue: string])[]> {
  const wanted = Object.entries(taskToDomain).map(
    ([task, domains]) => [task, domains.split(",").map(queueOf)] as const,
  );
  const hasChoice = wanted.some(([, queues]) => queues.length > 1);
  const polled = new Set(
    hasChoice ? (await operations.workerList()).flatMap(({ queues }) => queues) : [],
  );
  return wanted.map(([task, queues]) => {
    const queue = queues.find((one) => polled.has(one)) ?? queues.at(-1) ?? DEFAULT_QUEUE;
    const problem = checkName("taskToDomain", queue);
    if (problem !== undefined) throw invalid([problem]);
    return [task, queue];
  });
}

/** @throws AppError run_not_found */
async function readStatus(
  operations: Operations,
  id: string,
  hasVariables: boolean,
): Promise<RunSummary & Partial<Pick<RunView, "variables">>> {
  if (!hasVariables && isUuid(id)) {
    const options = { filter: { runIds: [id] }, includePayloads: true, limit: 1 };
    const [found] = (await operations.runList(options)).items;
    if (found !== undefined) return found;
  }
  return operations.runGet(id);
}

interface Target {
  readonly target: RunTarget;
  readonly definition: WorkflowDefinition;
}

/** The schema that a workflow names for its input, as the registry has it now. @throws AppError invalid_input if it cannot be checked */
async function namedInputSchema(
  operations: Operations,
  { origin }: WorkflowDefinition,
): Promise<object | undefined> {
  const workflow = knownDefinition(origin)?.workflow ?? {};
  const schema = await enforcedSchema(workflow, "input", (name, version) =>
    operations.recordGet({ kind: "schema", name, version }),
  );
  if (schema?.kind === "problem") throw new AppError("invalid_input", schema.problem);
  return schema?.data;
}

/** @throws AppError workflow_not_found, invalid_argument */
export async function definitionToStart(
  operations: Operations,
  { name, version, workflowDef }: StartRequest,
): Promise<ConductorWorkflow> {
  if (workflowDef !== undefined && workflowDef !== null)
    return read(ConductorWorkflow, workflowDef);
  const wanted = (version ?? 0) > 0 ? Number(version) : undefined;
  const { definition } = await operations.workflowGet(name ?? "", wanted);
  return read(ConductorWorkflow, definition.origin);
}

async function targetOf(operations: Operations, request: StartRequest): Promise<Target> {
  const { workflowDef } = request;
  if (workflowDef !== undefined && workflowDef !== null) {
    const definition = await translated(operations, workflowDef);
    return { target: { definition }, definition };
  }
  if (typeof request.name !== "string") {
    throw invalid([{ field: "name", message: "name must be that of a workflow, got none" }]);
  }
  const wanted = (request.version ?? 0) > 0 ? Number(request.version) : undefined;
  const { name, version, definition } = await operations.workflowGet(request.name, wanted);
  return { target: { workflow: name, version }, definition };
}

/** What the definition gives for input that is missing; nothing when there is no such workflow. */
export async function inputTemplateOf(
  operations: Operations,
  { name, version }: { readonly name: string; readonly version?: number | null | undefined },
): Promise<Readonly<Record<string, unknown>>> {
  const wanted = (version ?? 0) > 0 ? Number(version) : undefined;
  return templateOf((await findWorkflow(operations, name, wanted))?.definition.origin);
}

export function templateOf(origin: unknown): Readonly<Record<string, unknown>> {
  return knownDefinition(origin)?.workflow.inputTemplate ?? {};
}
