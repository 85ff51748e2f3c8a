import { Type } from "@fastify/type-provider-typebox";
import { exactJson } from "../../base/json/exact-json.ts";
import { refTo } from "../../base/schema.ts";
import { Task, TaskOptions } from "../../engine/domain/views/task-view.ts";
import type { HttpApp } from "../http/app.ts";
import { memberOf } from "../http/json-body.ts";
import { viewOf, withoutNulls } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";

const TaskBody = Type.Object(
  {
    ...TaskOptions.properties,
    inputSchema: Type.Optional(
      Type.Unknown({
        description: "JSON Schema that inputs must match. Absent or null: any input.",
      }),
    ),
  },
  { $id: "TaskBody", additionalProperties: false, description: "Defaults of a task's jobs." },
);
export const TaskList = Type.Object({ items: Type.Array(refTo(Task)) }, { $id: "TaskList" });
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
        response: { 200: viewOf(TaskList) },
      },
    },
    async ({ operations }) => ({ items: await operations.taskList() }),
  );

  app.get(
    "/tasks/:name",
    {
      schema: {
        operationId: "getTask",
        summary: "One task",
        tags: ["tasks"],
        params: TaskParams,
        response: { 200: viewOf(Task), ...refusals(404) },
      },
    },
    ({ params, operations }) => operations.taskGet(params.name),
  );

  app.put(
    "/tasks/:name",
    {
      config: { calls: ["taskPut"] },
      schema: {
        operationId: "putTask",
        summary: "Defines a task, or replaces its definition",
        description:
          "Applies to jobs accepted from then on. Omitted options are reset, except limits: an empty list deletes them.",
        tags: ["tasks"],
        params: TaskParams,
        body: TaskBody,
        response: { 200: viewOf(Task), ...refusals(400, 413, 415, 429) },
      },
    },
    ({ params, body, bodyText, operations }) => {
      const { inputSchema = null, ...options } = body;
      const exact = memberOf(exactJson(body, bodyText), "inputSchema");
      const { notify, limits, ...task } = withoutNulls(options);
      return operations.taskPut(
        {
          name: params.name,
          ...task,
          notify: notify?.length ? notify : undefined,
          limits: limits?.length ? limits : undefined,
          inputSchema: inputSchema === null ? undefined : JSON.stringify(exact),
        },
        { keepsLimits: limits === undefined },
      );
    },
  );
}
