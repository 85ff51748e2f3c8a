/** Explains why work is waiting, and when it will continue. */

import { ExplanationSchema } from "../../app/domain/explanation.ts";
import type { HttpApp } from "../http/app.ts";
import { viewOf } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";
import { routesOf } from "./route.ts";

export function explainRoutes(app: HttpApp): void {
  const route = routesOf(app, "holds");
  const response = { 200: viewOf(ExplanationSchema), ...refusals(400, 404) };

  route("GET /jobs/:id/explanation", {
    operationId: "explainJob",
    summary: "Explains why a job is waiting, and estimates its start",
    response,
    handler: ({ params, operations }) => operations.jobExplain(params.id),
  });

  route("GET /runs/:id/explanation", {
    operationId: "explainRun",
    summary: "Explains why a run is blocked",
    response,
    handler: ({ params, operations }) => operations.runExplain(params.id),
  });

  route("GET /queues/:name/explanation", {
    operationId: "explainQueue",
    summary: "Explains why a queue is blocked, and estimates its drain time",
    response,
    handler: ({ params, operations }) => operations.queueExplain(params.name),
  });
}
