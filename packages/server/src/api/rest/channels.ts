/** Channels, the rules that use them, and what became of their messages. */
import { type Static, Type } from "@fastify/type-provider-typebox";

import { forDisplay } from "../../app/display.ts";
import { contentTag } from "../../base/precondition.ts";
import { instant, optional, refTo, resource } from "../../base/schema.ts";
import { CHANNEL_KINDS } from "../../notifications/domain/channel.ts";
import { NOTIFICATION_EVENTS } from "../../notifications/domain/notification-rule.ts";
import type { HttpApp } from "../http/app.ts";
import { pageOf, viewOf } from "../http/view-json.ts";
import { preconditionOf, setTag } from "./precondition.ts";
import { refusals } from "./refusals.ts";
import { closed, paging, routesOf } from "./route.ts";

const names = (description: string) => optional(Type.Array(Type.String(), { description }));
/** The field of a task, a schedule or a workflow that names its channels and notification rules. */
export const NotifyNames = names(
  "Channels to notify of dead jobs and failed runs, or notification rules to apply.",
);
const entries = (properties: object, description: string) =>
  Type.Array(Type.Unsafe<object>({ type: "object", description, properties }));

/** This schema is loose, because the fields of a channel depend on its kind. The operation validates them. */
export const Channels = Type.Object(
  {
    channels: entries(
      {
        name: Type.String(),
        kind: Type.String({
          description: `${CHANNEL_KINDS.join(", ")}, or a kind that a plugin adds.`,
        }),
        quietHours: Type.Object({
          from: Type.String({ description: "Local time, such as 22:00." }),
          to: Type.String(),
          timeZone: Type.Optional(Type.String({ description: "IANA name. Default: UTC." })),
        }),
      },
      "Further fields depend on the kind: docs/notifications.md lists them. Secrets are never shown.",
    ),
    rules: entries(
      {
        name: Type.String(),
        events: Type.Array(Type.Enum(NOTIFICATION_EVENTS, { type: "string" })),
        channels: Type.Array(Type.String()),
        tasks: names("Names or prefix patterns such as mail-*. Default: all."),
        queues: names("Queue names or prefix patterns."),
        groupMs: optional(Type.Integer()),
        repeatMs: optional(Type.Integer()),
        isUrgent: optional(Type.Boolean({ description: "Also sent in quiet hours." })),
        title: optional(Type.String({ description: "Message title template." })),
        text: optional(Type.String({ description: "Message body template." })),
      },
      "Routes events to channels.",
    ),
  },
  { $id: "Channels", additionalProperties: false },
);

export const Delivery = resource(
  {
    at: instant(),
    notificationId: Type.String({
      format: "uuid",
      description: "Message id; the same for all delivery attempts.",
    }),
    channel: Type.String(),
    rule: optional(Type.String()),
    title: Type.String(),
    attempt: Type.Integer(),
    recipient: optional(Type.String({ description: "The phone number or e-mail address." })),
    outcome: Type.Enum(["delivered", "retry", "failed"], { type: "string" }),
    durationMs: Type.Integer(),
    error: optional(Type.String()),
  },
  { $id: "Delivery", description: "A delivery attempt." },
);

export function channelRoutes(app: HttpApp): void {
  const route = routesOf(app, "channels");
  route("GET /channels", {
    operationId: "listChannels",
    summary: "All channels and the rules that use them",
    response: { 200: refTo(Channels) },
    handler: async ({ operations }, reply) => {
      const all = await operations.channelList();
      setTag(reply, contentTag(all));
      return shown(all);
    },
  });

  route("PUT /channels", {
    operationId: "putChannels",
    summary: "Creates or replaces channels and rules",
    description:
      "Channels and rules that are not in the request stay, unless prune is true. An omitted secret is kept if the channel's destination is unchanged. " +
      "With If-Match it only replaces the state with the ETag that GET returned.",
    calls: ["channelApply"],
    query: {
      prune: Type.Optional(
        Type.Boolean({
          description:
            "Deletes the channels and rules that are not in the request. Default: only if If-Match has an ETag, because then the caller has read them.",
        }),
      ),
    },
    body: Channels,
    response: { 200: refTo(Channels), ...refusals(400, 412, 413, 415) },
    handler: async (request) => {
      const precondition = preconditionOf(request);
      const keepsOthers = !(request.query.prune ?? Array.isArray(precondition.ifMatch));
      const wanted = { ...request.body, keepsOthers };
      return shown(await request.operations.channelApply(wanted, precondition));
    },
  });

  route("POST /channels/:name/test", {
    operationId: "testChannel",
    summary: "Sends a test message",
    calls: ["channelTest"],
    body: closed({}),
    isBodyOptional: true,
    response: { 200: viewOf(Delivery), ...refusals(404) },
    handler: ({ params, operations }) => operations.channelTest(params.name),
  });

  route("GET /deliveries", {
    operationId: "listDeliveries",
    summary: "Lists delivery attempts, newest first",
    query: {
      channel: Type.Optional(Type.String()),
      ...paging(),
    },
    response: {
      200: pageOf(Delivery),
      ...refusals(400),
    },
    handler: (request) => forDisplay(request.operations).deliveryList(request.query),
  });
}

function shown({
  channels,
  rules,
}: {
  readonly channels: readonly object[];
  readonly rules: readonly object[];
}): Static<typeof Channels> {
  return { channels: [...channels], rules: [...rules] };
}
