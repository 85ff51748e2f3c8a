/** Limits of jobs. */
import { Type } from "@fastify/type-provider-typebox";

import { Limit, limitOptions } from "../../engine/domain/views/limit-view.ts";
import type { HttpApp } from "../http/app.ts";
import { listOf, viewOf, withoutNulls } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";

const NameParams = Type.Object({ name: Type.String() });

export function limitRoutes(app: HttpApp): void {
  app.get(
    "/limits",
    {
      schema: {
        operationId: "listLimits",
        summary: "Limits of jobs",
        tags: ["limits"],
        response: { 200: listOf(Limit), ...refusals(404) },
      },
    },
    async (request) => ({ items: await request.operations.limitList() }),
  );

  app.put(
    "/limits/:name",
    {
      config: { calls: ["limitPut"] },
      schema: {
        operationId: "putLimit",
        summary: "Creates or replaces a limit",
        description:
          "Applies to new jobs immediately and to waiting jobs within seconds. Running jobs continue.",
        tags: ["limits"],
        params: NameParams,
        body: Type.Object(limitOptions, { additionalProperties: false }),
        response: { 200: viewOf(Limit), ...refusals(400, 429) },
      },
    },
    ({ params, body, operations }) =>
      operations.limitPut({ name: params.name, ...withoutNulls(body) }),
  );

  app.delete(
    "/limits/:name",
    {
      schema: {
        operationId: "deleteLimit",
        summary: "Deletes a limit",
        description: "Jobs waiting for it are released.",
        tags: ["limits"],
        params: NameParams,
        response: { 204: Type.Null(), ...refusals(404) },
      },
    },
    async (request, reply) => {
      await request.operations.limitDelete(request.params.name);
      return reply.code(204).send(null);
    },
  );
}
