/** Cancelling and redriving, one job or many. */
import { Type } from "@fastify/type-provider-typebox";
import type { FastifyRequest } from "fastify";
import {
  FILTER_CHANGE_LIMIT_DEFAULT,
  FILTER_CHANGE_LIMIT_MAX,
  REASON_CHARACTERS_MAX,
} from "../../../base/limits.ts";
import { optional } from "../../../base/schema.ts";
import type { HttpApp } from "../../http/app.ts";
import { viewOf } from "../../http/view-json.ts";
import { refusals } from "../refusals.ts";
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
const hasMore = Type.Boolean({ description: "The filter matched more than limit: call again." });

/** For routes whose body may be left out. */
export async function acceptNoBody(request: FastifyRequest): Promise<void> {
  request.body ??= {};
}

export function jobChangeRoutes(app: HttpApp): void {
  const CancelResult = Type.Object({
    state: Type.Enum(["cancelled", "running"], { type: "string" }),
  });

  app.post(
    "/jobs/:id/cancel",
    {
      preValidation: acceptNoBody,
      config: { calls: ["cancel"] },
      schema: {
        operationId: "cancelJob",
        summary: "Cancels a job",
        description:
          "200 if the job was cancelled immediately; 202 if it is running and cancellation was requested.",
        tags: ["jobs"],
        params: JobParams,
        body: Type.Object({ reason }, { additionalProperties: false }),
        response: { 200: CancelResult, 202: CancelResult, ...refusals(400, 404, 409) },
      },
    },
    async (request, reply) => {
      const result = await request.operations.cancel(
        request.params.id,
        request.body.reason ?? undefined,
      );
      return reply.code(result.state === "running" ? 202 : 200).send({ state: result.state });
    },
  );

  app.post(
    "/jobs/cancel",
    {
      config: { calls: ["cancelMany"] },
      schema: {
        operationId: "cancelJobs",
        summary: "Cancels unfinished jobs that match a filter",
        tags: ["jobs"],
        body: Type.Object({ filter: FilterBody, limit, reason }, { additionalProperties: false }),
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
      },
    },
    ({ body, operations }) =>
      operations.cancelMany(
        filterOfBody(body.filter),
        body.limit ?? undefined,
        body.reason ?? undefined,
      ),
  );

  app.post(
    "/jobs/:id/redrive",
    {
      preValidation: acceptNoBody,
      config: { calls: ["redrive"] },
      schema: {
        operationId: "redriveJob",
        summary: "Redrives a dead job",
        tags: ["jobs"],
        params: JobParams,
        body: Type.Object({}, { additionalProperties: false }),
        response: {
          204: Type.Null({ description: "The job is queued again." }),
          ...refusals(400, 404, 409),
        },
      },
    },
    async (request, reply) => {
      await request.operations.redrive(request.params.id);
      return reply.code(204).send(null);
    },
  );

  app.post(
    "/jobs/redrive",
    {
      config: { calls: ["redriveMany"] },
      schema: {
        operationId: "redriveJobs",
        summary: "Redrives dead jobs that match a filter",
        tags: ["jobs"],
        body: Type.Object({ filter: FilterBody, limit }, { additionalProperties: false }),
        response: {
          200: viewOf(Type.Object({ redrivenCount: Type.Integer(), hasMore })),
          ...refusals(400, 415),
        },
      },
    },
    ({ body, operations }) =>
      operations.redriveMany(filterOfBody(body.filter), body.limit ?? undefined),
  );
}
