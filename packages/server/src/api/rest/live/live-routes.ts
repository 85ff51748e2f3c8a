/** The routes under `/live`: what a browser can do with a run token. */
import { Type, type Static } from "@fastify/type-provider-typebox";
import type { FastifyRequest } from "fastify";

import type { Entrance } from "../../../app/entrance.ts";
import { jsonText, optional } from "../../../base/schema.ts";
import { ASK_WAIT_MS, type Message } from "../../../workflows/domain/messages/message.ts";
import { messageIdOf } from "../../../workflows/domain/run-token.ts";
import type { HttpApp } from "../../http/app.ts";
import { memberText } from "../../http/json-body.ts";
import type { RouteOptions } from "../../http/routes.ts";
import { viewOf } from "../../http/view-json.ts";
import { sendStream } from "../../streams/stream-routes.ts";
import type { WithPayloads } from "../../values/body-payloads.ts";
import { refusals } from "../refusals.ts";
import { closed, routesOf } from "../route.ts";
import { admitHolders, holderOf } from "./token-holder.ts";

const MessageBody = closed({
  name: Type.String(),
  payload: Type.Optional(Type.Unknown()),
  id: optional(
    Type.String({ description: "A random UUID, or any text if the token has a subject." }),
  ),
});

/** @param app a scope of their own */
export function liveRoutes(app: HttpApp, entrance: Entrance, options: RouteOptions): void {
  admitHolders(app, entrance);
  const route = routesOf(app, "live");
  const refused = refusals(400, 404, 409, 413, 415, 429);

  route("GET /live/streams/:name", {
    operationId: "readLiveStream",
    summary: "Reads a stream with a run token",
    description: "As readRunStream. The expiry of the token ends it with a `problem` event.",
    query: {
      after: Type.Optional(Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER })),
      token: Type.Optional(Type.String({ description: "For EventSource, which sends no header." })),
    },
    response: {
      200: Type.Unsafe<string>({
        description: "Server-sent events.",
        content: { "text/event-stream": { schema: { type: "string" } } },
      }),
      ...refusals(400, 404, 429),
    },
    handler: async (request, reply) => {
      const { name } = request.params;
      const { runId } = holderOf(request, "streamRead", name);
      const query = { owner: { runId }, name, after: request.query.after ?? 0 };
      await sendStream(reply, request.operations, query, options);
      return reply;
    },
  });

  route("POST /live/messages", {
    operationId: "sendLiveMessage",
    summary: "Sends a message with a run token",
    calls: ["messageSend"],
    body: MessageBody,
    response: { 204: Type.Null(), ...refused },
    handler: async (request) => {
      await request.operations.messageSend(messageOf(request, "messageSend"));
    },
  });

  route("POST /live/messages/ask", {
    operationId: "askLiveRun",
    summary: "Sends a message with a run token, and waits for its reply",
    description: "While isReplied is false, repeat the request with the same id.",
    calls: ["messageAsk"],
    body: closed({
      ...MessageBody.properties,
      waitMs: optional(Type.Integer({ minimum: 0, maximum: ASK_WAIT_MS.max })),
    }),
    response: {
      200: viewOf(Type.Object({ isReplied: Type.Boolean(), reply: jsonText("Any JSON.") })),
      ...refused,
    },
    handler: async (request, reply) => {
      const { ended } = holderOf(request, "messageAsk", request.body.name);
      using wait = options.longRequests.open(reply.raw);
      // An expiry ends the wait without an error: the message has been delivered.
      return await request.operations.messageAsk(messageOf(request, "messageAsk"), {
        waitMs: request.body.waitMs ?? undefined,
        signal: AbortSignal.any([wait.signal, ended]),
      });
    },
  });

  route("GET /live/state", {
    operationId: "getLiveState",
    summary: "Reads a published value with a run token",
    query: { name: Type.String() },
    response: {
      200: viewOf(Type.Object({ values: jsonText("An object with the value, if there is one.") })),
      ...refusals(400, 404),
    },
    handler: async (request) => {
      const { name } = request.query;
      const { runId } = holderOf(request, "stateGet", name);
      const { values } = await request.operations.stateGet(runId, name);
      const own = values.find((one) => one.name === name);
      return { values: own === undefined ? "{}" : `{${JSON.stringify(name)}:${own.value}}` };
    },
  });
}

function messageOf(
  request: WithPayloads &
    Pick<FastifyRequest, "operations"> & { readonly body: Static<typeof MessageBody> },
  operation: "messageSend" | "messageAsk",
): Message {
  const { name, id } = request.body;
  const holder = holderOf(request, operation, name);
  return {
    to: holder.runId,
    name,
    payload: memberText(request, "payload") ?? "null",
    id: typeof id === "string" ? messageIdOf(holder, name, id) : undefined,
  };
}
