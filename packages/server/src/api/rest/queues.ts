import { forDisplay } from "../../app/display.ts";
import { Queue } from "../../engine/queues/domain/queue-view.ts";
import type { HttpApp } from "../http/app.ts";
import { listOf, viewOf } from "../http/view-json.ts";
import { reason } from "./jobs/job-change.ts";
import { refusals } from "./refusals.ts";
import { closed, routesOf } from "./route.ts";

/** Looking at queues, pausing and resuming them. */
export function queueRoutes(app: HttpApp): void {
  const route = routesOf(app, "queues");
  route("GET /queues", {
    operationId: "listQueues",
    summary: "All queues",
    response: { 200: listOf(Queue) },
    handler: async (request) => ({ items: await forDisplay(request.operations).queueList() }),
  });

  route("POST /queues/:name/pause", {
    operationId: "pauseQueue",
    summary: "Pauses a queue",
    description: "Running jobs continue. A queue that does not exist is created paused.",
    calls: ["queuePause"],
    body: closed({ reason }),
    isBodyOptional: true,
    response: { 200: viewOf(Queue), ...refusals(400) },
    handler: ({ params, body, operations }) =>
      operations.queuePause(params.name, body.reason ?? undefined),
  });

  route("POST /queues/:name/resume", {
    operationId: "resumeQueue",
    summary: "Resumes a queue",
    calls: ["queueResume"],
    body: closed({}),
    isBodyOptional: true,
    response: { 200: viewOf(Queue), ...refusals(404) },
    handler: ({ params, operations }) => operations.queueResume(params.name),
  });
}
