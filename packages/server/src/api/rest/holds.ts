/** Holds: what is paused, and pausing and resuming anything. */
import { type Static, Type } from "@fastify/type-provider-typebox";

import { memberOf } from "../../base/pages.ts";
import { optional } from "../../base/schema.ts";
import { PAUSABLE_KINDS, type Pausable, PauseSchema } from "../../engine/domain/pause.ts";
import type { HttpApp } from "../http/app.ts";
import { listOf, viewOf, withoutNulls } from "../http/view-json.ts";
import { parseOptionalInstant } from "./instant.ts";
import { acceptNoBody, reason } from "./jobs/job-change.ts";
import { refusals } from "./refusals.ts";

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
        response: { 200: listOf(PauseSchema) },
      },
    },
    async (request) => ({ items: await request.operations.holdList() }),
  );

  app.put(
    "/holds/:kind/:name",
    {
      preValidation: acceptNoBody,
      config: { calls: ["holdSet"] },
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
        response: { 200: viewOf(PauseSchema), ...refusals(400, 404, 409, 429) },
      },
    },
    ({ params, body, operations }) =>
      operations.holdSet(targetOf(params), {
        ...withoutNulls(body),
        until: parseOptionalInstant("until", body.until),
      }),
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
