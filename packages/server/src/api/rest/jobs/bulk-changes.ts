/** Changes of many jobs that the engine carries out by itself. */
import { Type } from "@fastify/type-provider-typebox";

import {
  BULK_CHANGE_KINDS,
  BulkChange,
  BulkChangeWithJobs,
} from "../../../engine/domain/bulk-change.ts";
import type { HttpApp } from "../../http/app.ts";
import { listOf, viewOf } from "../../http/view-json.ts";
import { refusals } from "../refusals.ts";
import { reason } from "./job-change.ts";
import { FilterBody, filterOfBody } from "./job-filter.ts";

const Params = Type.Object({ id: Type.String() });

export function bulkChangeRoutes(app: HttpApp): void {
  app.post(
    "/bulk-changes",
    {
      config: { calls: ["bulkCancel", "bulkRedrive"] },
      schema: {
        operationId: "beginBulkChange",
        summary: "Cancels or redrives all jobs that match a filter",
        description:
          "Runs in the background; GET /bulk-changes/{id} shows the progress. Jobs that are submitted " +
          "or become dead again after the start are excluded.",
        tags: ["jobs"],
        body: Type.Object(
          { kind: Type.Enum(BULK_CHANGE_KINDS, { type: "string" }), filter: FilterBody, reason },
          { additionalProperties: false },
        ),
        response: { 202: viewOf(BulkChange), ...refusals(400, 415, 429) },
      },
    },
    async (request, reply) => {
      const { kind, filter, reason: why } = request.body;
      const given = [filterOfBody(filter), why ?? undefined] as const;
      const change =
        kind === "cancel"
          ? await request.operations.bulkCancel(...given)
          : await request.operations.bulkRedrive(...given);
      return reply.code(202).send(change);
    },
  );

  app.get(
    "/bulk-changes",
    {
      schema: {
        operationId: "listBulkChanges",
        summary: "The latest 50 bulk changes",
        description: "Shows the first 10 ids of each filter.",
        tags: ["jobs"],
        response: { 200: listOf(BulkChange), ...refusals() },
      },
    },
    async (request) => ({ items: await request.operations.bulkList() }),
  );

  app.get(
    "/bulk-changes/:id",
    {
      schema: {
        operationId: "getBulkChange",
        summary: "A bulk change and its jobs",
        tags: ["jobs"],
        params: Params,
        response: { 200: viewOf(BulkChangeWithJobs), ...refusals(404) },
      },
    },
    ({ params, operations }) => operations.bulkGet(params.id),
  );

  app.post(
    "/bulk-changes/:id/stop",
    {
      schema: {
        operationId: "stopBulkChange",
        summary: "Stops a bulk change",
        description: "Does not roll back changed jobs. Has no effect on a finished bulk change.",
        tags: ["jobs"],
        params: Params,
        response: { 200: viewOf(BulkChangeWithJobs), ...refusals(404) },
      },
    },
    ({ params, operations }) => operations.bulkStop(params.id),
  );
}
