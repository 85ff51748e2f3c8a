import { resource } from "../../base/schema.ts";
import { Namespace, Quota } from "../../engine/domain/views/namespace-view.ts";
import type { HttpApp } from "../http/app.ts";
import { listOf, viewOf, withoutNulls } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";

export function namespaceRoutes(app: HttpApp): void {
  app.put(
    "/quota",
    {
      config: { calls: ["quotaPut"] },
      schema: {
        operationId: "putQuota",
        summary: "Sets the quotas of the namespace",
        description:
          "Waiting jobs, running jobs, and submitted jobs per second and server. Omitted quotas are removed.",
        tags: ["access"],
        body: Quota,
        response: { 200: viewOf(resource(Quota.properties)), ...refusals(400, 404) },
      },
    },
    ({ body, operations }) => operations.quotaPut(withoutNulls(body)),
  );

  app.get(
    "/namespaces",
    {
      schema: {
        operationId: "listNamespaces",
        summary: "All namespaces",
        tags: ["cluster"],
        response: { 200: listOf(Namespace) },
      },
    },
    async ({ operations }) => ({ items: await operations.namespaceList() }),
  );
}
