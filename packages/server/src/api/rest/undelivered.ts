import { Type } from "@fastify/type-provider-typebox";

import { forDisplay } from "../../app/display.ts";
import { UndeliveredItem } from "../../engine/background/domain/undelivered-view.ts";
import type { HttpApp } from "../http/app.ts";
import { pageOf } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";
import { closed, paging, routesOf } from "./route.ts";

/** The notifications, events and broker messages that were given up. */
export function undeliveredRoutes(app: HttpApp): void {
  const route = routesOf(app, "cluster");

  route("GET /undelivered", {
    operationId: "listUndelivered",
    summary: "Lists the notifications, events and broker messages that were given up",
    query: { loop: Type.Optional(Type.String()), ...paging() },
    response: { 200: pageOf(UndeliveredItem), ...refusals(400) },
    handler: (request) => forDisplay(request.operations).undeliveredList(request.query),
  });

  route("POST /undelivered/resend", {
    operationId: "resendUndelivered",
    summary: "Sends undelivered items again",
    calls: ["undeliveredResend"],
    body: closed({ ids: Type.Array(Type.String(), { description: "At most 1,000." }) }),
    response: {
      200: Type.Object({
        ids: Type.Array(Type.String(), {
          description: "Without those that are unknown or were resent before.",
        }),
      }),
      ...refusals(400),
    },
    handler: (request) => request.operations.undeliveredResend(request.body.ids),
  });
}
