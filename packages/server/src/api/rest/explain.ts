/** Why something does not go on, and when it will. */
import { type Static, Type } from "@fastify/type-provider-typebox";

import { EXPLAINED_KINDS, type Explanation } from "../../domain/explanation.ts";
import type { HttpApp } from "./app.ts";
import { HoldJson, holdJson, Instant, instantJson } from "./job-json.ts";
import { orNull, refTo } from "./optional.ts";
import { refusals } from "./refusals.ts";

const Kind = Type.Enum(EXPLAINED_KINDS, { type: "string" });
const rate = (description: string) => orNull(Type.Number({ description }));
export const ExplanationJson = Type.Object(
  {
    kind: Kind,
    name: Type.String({ description: "Job id, run id or queue name." }),
    summary: Type.String(),
    holds: Type.Array(refTo(HoldJson), { description: "All wait reasons." }),
    waitingCount: orNull(
      Type.Integer({
        description: "Jobs that wait in the queue, or that start before the job.",
      }),
    ),
    forecast: orNull(
      Type.Object(
        {
          at: orNull(Instant),
          earliestAt: orNull(Instant),
          latestAt: orNull(Instant),
          reason: orNull(Type.String({ description: "Why there is no forecast." })),
        },
        {
          description: "Estimated job start or queue drain time, with a 95 % confidence interval.",
        },
      ),
    ),
    startedPerSecond: rate("Recent start rate of the queue."),
    arrivedPerSecond: rate("Recent arrival rate of the queue."),
  },
  { $id: "Explanation" },
);

export function explainRoutes(app: HttpApp): void {
  const response = { 200: refTo(ExplanationJson), ...refusals(400, 404) };
  const tags = ["holds"];

  app.get(
    "/jobs/:id/explanation",
    {
      schema: {
        operationId: "explainJob",
        summary: "Explains why a job is waiting, and estimates its start",
        tags,
        params: Type.Object({ id: Type.String() }),
        response,
      },
    },
    async ({ params, operations }) => explanationJson(await operations.jobExplain(params.id)),
  );

  app.get(
    "/runs/:id/explanation",
    {
      schema: {
        operationId: "explainRun",
        summary: "Explains why a run is blocked",
        tags,
        params: Type.Object({ id: Type.String() }),
        response,
      },
    },
    async ({ params, operations }) => explanationJson(await operations.runExplain(params.id)),
  );

  app.get(
    "/queues/:name/explanation",
    {
      schema: {
        operationId: "explainQueue",
        summary: "Explains why a queue is blocked, and estimates its drain time",
        tags,
        params: Type.Object({ name: Type.String() }),
        response,
      },
    },
    async ({ params, operations }) => explanationJson(await operations.queueExplain(params.name)),
  );
}

function explanationJson({
  forecast,
  ...explanation
}: Explanation): Static<typeof ExplanationJson> {
  return {
    kind: explanation.kind,
    name: explanation.name,
    summary: explanation.summary,
    holds: explanation.holds.map(holdJson),
    waitingCount: explanation.waitingCount ?? null,
    forecast:
      forecast === undefined
        ? null
        : forecast.kind === "known"
          ? {
              at: instantJson(forecast.at),
              earliestAt: instantJson(forecast.earliestAt),
              latestAt: instantJson(forecast.latestAt),
              reason: null,
            }
          : { at: null, earliestAt: null, latestAt: null, reason: forecast.reason },
    startedPerSecond: explanation.startedPerSecond ?? null,
    arrivedPerSecond: explanation.arrivedPerSecond ?? null,
  };
}
