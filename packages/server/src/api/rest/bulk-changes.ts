/** Changes of many jobs that the engine carries out by itself. */
import { type Static, Type } from "@fastify/type-provider-typebox";

import {
  BULK_CHANGE_KINDS,
  BULK_CHANGE_STATES,
  type BulkChangeView,
  SKIP_REASONS,
} from "../../domain/bulk-change.ts";
import { BULK_CHANGE_IDS_MAX } from "../../domain/limits.ts";
import type { JobFilter } from "../../domain/views.ts";
import type { HttpApp } from "./app.ts";
import { reason } from "./job-change.ts";
import { FilterBody, filterOfBody } from "./job-filter.ts";
import { Instant, instantJson } from "./job-json.ts";
import { orNull, refTo } from "./optional.ts";
import { refusals } from "./refusals.ts";

const INSTANTS = ["createdAfter", "createdBefore", "finishedAfter", "finishedBefore"] as const;

export const BulkChange = Type.Object(
  {
    id: Type.String(),
    kind: Type.Enum(BULK_CHANGE_KINDS, { type: "string" }),
    filter: FilterBody,
    reason: orNull(Type.String()),
    by: Type.String({ description: "The caller that started it." }),
    state: Type.Enum(BULK_CHANGE_STATES, { type: "string" }),
    createdAt: Instant,
    finishedAt: orNull(Instant),
    error: orNull(Type.String({ description: "Why it failed." })),
    matchedCount: Type.Integer({ description: "Jobs that matched when it began." }),
    isPartial: Type.Boolean({ description: "More than matchedCount may match." }),
    changedCount: Type.Integer({
      description: "Jobs changed so far, including running jobs whose cancellation was requested.",
    }),
    skippedCount: Type.Integer({ description: "Jobs that matched and could not be changed." }),
  },
  { $id: "BulkChange", description: "A change of all jobs that match a filter." },
);
export const BulkChangeWithJobs = Type.Object(
  {
    ...BulkChange.properties,
    changedIds: Type.Array(Type.String(), {
      description: `The first ${BULK_CHANGE_IDS_MAX} changed jobs.`,
    }),
    skipped: Type.Array(
      Type.Object({
        jobId: Type.String(),
        reason: Type.Enum(SKIP_REASONS, { type: "string" }),
      }),
      { description: `The first ${BULK_CHANGE_IDS_MAX} skipped jobs.` },
    ),
  },
  { $id: "BulkChangeWithJobs" },
);
const Params = Type.Object({ id: Type.String() });

export function bulkChangeRoutes(app: HttpApp): void {
  app.post(
    "/bulk-changes",
    {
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
        response: { 202: refTo(BulkChange), ...refusals(400, 415, 429) },
      },
    },
    async (request, reply) => {
      const { kind, filter, reason: why } = request.body;
      const given = [filterOfBody(filter), why ?? undefined] as const;
      const change =
        kind === "cancel"
          ? await request.operations.bulkCancel(...given)
          : await request.operations.bulkRedrive(...given);
      return reply.code(202).send(bulkChangeJson(change));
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
        response: { 200: Type.Object({ items: Type.Array(refTo(BulkChange)) }), ...refusals() },
      },
    },
    async (request) => ({ items: (await request.operations.bulkList()).map(bulkChangeJson) }),
  );

  app.get(
    "/bulk-changes/:id",
    {
      schema: {
        operationId: "getBulkChange",
        summary: "A bulk change and its jobs",
        tags: ["jobs"],
        params: Params,
        response: { 200: refTo(BulkChangeWithJobs), ...refusals(404) },
      },
    },
    async (request) => withJobs(await request.operations.bulkGet(request.params.id)),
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
        response: { 200: refTo(BulkChangeWithJobs), ...refusals(404) },
      },
    },
    async (request) => withJobs(await request.operations.bulkStop(request.params.id)),
  );
}

function withJobs(change: BulkChangeView): Static<typeof BulkChangeWithJobs> {
  const { changedIds = [], skipped = [] } = change;
  return { ...bulkChangeJson(change), changedIds: [...changedIds], skipped: [...skipped] };
}

function bulkChangeJson(change: BulkChangeView): Static<typeof BulkChange> {
  const { id, kind, by, state, matchedCount, isPartial, changedCount, skippedCount } = change;
  return {
    id,
    kind,
    filter: filterJson(change.filter),
    reason: change.reason ?? null,
    by,
    state,
    createdAt: change.createdAt.toISOString(),
    finishedAt: instantJson(change.finishedAt),
    error: change.error ?? null,
    matchedCount,
    isPartial,
    changedCount,
    skippedCount,
  };
}

function filterJson(filter: JobFilter): Static<typeof FilterBody> {
  const { states, queue, task, tag, jobIds, idPrefix, errorCode } = filter;
  return {
    ...(states !== undefined && { states: [...states] }),
    ...(queue !== undefined && { queue }),
    ...(task !== undefined && { task }),
    ...(tag !== undefined && { tag }),
    ...(jobIds !== undefined && { jobIds: [...jobIds] }),
    ...(idPrefix !== undefined && { idPrefix }),
    ...(errorCode !== undefined && { errorCode }),
    ...instants(filter),
  };
}

function instants(filter: JobFilter): Partial<Record<(typeof INSTANTS)[number], string>> {
  const given = INSTANTS.flatMap((name) => {
    const at = filter[name];
    return at === undefined ? [] : [[name, at.toISOString()] as const];
  });
  return Object.fromEntries(given);
}
