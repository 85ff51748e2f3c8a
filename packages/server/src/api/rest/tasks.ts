import { Type } from "@fastify/type-provider-typebox";
import { exactJson } from "../../base/json/exact-json.ts";
import { refTo } from "../../base/schema.ts";
import { Task, TaskOptions } from "../../engine/queues/domain/task-view.ts";
import type { HttpApp } from "../http/app.ts";
import { memberOf } from "../http/json-body.ts";
import { viewOf, withoutNulls } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";
import { routesOf } from "./route.ts";

const TaskBody = Type.Object(
  {
    ...TaskOptions.properties,
    batch: Type.Optional(
      Type.Unknown({
        description:
          "Ignored, so that a task can be read and put back. Only workers declare batches.",
      }),
    ),
    hasFailureHook: Type.Optional(
      Type.Unknown({ description: "Ignored too. Only workers declare failure hooks." }),
    ),
    inputSchema: Type.Optional(
      Type.Unknown({
        description: "JSON Schema that inputs must match. Absent or null: any input.",
      }),
    ),
  },
  { $id: "TaskBody", additionalProperties: false, description: "Defaults of a task's jobs." },
);
export const TaskList = Type.Object({ items: Type.Array(refTo(Task)) }, { $id: "TaskList" });

/** Definitions of tasks. */
export function taskRoutes(app: HttpApp): void {
  const route = routesOf(app, "tasks");
  route("GET /tasks", {
    operationId: "listTasks",
    summary: "All tasks",
    response: { 200: viewOf(TaskList) },
    handler: async ({ operations }) => ({ items: await operations.taskList() }),
  });

  route("GET /tasks/:name", {
    operationId: "getTask",
    summary: "One task",
    response: { 200: viewOf(Task), ...refusals(404) },
    handler: ({ params, operations }) => operations.taskGet(params.name),
  });

  route("DELETE /tasks/:name", {
    operationId: "deleteTask",
    summary: "Deletes a task with its limits",
    description:
      "Refused while it has a worker, unfinished jobs, a subscription, a schedule or a webhook. Safe to repeat.",
    response: { 200: Type.Object({ wasPresent: Type.Boolean() }), ...refusals(400, 404, 409) },
    handler: ({ params, operations }) => operations.taskDelete(params.name),
  });

  route("PUT /tasks/:name", {
    operationId: "putTask",
    summary: "Defines a task, or replaces its definition",
    description:
      "Applies to jobs accepted from then on. Omitted options are reset, except limits: an empty list deletes them.",
    calls: ["taskPut"],
    body: TaskBody,
    response: { 200: viewOf(Task), ...refusals(400, 413, 415, 429) },
    handler: ({ params, body, bodyText, operations }) => {
      const { inputSchema = null, batch: _batch, hasFailureHook: _hook, ...options } = body;
      // In `body`, a number such as 9007199254740993 is already rounded. So the schema is read from the request's text, with all digits.
      const exactSchema = memberOf(exactJson(body, bodyText), "inputSchema");
      const { notify, limits, ...task } = withoutNulls(options);
      return operations.taskPut(
        {
          name: params.name,
          ...task,
          notify: notify?.length ? notify : undefined,
          limits: limits?.length ? limits : undefined,
          inputSchema: inputSchema === null ? undefined : JSON.stringify(exactSchema),
        },
        // Limits that are omitted or null stay as they are. Only an empty list deletes them.
        { keepsLimits: limits === undefined },
      );
    },
  });
}
