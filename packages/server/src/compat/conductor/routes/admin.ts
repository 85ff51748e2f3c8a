/** `/api/queue` and `/api/admin`: older ways to end tasks and to look at queues, which people still have in scripts. */
import { z } from "zod";

import type { HttpApp } from "../../../api/http/app.ts";
import { forDisplay } from "../../../app/display.ts";
import { Payload } from "../domain/json-schemas.ts";
import type { PolledWorkers } from "../polled-workers.ts";
import { read } from "./conductor-error.ts";
import { requireWholePage } from "./search-query.ts";
import { findTasks, readTasksOf } from "./task-search.ts";
import { ByReference, STATUSES, update, updateByReference } from "./task-updates.ts";

const ById = z.object({ taskId: z.string(), status: z.enum(STATUSES) });
const Type = z.object({ type: z.string() });
const Page = z.object({
  start: z.coerce.number().int().min(0).default(0),
  count: z.coerce.number().int().min(0).max(100).default(100),
});
const WorkflowId = z.object({ workflowId: z.string() });

export function adminRoutes(app: HttpApp, workers: PolledWorkers): void {
  app.post("/queue/update/:workflowId/:reference/:status", async (request, reply) => {
    const { operations, params, body } = request;
    await updateByReference(operations, workers, read(ByReference, params), body);
    return reply.send();
  });
  app.post("/queue/update/:workflowId/task/:taskId/:status", async (request, reply) => {
    const { taskId, status } = read(ById, request.params);
    const outputData = read(Payload, request.body ?? {});
    await update(request.operations, workers, { taskId, status, outputData });
    return reply.send();
  });
  app.get("/admin/task/:type", async ({ operations, params, query }) => {
    const { start, count } = read(Page, query);
    const wanted = `taskDefName=${read(Type, params).type} AND status IN (SCHEDULED, IN_PROGRESS)`;
    const sort = "scheduledTime:ASC";
    const found = await findTasks(forDisplay(operations), { query: wanted, sort });
    requireWholePage({ start, size: count, sort }, found);
    return readTasksOf(operations, found.slice(start, start + count));
  });
  for (const path of ["sweep/requeue", "consistency/verifyAndRepair"]) {
    app.post(`/admin/${path}/:workflowId`, async ({ operations, params }, reply) => {
      // Baton has no separate queue that could disagree with an execution, so there is nothing to repair. An unknown id still gets 404.
      await operations.runGet(read(WorkflowId, params).workflowId);
      return reply.type("text/plain").send("true");
    });
  }
}
