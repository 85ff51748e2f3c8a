/** A client of Conductor's API, as far as the programs need one. */
import assert from "node:assert/strict";

import type { Task } from "../conductor-twins.ts";
import type { Site } from "./site.ts";

export function typed(type: string, name: string, inputParameters = {}, more = {}): object {
  return { name, taskReferenceName: name, type, inputParameters, ...more };
}

/** A request that must succeed. @param request such as `POST workflow`, below `/api/` @returns the body */
export async function api(site: Site, request: string, content?: unknown) {
  const { status, body } = await site.http(request.replace(" ", " /api/"), content);
  assert.ok(status < 300, `${request}: ${JSON.stringify(body)}`);
  return body;
}

export async function define(
  site: Site,
  name: string,
  tasks: readonly object[],
  more = {},
): Promise<void> {
  await api(site, "POST metadata/workflow", { name, version: 1, schemaVersion: 2, tasks, ...more });
}

/** Defines the workflow `main`, and starts it. @returns the id of the execution */
export async function execute(site: Site, tasks: readonly object[], input = {}): Promise<string> {
  await define(site, "main", tasks);
  return api(site, "POST workflow", { name: "main", input });
}

export function poll(site: Site, type: string): Promise<Task> {
  return site.until<Task>(
    `a task ${type}`,
    async () => (await api(site, `GET tasks/poll/batch/${type}`))[0],
  );
}

export async function update(
  site: Site,
  { taskId, workflowInstanceId }: Task,
  result: object,
): Promise<void> {
  await api(site, "POST tasks", { taskId, workflowInstanceId, ...result });
}

/** Polls a task, and ends it with its input as its output. */
export async function answer(site: Site, type: string, status = "COMPLETED"): Promise<Task> {
  const task = await poll(site, type);
  await update(site, task, { status, outputData: task.inputData });
  return task;
}

/** Waits until an execution has ended. @returns its status */
export function statusAtEnd(site: Site, id: string): Promise<string> {
  return site.until<string>("the end of the execution", async () => {
    const { status } = await api(site, `GET workflow/${id}`);
    return status !== "RUNNING" && status;
  });
}
