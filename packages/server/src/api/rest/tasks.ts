import { type Static, Type } from "@fastify/type-provider-typebox";
import { exactJson } from "../../domain/exact-json.ts";
import type { RetryPolicy } from "../../domain/retry.ts";
import type { TaskDefinition } from "../../domain/views.ts";
import type { HttpApp } from "./app.ts";
import { NotifyNames } from "./channels.ts";
import { wantsOptions, RetryBody, sharedOptions, sharedOptionsOf } from "./job-body.ts";
import { Instant, instantJson, withJsonMembers } from "./job-json.ts";
import { memberOf } from "./json-body.ts";
import { optional, orNull, textOf } from "./optional.ts";
import { refusals } from "./refusals.ts";

const TaskBody = Type.Object(
  {
    description: optional(Type.String()),
    queue: optional(
      Type.String({ description: "Queue for jobs that do not set one. Default: default." }),
    ),
    ...sharedOptions,
    ...wantsOptions,
    notify: NotifyNames,
    inputSchema: Type.Optional(
      Type.Unknown({
        description: "JSON Schema that inputs must match. Absent or null: any input.",
      }),
    ),
  },
  { $id: "TaskBody", additionalProperties: false, description: "Defaults of a task's jobs." },
);

const milliseconds = orNull(Type.Integer({ description: "Milliseconds. null: the default." }));
const labels = orNull(Type.Record(Type.String(), Type.String()));
const taskFields = {
  name: Type.String(),
  description: orNull(Type.String()),
  queue: orNull(Type.String()),
  maxAttempts: orNull(Type.Integer()),
  retry: orNull(RetryBody),
  attemptTimeoutMs: milliseconds,
  queueTimeoutMs: milliseconds,
  deadlineMs: milliseconds,
  heartbeatTimeoutMs: milliseconds,
  cancelGraceMs: milliseconds,
  requires: labels,
  prefers: labels,
  slots: orNull(Type.Integer()),
  notify: Type.Array(Type.String()),
  updatedAt: orNull(Instant),
};
const TaskFields = Type.Object(taskFields);
export const Task = Type.Object(
  { ...taskFields, inputSchema: Type.Unknown({ description: "JSON Schema, or null." }) },
  { $id: "Task", description: "A task definition. null: the server's default." },
);
export const TaskList = Type.Object(
  { items: Type.Array(Type.Unsafe<unknown>({ $ref: "Task#" })) },
  { $id: "TaskList" },
);
const TaskParams = Type.Object({ name: Type.String() });

/** Definitions of tasks. */
export function taskRoutes(app: HttpApp): void {
  app.get(
    "/tasks",
    {
      schema: {
        operationId: "listTasks",
        summary: "All tasks",
        tags: ["tasks"],
        response: { 200: textOf(TaskList) },
      },
    },
    async (request, reply) => {
      const items = (await request.operations.taskList()).map(taskJson);
      return reply.type("application/json").send(`{"items":[${items.join(",")}]}`);
    },
  );

  app.get(
    "/tasks/:name",
    {
      schema: {
        operationId: "getTask",
        summary: "One task",
        tags: ["tasks"],
        params: TaskParams,
        response: { 200: textOf(Task), ...refusals(404) },
      },
    },
    async (request, reply) => {
      const task = await request.operations.taskGet(request.params.name);
      return reply.type("application/json").send(taskJson(task));
    },
  );

  app.put(
    "/tasks/:name",
    {
      schema: {
        operationId: "putTask",
        summary: "Defines a task, or replaces its definition",
        description: "Applies to jobs accepted from then on.",
        tags: ["tasks"],
        params: TaskParams,
        body: TaskBody,
        response: { 200: textOf(Task), ...refusals(400, 413, 415, 429) },
      },
    },
    async (request, reply) => {
      const inputSchema = memberOf(exactJson(request.body, request.bodyText), "inputSchema");
      const task = await request.operations.taskPut({
        name: request.params.name,
        description: request.body.description ?? undefined,
        queue: request.body.queue ?? undefined,
        ...sharedOptionsOf(request.body),
        requires: request.body.requires ?? undefined,
        prefers: request.body.prefers ?? undefined,
        slots: request.body.slots ?? undefined,
        notify: request.body.notify?.length ? request.body.notify : undefined,
        inputSchema:
          inputSchema === undefined || inputSchema === null
            ? undefined
            : JSON.stringify(inputSchema),
      });
      return reply.type("application/json").send(taskJson(task));
    },
  );
}

function taskJson(task: TaskDefinition): string {
  const fields: Static<typeof TaskFields> = {
    name: task.name,
    description: task.description ?? null,
    queue: task.queue ?? null,
    maxAttempts: task.maxAttempts ?? null,
    retry: retryJson(task.retry),
    attemptTimeoutMs: task.attemptTimeoutMs ?? null,
    queueTimeoutMs: task.queueTimeoutMs ?? null,
    deadlineMs: task.deadlineMs ?? null,
    heartbeatTimeoutMs: task.heartbeatTimeoutMs ?? null,
    cancelGraceMs: task.cancelGraceMs ?? null,
    requires: task.requires ?? null,
    prefers: task.prefers ?? null,
    slots: task.slots ?? null,
    notify: [...(task.notify ?? [])],
    updatedAt: instantJson(task.updatedAt),
  };
  return withJsonMembers(fields, { inputSchema: task.inputSchema ?? "null" });
}

function retryJson(retry: RetryPolicy | undefined): Static<typeof RetryBody> | null {
  if (retry === undefined) return null;
  return {
    strategy: retry.strategy ?? null,
    baseMs: retry.baseMs ?? null,
    maxMs: retry.maxMs ?? null,
    jitter: retry.jitter ?? null,
  };
}
