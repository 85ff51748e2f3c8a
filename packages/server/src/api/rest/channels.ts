/** Channels, the rules that use them, and what became of their messages. */
import { type Static, Type } from "@fastify/type-provider-typebox";
import { LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX } from "../../base/limits.ts";
import { instant, optional, refTo, resource } from "../../base/schema.ts";
import { CHANNEL_KINDS } from "../../notifications/domain/channel.ts";
import { NOTIFICATION_EVENTS } from "../../notifications/domain/notification-rule.ts";
import type { HttpApp } from "../http/app.ts";
import { pageOf, viewOf } from "../http/view-json.ts";
import { acceptNoBody } from "./jobs/job-change.ts";
import { Cursor, limitQuery, linkNext } from "./jobs/jobs.ts";
import { refusals } from "./refusals.ts";

const names = (description: string) => optional(Type.Array(Type.String(), { description }));
/** Of a task, a schedule or a workflow. */
export const NotifyNames = names(
  "Channels to notify of dead jobs and failed runs, or notification rules to apply.",
);
const entries = (properties: object, description: string) =>
  Type.Array(Type.Unsafe<object>({ type: "object", description, properties }));

/** The operation checks what stands in here: which fields there are depends on the kind. */
export const Channels = Type.Object(
  {
    channels: entries(
      {
        name: Type.String(),
        kind: Type.Enum(CHANNEL_KINDS, { type: "string" }),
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
    outcome: Type.Enum(["delivered", "retry", "failed"], { type: "string" }),
    durationMs: Type.Integer(),
    error: optional(Type.String()),
  },
  { $id: "Delivery", description: "A delivery attempt." },
);

const tags = ["channels"];

export function channelRoutes(app: HttpApp): void {
  app.get(
    "/channels",
    {
      schema: {
        operationId: "listChannels",
        summary: "All channels and the rules that use them",
        tags,
        response: { 200: refTo(Channels) },
      },
    },
    async (request) => shown(await request.operations.channelList()),
  );

  app.put(
    "/channels",
    {
      config: { calls: ["channelApply"] },
      schema: {
        operationId: "putChannels",
        summary: "Replaces all channels and rules",
        description:
          "Deletes channels and rules that are not in the request. An omitted secret is kept if the channel's destination is unchanged.",
        tags,
        body: Channels,
        response: { 200: refTo(Channels), ...refusals(400, 413, 415) },
      },
    },
    async (request) => shown(await request.operations.channelApply(request.body)),
  );

  app.post(
    "/channels/:name/test",
    {
      preValidation: acceptNoBody,
      config: { calls: ["channelTest"] },
      schema: {
        operationId: "testChannel",
        summary: "Sends a test message",
        tags,
        params: Type.Object({ name: Type.String() }),
        body: Type.Object({}, { additionalProperties: false }),
        response: { 200: viewOf(Delivery), ...refusals(404) },
      },
    },
    ({ params, operations }) => operations.channelTest(params.name),
  );

  app.get(
    "/deliveries",
    {
      schema: {
        operationId: "listDeliveries",
        summary: "Lists delivery attempts, newest first",
        tags,
        querystring: Type.Object(
          {
            channel: Type.Optional(Type.String()),
            limit: Type.Optional(limitQuery(LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX)),
            cursor: Cursor,
          },
          { additionalProperties: false },
        ),
        response: {
          200: pageOf(Delivery),
          ...refusals(400),
        },
      },
    },
    async (request, reply) => {
      const page = await request.operations.deliveryList(request.query);
      linkNext(reply, request.url, page.nextCursor);
      return page;
    },
  );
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
