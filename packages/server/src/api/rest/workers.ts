import { Type } from "@fastify/type-provider-typebox";
import { Refusal, Server } from "../../engine/domain/views/server-view.ts";
import { Worker } from "../../engine/domain/views/worker-view.ts";
import type { HttpApp } from "../http/app.ts";
import { listOf, viewOf } from "../http/view-json.ts";
import { acceptNoBody } from "./jobs/job-change.ts";
import { refusals } from "./refusals.ts";

const ServerParams = Type.Object({ server: Type.String({ description: "Name or id." }) });

/** Looking at the processes: workers and servers. */
export function workerRoutes(app: HttpApp): void {
  app.get(
    "/workers",
    {
      schema: {
        operationId: "listWorkers",
        summary: "Workers, connected ones first",
        tags: ["cluster"],
        response: { 200: listOf(Worker) },
      },
    },
    async (request) => ({ items: await request.operations.workerList() }),
  );

  app.get(
    "/servers",
    {
      schema: {
        operationId: "listServers",
        summary: "Servers of this cluster",
        tags: ["cluster"],
        response: { 200: listOf(Server) },
      },
    },
    async (request) => ({ items: await request.operations.serverList() }),
  );

  app.get(
    "/refusals",
    {
      schema: {
        operationId: "listRefusals",
        summary: "Lists servers and workers rejected in the last day, newest first",
        tags: ["cluster"],
        response: { 200: listOf(Refusal) },
      },
    },
    async (request) => ({ items: await request.operations.refusalList() }),
  );

  app.post(
    "/cluster/step-down",
    {
      preValidation: acceptNoBody,
      schema: {
        operationId: "stepDown",
        summary: "Makes the leader step down",
        tags: ["cluster"],
        response: { 200: viewOf(Server), ...refusals(409) },
      },
    },
    (request) => request.operations.leaderStepDown(),
  );

  for (const [action, isDraining, summary] of [
    [
      "drain",
      true,
      "Drains a server: its workers move to other servers and its readiness check fails",
    ],
    ["undrain", false, "Returns a drained server to service"],
  ] as const) {
    app.post(
      `/servers/:server/${action}`,
      {
        preValidation: acceptNoBody,
        schema: {
          operationId: `${action}Server`,
          summary,
          tags: ["cluster"],
          params: ServerParams,
          response: { 200: viewOf(Server), ...refusals(404, 409) },
        },
      },
      (request) => request.operations.serverDrain(request.params.server, isDraining),
    );
  }
}
