/** Why something does not go on, and when it will. */
import { Type } from "@fastify/type-provider-typebox";

import { ExplanationSchema } from "../../app/domain/explanation.ts";
import type { HttpApp } from "../http/app.ts";
import { viewOf } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";

export function explainRoutes(app: HttpApp): void {
  const response = { 200: viewOf(ExplanationSchema), ...refusals(400, 404) };
  const tags = ["holds"];

  app.get(
    "/jobs/:id/explanation",
    {
      schema: {
        operationId: "explainJob",
        summary: "Explains why a job is waiting, and estimates its start",
        tags,
        params: Type.Object({ id: Type.String() }),
        response,
      },
    },
    ({ params, operations }) => operations.jobExplain(params.id),
  );

  app.get(
    "/runs/:id/explanation",
    {
      schema: {
        operationId: "explainRun",
        summary: "Explains why a run is blocked",
        tags,
        params: Type.Object({ id: Type.String() }),
        response,
      },
    },
    ({ params, operations }) => operations.runExplain(params.id),
  );

  app.get(
    "/queues/:name/explanation",
    {
      schema: {
        operationId: "explainQueue",
        summary: "Explains why a queue is blocked, and estimates its drain time",
        tags,
        params: Type.Object({ name: Type.String() }),
        response,
      },
    },
    ({ params, operations }) => operations.queueExplain(params.name),
  );
}
