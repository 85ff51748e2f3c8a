/** Holds: what is paused, and pausing and resuming anything. */
import { type Static, Type } from "@fastify/type-provider-typebox";

import { PAUSABLE_KINDS, type Pausable, type Pause } from "../../domain/pause.ts";
import { memberOf } from "../pages.ts";
import type { HttpApp } from "./app.ts";
import { parseOptionalInstant } from "./instant.ts";
import { acceptNoBody, reason } from "./job-change.ts";
import { Instant, instantJson } from "./job-json.ts";
import { optional, orNull, refTo } from "./optional.ts";
import { refusals } from "./refusals.ts";

const Kind = Type.Enum(PAUSABLE_KINDS, { type: "string" });
export const PauseJson = Type.Object(
  {
    kind: Kind,
    name: Type.String({
      description:
        "Resource name, run id, worker id or name, or `<limit>=<value>` for a limit key.",
    }),
    at: Instant,
    by: Type.String(),
    reason: orNull(Type.String()),
    until: orNull(Instant),
    thenStops: Type.Boolean({
      description: "Workers only: the worker exits after its running jobs finish.",
    }),
  },
  { $id: "Pause", description: "A paused resource. It starts no new work until it is resumed." },
);
const TargetParams = Type.Object({
  kind: Type.String({ description: `One of ${PAUSABLE_KINDS.join(", ")}.` }),
  name: Type.String(),
});

export function holdRoutes(app: HttpApp): void {
  app.get(
    "/holds",
    {
      schema: {
        operationId: "listHolds",
        summary: "Lists all pauses",
        tags: ["holds"],
        response: { 200: Type.Object({ items: Type.Array(refTo(PauseJson)) }) },
      },
    },
    async (request) => ({ items: (await request.operations.holdList()).map(pauseJson) }),
  );

  app.put(
    "/holds/:kind/:name",
    {
      preValidation: acceptNoBody,
      schema: {
        operationId: "pause",
        summary: "Pauses a resource",
        description:
          "No new work starts; running work continues. A queue that does not exist is created paused.",
        tags: ["holds"],
        params: TargetParams,
        body: Type.Object(
          {
            reason,
            until: optional(
              Type.String({ description: "When to resume automatically. RFC 3339." }),
            ),
            thenStops: optional(
              Type.Boolean({
                description: "Workers only: exit after the running jobs finish.",
              }),
            ),
          },
          { additionalProperties: false },
        ),
        response: { 200: refTo(PauseJson), ...refusals(400, 404, 409, 429) },
      },
    },
    async (request) => {
      const { reason: why, until, thenStops } = request.body;
      return pauseJson(
        await request.operations.holdSet(targetOf(request.params), {
          reason: why ?? undefined,
          until: parseOptionalInstant("until", until),
          thenStops: thenStops ?? undefined,
        }),
      );
    },
  );

  app.delete(
    "/holds/:kind/:name",
    {
      schema: {
        operationId: "resume",
        summary: "Resumes a paused resource",
        tags: ["holds"],
        params: TargetParams,
        response: { 204: Type.Null(), ...refusals(400, 404, 409) },
      },
    },
    async (request, reply) => {
      await request.operations.holdLift(targetOf(request.params));
      return reply.code(204).send(null);
    },
  );
}

function targetOf({ kind, name }: Static<typeof TargetParams>): Pausable {
  return { kind: memberOf(PAUSABLE_KINDS, kind), name };
}

function pauseJson({ kind, name, at, by, ...pause }: Pause): Static<typeof PauseJson> {
  return {
    kind,
    name,
    at: at.toISOString(),
    by,
    reason: pause.reason ?? null,
    until: instantJson(pause.until),
    thenStops: pause.thenStops ?? false,
  };
}
