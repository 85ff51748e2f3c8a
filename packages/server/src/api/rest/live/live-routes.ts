/** The routes under `/live`: what a browser can do with a run token. */
import { Type, type Static } from "@fastify/type-provider-typebox";
import type { FastifyRequest } from "fastify";

import type { Entrance } from "../../../app/entrance.ts";
import { AppError } from "../../../base/errors.ts";
import { jsonText, optional } from "../../../base/schema.ts";
import { ASK_WAIT_MS, type Message } from "../../../workflows/runs/domain/message.ts";
import { addressOf, messageIdOf, scopeOf } from "../../../workflows/runs/domain/run-token.ts";
import type { HttpApp } from "../../http/app.ts";
import { memberOf, memberText } from "../../http/json-body.ts";
import type { Repeats } from "../../http/repeats.ts";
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

const RUN_ID = Type.Optional(
  Type.String({ description: "For the token of a key: the run to which your positions belong." }),
);

/** @param app a Fastify scope with no other routes, because all of its routes accept only run tokens */
export function liveRoutes(
  app: HttpApp,
  entrance: Entrance,
  repeats: Repeats,
  options: RouteOptions,
): void {
  admitHolders(app, entrance);
  repeats.cover(app, senderOf);
  const route = routesOf(app, "live");
  const refused = refusals(400, 404, 409, 413, 415, 429);

  route("GET /live/streams", {
    operationId: "getLiveStream",
    summary: "Gives the latest position of a stream, and its run, with a run token",
    calls: ["stateGet", "streamList"],
    query: { name: Type.String(), runId: RUN_ID },
    response: {
      200: viewOf(
        Type.Object({ runId: Type.String(), state: Type.String(), position: Type.Integer() }),
      ),
      ...refusals(400, 404),
    },
    handler: async (request) => {
      const { name } = request.query;
      // The state is read before the position. If the run has ended, it writes no more, so the position is then final.
      const { runId, state } = await runOf(request, name, request.query.runId);
      const [stream] = await request.operations.streamList({ runId }, name);
      return { runId, state, position: stream?.position ?? 0 };
    },
  });

  route("GET /live/streams/:name", {
    operationId: "readLiveStream",
    summary: "Reads a stream with a run token",
    description: "As readRunStream. The expiry of the token ends it with a `problem` event.",
    query: {
      after: Type.Optional(Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER })),
      follow: Type.Optional(Type.Boolean({ description: "false: only what is stored now." })),
      runId: RUN_ID,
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
      const { after = 0, follow } = request.query;
      const holder = holderOf(request, "streamRead", name);
      const { runId } = holder.key ? await runOf(request, name, request.query.runId) : holder;
      if (holder.key) void reply.header("baton-run-id", runId);
      const query = { owner: { runId }, name, after, follow };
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
      // If the token expires, the wait ends without an error, because the message has already been delivered.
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
      const holder = holderOf(request, "stateGet", name);
      const { values } = await request.operations.stateGet(addressOf(holder), name);
      const own = values.find((one) => one.name === name);
      return { values: own === undefined ? "{}" : `{${JSON.stringify(name)}:${own.value}}` };
    },
  });
}

/** Identifies the sender of a message by the run or key, and the subject, of its token. @throws AppError permission_denied */
function senderOf(request: FastifyRequest): string {
  const isAsk = request.routeOptions.config.calls?.includes("messageAsk") === true;
  const name = String(memberOf(request.body, "name"));
  const holder = holderOf(request, isAsk ? "messageAsk" : "messageSend", name);
  return JSON.stringify([scopeOf(holder), holder.subject]);
}

/** Returns the latest run with the token's key, which must be `expectedId` if given. @throws AppError permission_denied, run_not_found */
async function runOf(
  request: Pick<FastifyRequest, "operations">,
  stream: string,
  expectedId: string | undefined,
): Promise<{ readonly runId: string; readonly state: string }> {
  const to = addressOf(holderOf(request, "streamRead", stream));
  const run = await request.operations.stateGet(to, stream);
  if (run.runId === (expectedId ?? run.runId)) return run;
  throw new AppError("run_not_found", "The key of the token has a newer run.", {
    runId: expectedId,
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
    to: addressOf(holder),
    name,
    payload: memberText(request, "payload") ?? "null",
    id: typeof id === "string" ? messageIdOf(holder, name, id) : undefined,
  };
}
