/** Limits of jobs and steps. */
import { Type } from "@fastify/type-provider-typebox";

import {
  Limit,
  limitOptions,
  StepLimitUse,
  TrippedBreaker,
} from "../../engine/limits/domain/limit-view.ts";
import type { HttpApp } from "../http/app.ts";
import { listOf, viewOf, withoutNulls } from "../http/view-json.ts";
import { conditionally, preconditionOf } from "./precondition.ts";
import { refusals } from "./refusals.ts";
import { closed, routesOf } from "./route.ts";

export function limitRoutes(app: HttpApp): void {
  const route = routesOf(app, "limits");
  route("GET /limits", {
    operationId: "listLimits",
    summary: "Limits of jobs",
    response: { 200: listOf(Limit), ...refusals(404) },
    handler: async (request) => ({ items: await request.operations.limitList() }),
  });

  route("GET /step-limits", {
    operationId: "listStepLimits",
    summary: "Limits that steps of functions hold or wait for",
    description: "The 100 keys with the most waiting steps.",
    response: { 200: listOf(StepLimitUse), ...refusals(404) },
    handler: async (request) => ({ items: await request.operations.stepLimitList() }),
  });

  route("GET /breakers", {
    operationId: "listBreakers",
    summary: "Tripped circuit breakers",
    description:
      "The keys of jobs and steps whose attempts keep failing: the 1,000 that tripped first.",
    response: { 200: listOf(TrippedBreaker), ...refusals(404) },
    handler: async (request) => ({ items: await request.operations.breakerList() }),
  });

  route("POST /breakers/reset", {
    operationId: "resetBreaker",
    summary: "Resets a tripped circuit breaker",
    description:
      "The work of its key starts at once. If that still fails, the breaker trips again.",
    calls: ["breakerReset"],
    body: closed({ limit: TrippedBreaker.properties.limit, key: TrippedBreaker.properties.key }),
    response: { 204: Type.Null(), ...refusals(400, 404) },
    handler: ({ operations, body }) => operations.breakerReset(body.limit, body.key),
  });

  route("PUT /limits/:name", {
    operationId: "putLimit",
    summary: "Creates or replaces a limit",
    description: `Applies to new jobs immediately and to waiting jobs within seconds. Running jobs continue. ${conditionally("its updatedAt")}`,
    calls: ["limitPut"],
    body: closed(limitOptions),
    response: { 200: viewOf(Limit), ...refusals(400, 412, 429) },
    handler: (request) =>
      request.operations.limitPut(
        { name: request.params.name, ...withoutNulls(request.body) },
        preconditionOf(request),
      ),
  });

  route("DELETE /limits/:name", {
    operationId: "deleteLimit",
    summary: "Deletes a limit",
    description: "Jobs waiting for it are released.",
    response: { 204: Type.Null(), ...refusals(404) },
    handler: (request) => request.operations.limitDelete(request.params.name),
  });
}
