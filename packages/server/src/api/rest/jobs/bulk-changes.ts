/** Changes of many jobs that the engine carries out in the background. */
import { Type } from "@fastify/type-provider-typebox";

import { forDisplay } from "../../../app/display.ts";
import { optional } from "../../../base/schema.ts";
import {
  BULK_CHANGE_KINDS,
  BulkChange,
  BulkChangeWithJobs,
} from "../../../engine/changes/domain/bulk-change.ts";
import { Change } from "../../../engine/changes/domain/job-change.ts";
import { refuseStrayFields } from "../../../requests/bulk-change.ts";
import type { HttpApp } from "../../http/app.ts";
import { listOf, viewOf } from "../../http/view-json.ts";
import { refusals } from "../refusals.ts";
import { closed, routesOf } from "../route.ts";
import { changeOfBody, reason } from "./job-change.ts";
import { FilterBody, filterOfBody } from "./job-filter.ts";

export function bulkChangeRoutes(app: HttpApp): void {
  const route = routesOf(app, "jobs");
  route("POST /bulk-changes", {
    operationId: "beginBulkChange",
    summary: "Cancels, redrives, changes or deletes all jobs that match a filter, or erases a tag",
    description:
      "Runs in the background; GET /bulk-changes/{id} shows the progress. Jobs that are submitted " +
      "or become dead again after the start are excluded.",
    calls: ["bulkCancel", "bulkRedrive", "bulkChange", "bulkDelete", "bulkErase"],
    repeat: { storesDryRuns: true },
    body: closed({
      kind: Type.Enum(BULK_CHANGE_KINDS, { type: "string" }),
      filter: FilterBody,
      change: optional(Change),
      isDryRun: BulkChange.properties.isDryRun,
      cancelUnfinished: BulkChange.properties.cancelUnfinished,
      reason,
    }),
    response: { 202: viewOf(BulkChange), ...refusals(400, 415, 429) },
    handler: async ({ body, operations }, reply) => {
      const [filter, why] = [filterOfBody(body.filter), body.reason ?? undefined];
      refuseStrayFields(body.kind, body);
      const begin = {
        cancel: () => operations.bulkCancel(filter, why),
        redrive: () => operations.bulkRedrive(filter, why),
        change: () => operations.bulkChange(filter, changeOfBody(body.change ?? {}), why),
        delete: () => operations.bulkDelete(filter, why),
        erase: () =>
          operations.bulkErase(filter, {
            reason: why,
            isDryRun: body.isDryRun === true,
            cancelUnfinished: body.cancelUnfinished === true,
          }),
      }[body.kind];
      return reply.code(202).send(await begin());
    },
  });

  route("GET /bulk-changes", {
    operationId: "listBulkChanges",
    summary: "The latest 50 bulk changes",
    description: "Shows the first 10 ids of each filter.",
    response: { 200: listOf(BulkChange), ...refusals() },
    handler: async (request) => ({ items: await forDisplay(request.operations).bulkList() }),
  });

  route("GET /bulk-changes/:id", {
    operationId: "getBulkChange",
    summary: "A bulk change and its jobs",
    response: { 200: viewOf(BulkChangeWithJobs), ...refusals(404) },
    handler: ({ params, operations }) => operations.bulkGet(params.id),
  });

  route("POST /bulk-changes/:id/stop", {
    operationId: "stopBulkChange",
    summary: "Stops a bulk change",
    description: "Does not roll back changed jobs. Has no effect on a finished bulk change.",
    response: { 200: viewOf(BulkChangeWithJobs), ...refusals(404) },
    handler: ({ params, operations }) => operations.bulkStop(params.id),
  });
}
