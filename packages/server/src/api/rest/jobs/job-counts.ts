/** Counts of jobs by state, and their history. */
import { Type } from "@fastify/type-provider-typebox";
import { forDisplay } from "../../../app/display.ts";
import { AppError } from "../../../base/errors.ts";
import { JobCountsSchema, JobHistorySchema } from "../../../engine/jobs/domain/job-statistics.ts";
import type { HttpApp } from "../../http/app.ts";
import { viewOf } from "../../http/view-json.ts";
import { parseOptionalInstantOrAge } from "../../../requests/instant.ts";
import { refusals } from "../refusals.ts";
import { routesOf } from "../route.ts";
import { filterOfQuery, listQuery } from "./job-filter.ts";

const HISTORY_AGE = "24h";

export function jobCountRoutes(app: HttpApp): void {
  const route = routesOf(app, "jobs");
  route("GET /jobs/history", {
    operationId: "jobHistory",
    summary: "Returns a time series of job counts, backlog, wait and duration",
    description: "For charts. Counts are a few seconds behind.",
    query: {
      after: Type.Optional(
        Type.String({
          description: `RFC 3339 with an offset, or an age such as 15m, 24h or 7d. Default: ${HISTORY_AGE}.`,
        }),
      ),
      queue: Type.Optional(Type.String()),
      task: Type.Optional(Type.String({ description: "Mutually exclusive with queue." })),
    },
    response: { 200: viewOf(JobHistorySchema), ...refusals(400) },
    handler: async (request) => {
      const { after = HISTORY_AGE, queue, task } = request.query;
      if (queue !== undefined && task !== undefined) {
        throw new AppError("invalid_argument", "Give queue or task, not both.", { field: "task" });
      }
      const since = parseOptionalInstantOrAge("after", after) ?? new Date(0);
      return forDisplay(request.operations).jobHistory(
        since,
        task === undefined ? (queue === undefined ? undefined : { queue }) : { task },
      );
    },
  });

  route("GET /jobs/count", {
    operationId: "countJobs",
    summary: "Counts jobs by state",
    query: {
      ...listQuery,
      quick: Type.Optional(
        Type.Boolean({
          description:
            "Fast count for dashboards: stops at 10,000 jobs and scans only the latest 100,000 finished ones.",
        }),
      ),
      includeKinds: Type.Optional(
        Type.Boolean({ description: "Also counts them by kind and task." }),
      ),
    },
    response: {
      200: viewOf(JobCountsSchema),
      ...refusals(400),
    },
    handler: async (request) =>
      forDisplay(request.operations).jobCount(filterOfQuery(request.query), {
        isQuick: request.query.quick ?? false,
        ...(request.query.includeKinds && { includeKinds: true }),
      }),
  });
}
