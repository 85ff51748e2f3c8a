import { resource } from "../../base/schema.ts";
import { Namespace, Quota } from "../../engine/jobs/domain/namespace-view.ts";
import { Home } from "../../homes/domain/home.ts";
import type { HttpApp } from "../http/app.ts";
import { listOf, viewOf, withoutNulls } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";
import { closed, routesOf } from "./route.ts";

export function namespaceRoutes(app: HttpApp): void {
  routesOf(app, "access")("PUT /quota", {
    operationId: "putQuota",
    summary: "Sets the quotas of the namespace",
    description:
      "Waiting jobs, running jobs, submitted jobs per second and server, and bytes of stored values. Omitted quotas are removed.",
    calls: ["quotaPut"],
    body: Quota,
    response: { 200: viewOf(resource(Quota.properties)), ...refusals(400, 404) },
    handler: ({ body, operations }) => operations.quotaPut(withoutNulls(body)),
  });

  routesOf(app, "cluster")("GET /namespaces", {
    operationId: "listNamespaces",
    summary: "All namespaces",
    response: { 200: listOf(Namespace) },
    handler: async ({ operations }) => ({ items: await operations.namespaceList() }),
  });

  routesOf(app, "cluster")("GET /homes", {
    operationId: "listHomes",
    summary: "The home of each namespace among several installations",
    response: { 200: listOf(Home) },
    handler: async ({ operations }) => ({ items: await operations.homeList() }),
  });

  routesOf(app, "cluster")("POST /homes", {
    operationId: "assignHome",
    summary: "Gives a new namespace its permanent home",
    description: "Safe to repeat.",
    calls: ["homeAssign"],
    body: closed(Home.properties),
    response: { 200: viewOf(Home), ...refusals(400, 409) },
    handler: ({ body, operations }) => operations.homeAssign(body),
  });
}
