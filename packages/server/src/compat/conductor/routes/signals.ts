/** `/api/tasks/{workflowId}/{status}/signal`: ends the task at which an execution waits, wherever that is. */
import { z } from "zod";

import type { HttpApp } from "../../../api/http/app.ts";
import type { LongRequests } from "../../../api/http/long-requests.ts";
import type { Operations } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import type { RunView } from "../../../workflows/runs/domain/run-view.ts";
import { blockedTask } from "../domain/blocked-task.ts";
import { Payload } from "../domain/json-schemas.ts";
import { memberOf } from "../domain/references.ts";
import { stepTaskId } from "../domain/task-id.ts";
import { read } from "./conductor-error.ts";
import { readExecution, readTask } from "./read-execution.ts";
import { STATUSES, signal } from "./task-updates.ts";
import { untilBlocked } from "./until-blocked.ts";

const WAIT_MS_DEFAULT = 5_000;
const WAIT_MS_MAX = 600_000;
/** Workflows inside of workflows in which the task is looked for. */
const DEPTH_MAX = 20;

const STRATEGIES = [
  "TARGET_WORKFLOW",
  "BLOCKING_WORKFLOW",
  "BLOCKING_TASK",
  "BLOCKING_TASK_INPUT",
] as const;
export const Strategy = z.enum(STRATEGIES).default("TARGET_WORKFLOW");
type Strategy = z.infer<typeof Strategy>;

const Params = z.object({ workflowId: z.string(), status: z.enum(STATUSES) });
const Query = z.object({
  returnStrategy: Strategy,
  timeoutMillis: z.coerce.number().int().min(0).max(WAIT_MS_MAX).default(WAIT_MS_DEFAULT),
});

export function signalRoutes(app: HttpApp, longRequests: LongRequests): void {
  app.post("/tasks/:workflowId/:status/signal", async (request, reply) => {
    await signalBlocked(request.operations, read(Params, request.params), request.body);
    return reply.send();
  });
  app.post("/tasks/:workflowId/:status/signal/sync", async (request, reply) => {
    const { operations, params, body } = request;
    const place = read(Params, params);
    const { returnStrategy, timeoutMillis } = read(Query, request.query);
    if (!(await signalBlocked(operations, place, body))) {
      const message = `Found no blocked task in workflow ${place.workflowId} to signal`;
      throw new AppError("step_not_found", message);
    }
    using open = longRequests.open(reply.raw);
    const late = AbortSignal.timeout(timeoutMillis);
    await untilBlocked(operations, place.workflowId, [], AbortSignal.any([open.signal, late]));
    const facts = { requestId: request.id, signalTimeout: late.aborted };
    return await signalResponse(operations, place.workflowId, returnStrategy, facts);
  });
}

/** @returns whether a task was waiting @throws AppError run_not_found */
async function signalBlocked(
  operations: Operations,
  { workflowId, status }: z.infer<typeof Params>,
  body: unknown,
): Promise<boolean> {
  const blocked = await findBlocked(operations, workflowId);
  if (blocked === undefined) return false;
  const outputData = read(Payload, body ?? {});
  const place = { kind: "step", runId: blocked.run.id, reference: blocked.reference } as const;
  const taskId = stepTaskId(place.runId, place.reference);
  await signal(operations, place, { taskId, status, outputData });
  return true;
}

interface Blocked {
  readonly run: RunView;
  readonly reference: string;
}

/** The first task that waits for something outside, in the workflow or in one that it waits for. */
async function findBlocked(
  operations: Operations,
  runId: string,
  depth = 0,
): Promise<Blocked | undefined> {
  const run = await operations.runGet(runId);
  if (run.state !== "running") return undefined;
  const reference = blockedTask(run);
  if (reference !== undefined) return { run, reference };
  for (const { childId, state } of depth < DEPTH_MAX ? run.steps : []) {
    if (childId === undefined || state !== "running") continue;
    const inner = await findBlocked(operations, childId, depth + 1);
    if (inner !== undefined) return inner;
  }
  return undefined;
}

const WORKFLOW_FIELDS: ReadonlySet<string> = new Set([
  ...["workflowId", "correlationId", "input", "output", "priority", "variables", "tasks"],
  ...["createTime", "status", "updateTime", "reasonForIncompletion"],
]);
const TASK_FIELDS: ReadonlySet<string> = new Set([
  ...["taskType", "taskId", "referenceTaskName", "retryCount", "taskDefName", "workflowType"],
  ...["status", "updateTime"],
]);

/** How far a workflow came. */
export async function signalResponse(
  operations: Operations,
  id: string,
  strategy: Strategy,
  facts: { readonly requestId: string; readonly signalTimeout: boolean },
): Promise<object> {
  const execution = await readExecution(operations, id, true);
  const target = {
    responseType: strategy,
    targetWorkflowId: id,
    targetWorkflowStatus: memberOf(execution, ["status"]),
    ...facts,
  };
  const blocked = strategy === "TARGET_WORKFLOW" ? undefined : await findBlocked(operations, id);
  if (blocked === undefined) return { ...target, ...only(execution, WORKFLOW_FIELDS) };
  const { run, reference } = blocked;
  if (strategy === "BLOCKING_WORKFLOW") {
    const inner = run.id === id ? execution : await readExecution(operations, run.id, true);
    return { ...target, ...only(inner, WORKFLOW_FIELDS) };
  }
  const task = await readTask(operations, stepTaskId(run.id, reference));
  return {
    ...target,
    ...only(task, TASK_FIELDS),
    workflowId: run.id,
    correlationId: run.correlationId,
    input: memberOf(task, ["inputData"]),
    output: memberOf(task, ["outputData"]),
    priority: 0,
    createTime: memberOf(task, ["scheduledTime"]),
  };
}

function only(shown: object, names: ReadonlySet<string>): object {
  return Object.fromEntries(Object.entries(shown).filter(([name]) => names.has(name)));
}
