import { Type } from "@fastify/type-provider-typebox";
import type { HttpApp } from "./app.ts";
import { Instant } from "./job-json.ts";
import { optional, refTo } from "./optional.ts";
import { refusals } from "./refusals.ts";

export const Namespace = Type.Object(
  { name: Type.String(), createdAt: Instant },
  { $id: "Namespace" },
);

const quota = optional(Type.Integer({ minimum: 1 }));
const Quota = Type.Object(
  { queuedMax: quota, runningMax: quota, submitsPerSecond: quota },
  { additionalProperties: false },
);

export function namespaceRoutes(app: HttpApp): void {
  app.put(
    "/quota",
    {
      schema: {
        operationId: "putQuota",
        summary: "Sets the quotas of the namespace",
        description:
          "Waiting jobs, running jobs, and submitted jobs per second and server. Omitted quotas are removed.",
        tags: ["access"],
        body: Quota,
        response: { 200: Quota, ...refusals(400, 404) },
      },
    },
    async (request) => {
      const { queuedMax, runningMax, submitsPerSecond } = await request.operations.quotaPut({
        queuedMax: request.body.queuedMax ?? undefined,
        runningMax: request.body.runningMax ?? undefined,
        submitsPerSecond: request.body.submitsPerSecond ?? undefined,
      });
      return {
        queuedMax: queuedMax ?? null,
        runningMax: runningMax ?? null,
        submitsPerSecond: submitsPerSecond ?? null,
      };
    },
  );

  app.get(
    "/namespaces",
    {
      schema: {
        operationId: "listNamespaces",
        summary: "All namespaces",
        tags: ["cluster"],
        response: { 200: Type.Object({ items: Type.Array(refTo(Namespace)) }) },
      },
    },
    async (request) => {
      const namespaces = await request.operations.namespaceList();
      return {
        items: namespaces.map(({ name, createdAt }) => ({
          name,
          createdAt: createdAt.toISOString(),
        })),
      };
    },
  );
}
