/** The figures by which the dashboard compares tasks, workflows and queues. */
import { Type } from "@fastify/type-provider-typebox";

import { forDisplay } from "../../app/display.ts";
import {
  HEALTH_PERIODS,
  QueueHealthListSchema,
  WorkHealthListSchema,
} from "../../engine/diagnosis/domain/work-health.ts";
import type { HttpApp } from "../http/app.ts";
import { sharedRead } from "../http/shared-read.ts";
import { viewOf } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";
import { routesOf } from "./route.ts";

const PERIOD = "24h";

const query = {
  period: Type.Optional(
    Type.Enum(HEALTH_PERIODS, { type: "string", description: `Default: ${PERIOD}.` }),
  ),
  name: Type.Optional(Type.String({ description: "Absent: all." })),
};
const response = { 200: viewOf(WorkHealthListSchema), ...refusals(400) };

export function workHealthRoutes(app: HttpApp): void {
  routesOf(app, "tasks")("GET /statistics/tasks", {
    operationId: "taskHealth",
    summary: "Returns the finished, dead and retrying jobs of each task, with waits and durations",
    description: "The counts of finished jobs are a few seconds behind.",
    query,
    response,
    handler: (request) =>
      forDisplay(request.operations).taskHealth(
        { period: PERIOD, ...request.query },
        sharedRead(request),
      ),
  });

  routesOf(app, "workflows")("GET /statistics/workflows", {
    operationId: "workflowHealth",
    summary:
      "Returns the finished and failed runs of each workflow, with retrying jobs and durations",
    query,
    response,
    handler: (request) =>
      forDisplay(request.operations).workflowHealth(
        { period: PERIOD, ...request.query },
        sharedRead(request),
      ),
  });

  routesOf(app, "queues")("GET /statistics/queues", {
    operationId: "queueHealth",
    summary: "Returns the retrying jobs, dead jobs and missing workers of each queue",
    response: { 200: viewOf(QueueHealthListSchema) },
    handler: (request) => forDisplay(request.operations).queueHealth(sharedRead(request)),
  });
}
