/** Messages to runs under `/messages`, and their published state under `/state`. */
import { RUN_OPTIONS } from "@baton/sdk/internal";
import { Type, type Static } from "@fastify/type-provider-typebox";

import { exactJson } from "../../base/json/exact-json.ts";
import { jsonText, optional } from "../../base/schema.ts";
import { optionSchemas } from "../../engine/jobs/domain/option-schemas.ts";
import { ASK_WAIT_MS, oneAddress, type Message } from "../../workflows/runs/domain/message.ts";
import type { HttpApp } from "../http/app.ts";
import { memberOf } from "../http/json-body.ts";
import type { RouteOptions } from "../http/routes.ts";
import { viewOf } from "../http/view-json.ts";
import { readOptions } from "../../requests/read-options.ts";
import { payloadText, type WithPayloads } from "../values/body-payloads.ts";
import { traceOf } from "./jobs/job-submit.ts";
import { refusals } from "./refusals.ts";
import { closed, routesOf } from "./route.ts";
import { isValidated } from "./workflow-json.ts";

const runId = Type.String({ format: "uuid" });
const {
  idempotencyKey: _key,
  debounce: _debounce,
  uniqueKey: _unique,
  onConflict: _conflict,
  ...START_OPTIONS
} = RUN_OPTIONS;

const KeyAddress = closed({
  workflow: Type.String(),
  key: Type.String(),
  start: optional(
    closed({ input: Type.Optional(Type.Unknown()), isValidated, ...optionSchemas(START_OPTIONS) }),
  ),
});

const MessageBody = closed({
  to: Type.Union([KeyAddress, Type.String()], {
    description:
      "The id of a run, or a unique key. With start, a key that has no unfinished run gets one.",
  }),
  name: Type.String(),
  payload: Type.Optional(Type.Unknown()),
  id: optional(Type.String({ description: "An address takes one message of each id." })),
});

export function messageRoutes(app: HttpApp, options: RouteOptions): void {
  const route = routesOf(app, "runs");
  const refused = refusals(400, 404, 409, 413, 415, 429);
  route("POST /messages", {
    operationId: "sendMessage",
    summary: "Sends a message to a run, and optionally starts that run",
    calls: ["messageSend"],
    body: MessageBody,
    response: { 200: Type.Object({ runId, isStarted: Type.Boolean() }), ...refused },
    handler: (request) => request.operations.messageSend(messageOf(request, traceOf(request))),
  });

  route("POST /messages/ask", {
    operationId: "askRun",
    summary: "Sends a message to a run, and waits for its reply",
    description: "While isReplied is false, repeat the request with the same id.",
    calls: ["messageAsk"],
    body: closed({
      ...MessageBody.properties,
      waitMs: optional(
        Type.Integer({
          minimum: 0,
          maximum: ASK_WAIT_MS.max,
          description: `Default: ${ASK_WAIT_MS.default}.`,
        }),
      ),
    }),
    response: {
      200: viewOf(Type.Object({ runId, isReplied: Type.Boolean(), reply: jsonText("Any JSON.") })),
      ...refused,
    },
    handler: async (request, reply) => {
      using wait = options.longRequests.open(reply.raw);
      return await request.operations.messageAsk(messageOf(request, traceOf(request)), {
        waitMs: request.body.waitMs ?? undefined,
        signal: wait.signal,
      });
    },
  });

  const text = Type.Optional(Type.String());
  route("GET /state", {
    operationId: "getState",
    summary: "The values that a run has published",
    description: "Give runId, or workflow and key for the latest run of that key.",
    query: { runId: text, workflow: text, key: text, name: text },
    response: {
      200: viewOf(Type.Object({ runId, values: jsonText("An object with the values by name.") })),
      ...refusals(400, 404),
    },
    handler: async ({ query, operations }) => {
      const state = await operations.stateGet(oneAddress(query), query.name);
      const members = state.values.map(({ name, value }) => `${JSON.stringify(name)}:${value}`);
      return { runId: state.runId, values: `{${members.join(",")}}` };
    },
  });
}

function messageOf(
  request: WithPayloads & { readonly body: Static<typeof MessageBody> },
  trace: ReturnType<typeof traceOf>,
): Message {
  const { to, name, id } = request.body;
  const exact = exactJson(request.body, request.bodyText);
  const textAt = (...path: string[]): string =>
    payloadText(request, path.reduce<unknown>(memberOf, exact));
  const message = {
    name,
    payload: textAt("payload"),
    id: id ?? undefined,
    startedBy: trace?.startedBy,
  };
  if (typeof to === "string") return { ...message, to };
  const start = to.start && {
    ...readOptions(START_OPTIONS, to.start, "body"),
    ...trace,
    input: textAt("to", "start", "input"),
    ...(to.start.isValidated === true && { isValidated: true }),
  };
  return { ...message, to: { ...to, start: start ?? undefined } };
}
