import { Type } from "@fastify/type-provider-typebox";
import { Queue } from "../../engine/domain/views/queue-view.ts";
import type { HttpApp } from "../http/app.ts";
import { listOf, viewOf } from "../http/view-json.ts";
import { acceptNoBody, reason } from "./jobs/job-change.ts";
import { refusals } from "./refusals.ts";

const QueueParams = Type.Object({ name: Type.String() });

/** Looking at queues, pausing and resuming them. */
export function queueRoutes(app: HttpApp): void {
  app.get(
    "/queues",
    {
      schema: {
        operationId: "listQueues",
        summary: "All queues",
        tags: ["queues"],
        response: { 200: listOf(Queue) },
      },
    },
    async (request) => ({ items: await request.operations.queueList() }),
  );

  app.post(
    "/queues/:name/pause",
    {
      preValidation: acceptNoBody,
      config: { calls: ["queuePause"] },
      schema: {
        operationId: "pauseQueue",
        summary: "Pauses a queue",
        description: "Running jobs continue. A queue that does not exist is created paused.",
        tags: ["queues"],
        params: QueueParams,
        body: Type.Object({ reason }, { additionalProperties: false }),
        response: { 200: viewOf(Queue), ...refusals(400) },
      },
    },
    ({ params, body, operations }) => operations.queuePause(params.name, body.reason ?? undefined),
  );

  app.post(
    "/queues/:name/resume",
    {
      preValidation: acceptNoBody,
      config: { calls: ["queueResume"] },
      schema: {
        operationId: "resumeQueue",
        summary: "Resumes a queue",
        tags: ["queues"],
        params: QueueParams,
        body: Type.Object({}, { additionalProperties: false }),
        response: { 200: viewOf(Queue), ...refusals(404) },
      },
    },
    ({ params, operations }) => operations.queueResume(params.name),
  );
}
