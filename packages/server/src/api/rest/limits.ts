/** Limits of jobs. */
import { type Static, Type } from "@fastify/type-provider-typebox";

import type { JobLimitView } from "../../domain/views.ts";
import { WHEN_FULL } from "../../domain/when-full.ts";
import type { HttpApp } from "./app.ts";
import { Instant } from "./job-json.ts";
import { optional, refTo } from "./optional.ts";
import { refusals } from "./refusals.ts";

const definition = {
  queue: optional(Type.String({ description: "Only for jobs of this queue." })),
  task: optional(Type.String({ description: "Only for jobs of this task." })),
  key: optional(
    Type.String({
      description:
        "A template such as `${input.customerId}`. Jobs with one value share the permits; those without a value are not " +
        "limited. Absent: all jobs share them.",
    }),
  ),
  count: optional(Type.Integer({ description: "Permits per key. Absent: no concurrency limit." })),
  rate: optional(
    Type.Object(
      {
        count: Type.Integer(),
        perMs: Type.Integer(),
        burst: optional(Type.Integer({ description: "Burst size. Default 1." })),
        isWindowed: optional(
          Type.Boolean({
            description:
              "Uses fixed windows of `perMs`, aligned to UTC, instead of evenly spaced starts.",
          }),
        ),
      },
      {
        additionalProperties: false,
        description: "Rate limit per key. Starts are evenly spaced, except for a burst.",
      },
    ),
  ),
  permits: optional(
    Type.String({
      description:
        "How many permits a job takes: a number, or a template that gives one. Default 1.",
    }),
  ),
  weight: optional(
    Type.String({
      description:
        "Keys share their queue by weight: a number, or a template that gives one. Absent: first come, first served.",
    }),
  ),
  whenFull: optional(
    Type.Enum(WHEN_FULL, {
      type: "string",
      description:
        "What happens to a new job when the unfinished ones with its key take all permits. `refuse`: the submit fails with " +
        "`job_limit_reached`. `drop`: the job ends at once as cancelled. `replace`: the oldest one is cancelled. Default `wait`.",
    }),
  ),
};
export const Limit = Type.Object(
  {
    name: Type.String(),
    ...definition,
    updatedAt: Instant,
    keys: Type.Array(Type.Object({ key: Type.String(), inUse: Type.Integer() }), {
      description: "The keys with the most permits in use.",
    }),
  },
  { $id: "Limit", description: "A concurrency limit, rate limit or fair share." },
);
const NameParams = Type.Object({ name: Type.String() });

export function limitRoutes(app: HttpApp): void {
  app.get(
    "/limits",
    {
      schema: {
        operationId: "listLimits",
        summary: "Limits of jobs",
        tags: ["limits"],
        response: { 200: Type.Object({ items: Type.Array(refTo(Limit)) }), ...refusals(404) },
      },
    },
    async (request) => ({ items: (await request.operations.limitList()).map(limitJson) }),
  );

  app.put(
    "/limits/:name",
    {
      schema: {
        operationId: "putLimit",
        summary: "Creates or replaces a limit",
        description:
          "Applies to new jobs immediately and to waiting jobs within seconds. Running jobs continue.",
        tags: ["limits"],
        params: NameParams,
        body: Type.Object(definition, { additionalProperties: false }),
        response: { 200: refTo(Limit), ...refusals(400, 429) },
      },
    },
    async (request) => {
      const { queue, task, key, count, rate, permits, weight, whenFull } = request.body;
      const limit = {
        name: request.params.name,
        queue: queue ?? undefined,
        task: task ?? undefined,
        key: key ?? undefined,
        count: count ?? undefined,
        rate: rate
          ? { ...rate, burst: rate.burst ?? undefined, isWindowed: rate.isWindowed ?? undefined }
          : undefined,
        permits: permits ?? undefined,
        weight: weight ?? undefined,
        whenFull: whenFull ?? undefined,
      };
      return limitJson(await request.operations.limitPut(limit));
    },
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

function limitJson({ updatedAt = new Date(0), ...limit }: JobLimitView): Static<typeof Limit> {
  const {
    name,
    queue = null,
    task = null,
    key = null,
    permits = null,
    weight = null,
    keys,
  } = limit;
  const { count = null, rate, whenFull = "wait" } = limit;
  return {
    name,
    queue,
    task,
    key,
    count,
    rate:
      rate === undefined
        ? null
        : { ...rate, burst: rate.burst ?? null, isWindowed: rate.isWindowed ?? false },
    permits,
    weight,
    whenFull,
    updatedAt: updatedAt.toISOString(),
    keys: [...keys],
  };
}
