import { Type } from "@fastify/type-provider-typebox";
import { Diagnosis, Loop } from "../../engine/risks/domain/health-view.ts";
import { Refusal, Server } from "../../engine/cluster/domain/server-view.ts";
import { Worker } from "../../engine/workers/domain/worker-view.ts";
import type { HttpApp } from "../http/app.ts";
import { listOf, viewOf } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";
import { routesOf } from "./route.ts";

const ServerParams = Type.Object({ server: Type.String({ description: "Name or id." }) });

/** Looking at the processes: workers and servers. */
export function workerRoutes(app: HttpApp): void {
  const route = routesOf(app, "cluster");
  route("GET /workers", {
    operationId: "listWorkers",
    summary: "Workers, connected ones first",
    response: { 200: listOf(Worker) },
    handler: async (request) => ({ items: await request.operations.workerList() }),
  });

  route("GET /servers", {
    operationId: "listServers",
    summary: "Servers of this cluster",
    response: { 200: listOf(Server) },
    handler: async (request) => ({ items: await request.operations.serverList() }),
  });

  route("GET /refusals", {
    operationId: "listRefusals",
    summary: "Lists servers and workers rejected in the last day, newest first",
    response: { 200: listOf(Refusal) },
    handler: async (request) => ({ items: await request.operations.refusalList() }),
  });

  route("GET /loops", {
    operationId: "listLoops",
    summary: "Lists the background loops of all running servers",
    response: { 200: listOf(Loop) },
    handler: async (request) => ({ items: await request.operations.loopList() }),
  });

  route("GET /diagnosis", {
    operationId: "diagnose",
    summary: "Checks the installation, as baton doctor does",
    response: { 200: viewOf(Diagnosis) },
    handler: (request) => request.operations.diagnose(),
  });

  route("POST /cluster/step-down", {
    operationId: "stepDown",
    summary: "Makes the leader step down",
    isBodyOptional: true,
    response: { 200: viewOf(Server), ...refusals(409) },
    handler: (request) => request.operations.leaderStepDown(),
  });

  for (const [action, isDraining, summary] of [
    [
      "drain",
      true,
      "Drains a server: its workers move to other servers and its readiness check fails",
    ],
    ["undrain", false, "Returns a drained server to service"],
  ] as const) {
    route(`POST /servers/:server/${action}`, {
      operationId: `${action}Server`,
      summary,
      params: ServerParams,
      isBodyOptional: true,
      response: { 200: viewOf(Server), ...refusals(404, 409) },
      handler: (request) => request.operations.serverDrain(request.params.server, isDraining),
    });
  }
}
