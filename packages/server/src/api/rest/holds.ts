/** Holds: what is paused, and pausing and resuming anything. */
import { type Static, Type } from "@fastify/type-provider-typebox";

import { memberOf } from "../../base/pages.ts";
import { optional } from "../../base/schema.ts";
import { PAUSABLE_KINDS, type Pausable, PauseSchema } from "../../engine/pauses/domain/pause.ts";
import { RiskSchema } from "../../engine/risks/domain/risk-view.ts";
import type { HttpApp } from "../http/app.ts";
import { sharedRead } from "../http/shared-read.ts";
import { listOf, viewOf, withoutNulls } from "../http/view-json.ts";
import { parseOptionalInstant } from "../../requests/instant.ts";
import { refuseUnset } from "../../requests/change-filter.ts";
import { reason } from "./jobs/job-change.ts";
import { refusals } from "./refusals.ts";
import { closed, routesOf } from "./route.ts";

const TargetParams = Type.Object({
  kind: Type.String({ description: `One of ${PAUSABLE_KINDS.join(", ")}.` }),
  name: Type.String(),
});

export const until = optional(
  Type.String({ format: "date-time", description: "When to resume automatically. RFC 3339." }),
);

export function holdRoutes(app: HttpApp): void {
  const route = routesOf(app, "holds");
  route("GET /holds", {
    operationId: "listHolds",
    summary: "Lists all pauses",
    response: { 200: listOf(PauseSchema) },
    handler: async (request) => ({ items: await request.operations.holdList() }),
  });

  route("GET /risks", {
    operationId: "listRisks",
    summary: "Lists the work that needs a person, with its repairs",
    response: { 200: listOf(RiskSchema) },
    handler: async (request) => ({ items: await request.operations.riskList(sharedRead(request)) }),
  });

  route("POST /risks/dismiss", {
    operationId: "dismissRisk",
    summary: "Removes past trouble from the list of risks",
    description: "It changes no job or run. A subject returns to the list if it is troubled again.",
    calls: ["riskDismiss"],
    body: closed({
      kind: Type.String(),
      name: optional(
        Type.String({
          description:
            "The last operand of the subject's dismissal, or the task or workflow of dead jobs or failed runs. Absent: all subjects of the kind.",
        }),
      ),
      before: optional(
        Type.String({
          format: "date-time",
          description: "Only trouble from before this instant. RFC 3339.",
        }),
      ),
    }),
    response: { 204: Type.Null(), ...refusals(400) },
    handler: ({ body, operations }) => {
      const { kind, ...conditions } = body;
      refuseUnset(conditions, "");
      return operations.riskDismiss(kind, {
        name: body.name ?? undefined,
        before: parseOptionalInstant("before", body.before),
      });
    },
  });

  route("PUT /holds/:kind/:name", {
    operationId: "pause",
    summary: "Pauses a resource",
    description:
      "No new work starts; running work continues. A queue that does not exist is created paused.",
    params: TargetParams,
    calls: ["holdSet"],
    body: closed({
      reason,
      until,
      thenStops: optional(
        Type.Boolean({
          description: "Workers only: exit after the running jobs finish.",
        }),
      ),
    }),
    isBodyOptional: true,
    response: { 200: viewOf(PauseSchema), ...refusals(400, 404, 409, 429) },
    handler: ({ params, body, operations }) =>
      operations.holdSet(targetOf(params), {
        ...withoutNulls(body),
        until: parseOptionalInstant("until", body.until),
      }),
  });

  route("DELETE /holds/:kind/:name", {
    operationId: "resume",
    summary: "Resumes a paused resource",
    params: TargetParams,
    response: { 204: Type.Null(), ...refusals(400, 404, 409) },
    handler: (request) => request.operations.holdLift(targetOf(request.params)),
  });
}

function targetOf({ kind, name }: Static<typeof TargetParams>): Pausable {
  return { kind: memberOf(PAUSABLE_KINDS, kind), name };
}
