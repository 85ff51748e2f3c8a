/** Many jobs in few lines: how many are in which state, and what the dead ones died of. */
import { Type } from "@fastify/type-provider-typebox";
import { JOB_STATES } from "../../domain/job.ts";
import { LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX } from "../../domain/limits.ts";
import type { HttpApp } from "./app.ts";
import { filterOfQuery, filterQuery } from "./job-filter.ts";
import { AppError } from "../../errors.ts";
import { parseOptionalInstantOrAge } from "./instant.ts";
import { Instant } from "./job-json.ts";
import { refTo } from "./optional.ts";
import { refusals } from "./refusals.ts";
import { sharedRead } from "./shared-read.ts";

const HISTORY_AGE = "24h";
const { state: _state, ...filterOfDead } = filterQuery;

export const JobCounts = Type.Object(
  {
    counts: Type.Record(Type.Enum(JOB_STATES, { type: "string" }), Type.Integer()),
    isPartial: Type.Boolean({
      description: "More jobs may match: counting stopped at 1,000,000, or earlier when quick.",
    }),
  },
  { $id: "JobCounts" },
);

export const ErrorGroups = Type.Object(
  {
    items: Type.Array(
      Type.Object({
        task: Type.String(),
        code: Type.String(),
        count: Type.Integer(),
        firstAt: Instant,
        lastAt: Instant,
        message: Type.String({ description: "From the most recent job in the group." }),
        jobId: Type.String({
          format: "uuid",
          description: "From the most recent job in the group.",
        }),
      }),
    ),
    isPartial: Type.Boolean({
      description: "More than 100,000 dead jobs match: only the latest were grouped.",
    }),
  },
  { $id: "ErrorGroups", description: "Dead jobs by task and error code." },
);

export const JobHistory = Type.Object(
  {
    stepMs: Type.Integer({ description: "Bucket width." }),
    items: Type.Array(
      Type.Object({
        at: Instant,
        submitted: Type.Integer(),
        succeeded: Type.Integer(),
        dead: Type.Integer(),
        cancelled: Type.Integer(),
      }),
      { description: "Oldest first. Empty buckets are omitted." },
    ),
  },
  { $id: "JobHistory", description: "Time series of submitted and finished jobs." },
);

export function jobCountRoutes(app: HttpApp): void {
  app.get(
    "/jobs/history",
    {
      schema: {
        operationId: "jobHistory",
        summary: "Returns a time series of submitted and finished jobs",
        description: "For charts. Counts are a few seconds behind.",
        tags: ["jobs"],
        querystring: Type.Object(
          {
            after: Type.Optional(
              Type.String({
                description: `RFC 3339 with an offset, or an age such as 15m, 24h or 7d. Default: ${HISTORY_AGE}.`,
              }),
            ),
            queue: Type.Optional(Type.String()),
            task: Type.Optional(Type.String({ description: "Mutually exclusive with queue." })),
          },
          { additionalProperties: false },
        ),
        response: { 200: refTo(JobHistory), ...refusals(400) },
      },
    },
    async (request) => {
      const { after = HISTORY_AGE, queue, task } = request.query;
      if (queue !== undefined && task !== undefined) {
        throw new AppError("invalid_argument", "Give queue or task, not both.", { field: "task" });
      }
      const since = parseOptionalInstantOrAge("after", after) ?? new Date(0);
      const { stepMs, items } = await request.operations.jobHistory(
        since,
        task === undefined ? (queue === undefined ? undefined : { queue }) : { task },
      );
      return { stepMs, items: items.map((item) => ({ ...item, at: item.at.toISOString() })) };
    },
  );

  app.get(
    "/jobs/count",
    {
      schema: {
        operationId: "countJobs",
        summary: "Counts jobs by state",
        tags: ["jobs"],
        querystring: Type.Object(
          {
            ...filterQuery,
            quick: Type.Optional(
              Type.Boolean({
                description:
                  "Fast count for dashboards: stops at 10,000 jobs and scans only the latest 100,000 finished ones.",
              }),
            ),
          },
          { additionalProperties: false },
        ),
        response: {
          200: refTo(JobCounts),
          ...refusals(400),
        },
      },
    },
    async (request) =>
      request.operations.jobCount(filterOfQuery(request.query), {
        isQuick: request.query.quick ?? false,
      }),
  );

  app.get(
    "/jobs/errors",
    {
      schema: {
        operationId: "listErrors",
        summary: "Dead jobs by task and error code, the largest group first",
        tags: ["jobs"],
        querystring: Type.Object(
          {
            ...filterOfDead,
            limit: Type.Optional(
              Type.Integer({
                minimum: 1,
                maximum: LIST_LIMIT_MAX,
                description: `Groups to return. Default: ${LIST_LIMIT_DEFAULT}.`,
              }),
            ),
          },
          { additionalProperties: false },
        ),
        response: {
          200: refTo(ErrorGroups),
          ...refusals(400),
        },
      },
    },
    async (request) => {
      const { groups, isPartial } = await request.operations.errorList(
        filterOfQuery(request.query),
        request.query.limit,
        sharedRead(request),
      );
      const items = groups.map((group) => ({
        ...group,
        firstAt: group.firstAt.toISOString(),
        lastAt: group.lastAt.toISOString(),
      }));
      return { items, isPartial };
    },
  );
}
