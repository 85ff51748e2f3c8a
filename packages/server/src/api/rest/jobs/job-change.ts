/** Cancelling and redriving, one job or many; changing and deleting one job. */
import { type Static, Type } from "@fastify/type-provider-typebox";
import {
  FILTER_CHANGE_LIMIT_DEFAULT,
  FILTER_CHANGE_LIMIT_MAX,
  REASON_CHARACTERS_MAX,
} from "../../../base/limits.ts";
import { optional } from "../../../base/schema.ts";
import { Change, type JobChange } from "../../../engine/changes/domain/job-change.ts";
import { parseInstant } from "../../../requests/instant.ts";
import { RetryPlan } from "../../../workflows/runs/domain/run-schemas.ts";
import type { HttpApp } from "../../http/app.ts";
import { viewOf } from "../../http/view-json.ts";
import { refusals } from "../refusals.ts";
import { repairCount, requireDecisions } from "../repairs/decisions.ts";
import { closed, routesOf } from "../route.ts";
import { FilterBody, filterOfBody } from "./job-filter.ts";
import { JobParams } from "./jobs.ts";

export const reason = optional(
  Type.String({ description: `Free text, at most ${REASON_CHARACTERS_MAX} characters.` }),
);
const limit = optional(
  Type.Integer({
    description:
      `Maximum number of jobs to change, 1 to ${FILTER_CHANGE_LIMIT_MAX}. ` +
      `Default: ${FILTER_CHANGE_LIMIT_DEFAULT}.`,
  }),
);
const hasMore = Type.Boolean({
  description:
    "The filter matched more than limit. Call again, for a redrive with a finishedBefore from before the first call, or use a bulk change.",
});

/** @throws AppError invalid_argument: runAt is not an instant */
export function changeOfBody({
  delayMs,
  runAt,
  priority,
  queue,
}: Static<typeof Change>): JobChange {
  return {
    delayMs: delayMs ?? undefined,
    runAt: typeof runAt === "string" ? parseInstant("runAt", runAt) : undefined,
    priority: priority ?? undefined,
    queue: queue ?? undefined,
  };
}

export function jobChangeRoutes(app: HttpApp): void {
  const route = routesOf(app, "jobs");
  const CancelResult = Type.Object({
    state: Type.Enum(["cancelled", "running"], { type: "string" }),
  });

  route("POST /jobs/:id/cancel", {
    operationId: "cancelJob",
    summary: "Cancels a job",
    description:
      "200 if the job was cancelled immediately; 202 if it is running and cancellation was requested.",
    params: JobParams,
    calls: ["cancel"],
    body: closed({ reason }),
    isBodyOptional: true,
    response: { 200: CancelResult, 202: CancelResult, ...refusals(400, 404, 409) },
    handler: async (request, reply) => {
      const result = await request.operations.cancel(
        request.params.id,
        request.body.reason ?? undefined,
      );
      return reply.code(result.state === "running" ? 202 : 200).send({ state: result.state });
    },
  });

  route("POST /jobs/cancel", {
    operationId: "cancelJobs",
    summary: "Cancels unfinished jobs that match a filter",
    calls: ["cancelMany"],
    body: closed({ filter: FilterBody, limit, reason }),
    response: {
      200: viewOf(
        Type.Object({
          cancelledCount: Type.Integer({ description: "Cancelled immediately." }),
          requestedCount: Type.Integer({
            description: "Running jobs whose cancellation was requested.",
          }),
          hasMore,
        }),
      ),
      ...refusals(400, 415),
    },
    handler: ({ body, operations }) =>
      operations.cancelMany(
        filterOfBody(body.filter),
        body.limit ?? undefined,
        body.reason ?? undefined,
      ),
  });

  route("POST /jobs/:id/change", {
    operationId: "changeJob",
    summary: "Gives a waiting job another start time, priority or queue",
    params: JobParams,
    calls: ["jobChange"],
    body: closed({ ...Change.properties, reason }),
    response: {
      204: Type.Null({ description: "The job is changed." }),
      ...refusals(400, 404, 409, 415, 429),
    },
    handler: ({ params, body, operations }) =>
      operations.jobChange(params.id, changeOfBody(body), body.reason ?? undefined),
  });

  route("DELETE /jobs/:id", {
    operationId: "deleteJob",
    summary: "Deletes a finished job with its attempts, log, streams and stored values",
    params: JobParams,
    calls: ["jobDelete"],
    response: {
      204: Type.Null({ description: "The job is deleted." }),
      ...refusals(400, 404, 409),
    },
    handler: ({ params, operations }) => operations.jobDelete(params.id),
  });

  route("POST /jobs/:id/redrive", {
    operationId: "redriveJob",
    summary: "Redrives a dead job",
    description: "The job of a run is refused if a retry of the run would need decisions.",
    params: JobParams,
    calls: ["redrive"],
    body: closed({ requireDecisions, repairCount }),
    isBodyOptional: true,
    response: {
      204: Type.Null({ description: "The job is queued again." }),
      ...refusals(400, 404, 409),
    },
    handler: (request) => request.operations.redrive(request.params.id, request.body),
  });

  route("GET /jobs/:id/redrive-plan", {
    operationId: "planRedrive",
    summary: "What the redrive of a dead job would run, and its warnings",
    description:
      "It changes nothing, and is refused when the redrive would be. The plan of a job that belongs to no run has no steps.",
    params: JobParams,
    calls: ["redrivePlan"],
    query: { repairCount },
    response: { 200: viewOf(RetryPlan), ...refusals(400, 404, 409) },
    handler: (request) => request.operations.redrivePlan(request.params.id, request.query),
  });

  route("POST /jobs/:id/skip", {
    operationId: "skipJob",
    summary: "Lets the keys of ordered limits go on that a dead job blocks",
    params: JobParams,
    calls: ["jobSkip"],
    body: closed({}),
    isBodyOptional: true,
    response: { 200: Type.Object({ wasBlocking: Type.Boolean() }), ...refusals(400, 404, 409) },
    handler: (request) => request.operations.jobSkip(request.params.id),
  });

  route("POST /jobs/redrive", {
    operationId: "redriveJobs",
    summary: "Redrives dead jobs that match a filter",
    calls: ["redriveMany"],
    body: closed({ filter: FilterBody, limit }),
    response: {
      200: viewOf(
        Type.Object({
          redrivenCount: Type.Integer(),
          hasMore,
          inDoubtCount: Type.Optional(
            Type.Integer({
              description:
                "Matching jobs that stay dead because they are in doubt. Absent: none, or hasMore is true.",
            }),
          ),
          repairedCount: Type.Optional(
            Type.Integer({ description: "The same for jobs whose work a copy has taken over." }),
          ),
        }),
      ),
      ...refusals(400, 415),
    },
    handler: ({ body, operations }) =>
      operations.redriveMany(filterOfBody(body.filter), body.limit ?? undefined),
  });
}
