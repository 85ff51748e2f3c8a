/** App events and their subscriptions. */
import { Type } from "@fastify/type-provider-typebox";

import {
  AppEvent,
  AppEventDeletions,
  AppSubscription,
  AppSubscriptionSpec,
  EmittedAppEvent,
  EVENT_SELECTIONS,
} from "../../../app-events/domain/app-event.ts";
import { withUniqueScope } from "../../../app-events/domain/start-options.ts";
import { forDisplay } from "../../../app/display.ts";
import { exactJson } from "../../../base/json/exact-json.ts";
import { optional } from "../../../base/schema.ts";
import { parseOptionalInstant } from "../../../requests/instant.ts";
import type { HttpApp } from "../../http/app.ts";
import { memberOf, memberText } from "../../http/json-body.ts";
import { listOf, pageOf, viewOf, withoutNulls } from "../../http/view-json.ts";
import { payloadText } from "../../values/body-payloads.ts";
import { traceOf } from "../jobs/job-submit.ts";
import { refusals } from "../refusals.ts";
import { closed, paging, routesOf } from "../route.ts";

export function appEventRoutes(app: HttpApp): void {
  const route = routesOf(app, "app-events");
  route("POST /app-events", {
    operationId: "emitAppEvent",
    summary: "Emits an app event",
    description: "Give it an id, so that the request is safe to repeat.",
    calls: ["appEventEmit"],
    body: closed({
      name: Type.String(),
      payload: Type.Optional(Type.Unknown()),
      id: optional(Type.String({ description: "A name takes one event of each id." })),
      tags: optional(
        Type.Array(Type.String(), {
          description: "Its jobs and runs get them, and templates can name them.",
        }),
      ),
      retentionMs: optional(
        Type.Integer({ description: "Deletes the event this long after its emit." }),
      ),
    }),
    response: { 200: viewOf(EmittedAppEvent), ...refusals(400, 404, 409, 413, 415, 429) },
    handler: (request) => {
      const { body, bodyText, operations } = request;
      const payload = payloadText(request, memberOf(exactJson(body, bodyText), "payload"));
      return operations.appEventEmit({
        name: body.name,
        id: body.id ?? undefined,
        tags: body.tags ?? undefined,
        retentionMs: body.retentionMs ?? undefined,
        payload,
        ...traceOf(request),
      });
    },
  });

  route("GET /app-events", {
    operationId: "listAppEvents",
    summary: "Lists app events, newest first",
    query: {
      name: Type.Optional(Type.String()),
      only: Type.Optional(Type.Enum(EVENT_SELECTIONS, { type: "string" })),
      ...paging(),
    },
    response: { 200: pageOf(AppEvent), ...refusals(400, 404) },
    handler: ({ query, operations }) => forDisplay(operations).appEventList(query),
  });

  const response = { 200: viewOf(AppEvent), ...refusals(400, 404) };
  route("GET /app-events/:name/:eventId", {
    operationId: "getAppEvent",
    summary: "Shows an app event with its deliveries",
    response,
    handler: ({ params, operations }) => operations.appEventGet(params.name, params.eventId),
  });

  route("POST /app-events/:name/:eventId/retry", {
    operationId: "retryAppEvent",
    summary: "Retries the quarantined deliveries of an app event",
    calls: ["appEventRetry"],
    query: {
      untaken: Type.Optional(
        Type.Boolean({ description: "Replays the event if nothing took it." }),
      ),
    },
    response,
    handler: ({ params, query, operations }) =>
      operations.appEventRetry(params.name, params.eventId, query.untaken),
  });

  route("POST /app-events/:name/:eventId/dismiss", {
    operationId: "dismissAppEvent",
    summary: "Gives up the quarantined deliveries of an app event",
    calls: ["appEventDismiss"],
    response,
    handler: ({ params, operations }) => operations.appEventDismiss(params.name, params.eventId),
  });

  route("DELETE /app-events/:name/:eventId", {
    operationId: "deleteAppEvent",
    summary: "Deletes an app event with its deliveries",
    calls: ["appEventDelete"],
    response: { 204: Type.Null(), ...refusals(400, 404, 409) },
    handler: ({ params, operations }) => operations.appEventDelete(params.name, params.eventId),
  });

  route("POST /app-events/deletions", {
    operationId: "deleteAppEvents",
    summary: "Deletes the app events that match a filter",
    description:
      "Deletes up to 100 events, oldest first; repeat it with nextCursor. It needs at least one condition.",
    calls: ["appEventDeleteMany"],
    body: closed({
      name: Type.Optional(Type.String()),
      tag: Type.Optional(Type.String()),
      before: Type.Optional(
        Type.String({ format: "date-time", description: "Emitted before this instant." }),
      ),
      isDryRun: optional(Type.Boolean({ description: "Counts the events, and deletes nothing." })),
      cursor: optional(Type.String()),
    }),
    response: { 200: viewOf(AppEventDeletions), ...refusals(400, 404, 415) },
    handler: ({ body, operations }) =>
      operations.appEventDeleteMany({
        ...withoutNulls(body),
        before: parseOptionalInstant("before", body.before),
      }),
  });

  route("GET /app-subscriptions", {
    operationId: "listAppSubscriptions",
    summary: "Lists the subscriptions to app events",
    response: { 200: listOf(AppSubscription), ...refusals(404) },
    handler: async ({ operations }) => ({ items: await operations.appSubscriptionList() }),
  });

  route("PUT /app-subscriptions", {
    operationId: "putAppSubscription",
    summary: "Creates or replaces the subscription of a task or workflow to an app event",
    calls: ["appSubscriptionPut"],
    body: closed(AppSubscriptionSpec.properties),
    response: { 200: viewOf(AppSubscription), ...refusals(400, 404, 429) },
    handler: (request) =>
      request.operations.appSubscriptionPut(
        withUniqueScope({
          ...withoutNulls(request.body),
          input: memberText(request, "input"),
          options: request.body.options === null ? undefined : memberText(request, "options"),
        }),
      ),
  });

  route("DELETE /app-subscriptions/:id", {
    operationId: "deleteAppSubscription",
    summary: "Deletes a subscription",
    response: { 204: Type.Null(), ...refusals(400, 404) },
    handler: ({ params, operations }) => operations.appSubscriptionDelete(params.id),
  });

  const missed = Type.Object({ eventCount: Type.Integer({ description: "Up to 10,000." }) });
  route("POST /app-subscriptions/:id/replay", {
    operationId: "replayMissedAppEvents",
    summary: "Delivers the events that a subscription has missed while it was inactive",
    description: "They are delivered in the background, the oldest first.",
    response: { 200: missed, ...refusals(400, 404) },
    handler: ({ params, operations }) => operations.appSubscriptionReplay(params.id),
  });

  route("POST /app-subscriptions/:id/dismiss", {
    operationId: "dismissMissedAppEvents",
    summary: "Gives up the events that a subscription has missed while it was inactive",
    response: { 200: missed, ...refusals(400, 404) },
    handler: ({ params, operations }) => operations.appSubscriptionDismiss(params.id),
  });
}
