import { Type } from "@fastify/type-provider-typebox";

import { instant, optional, resource } from "../../../base/schema.ts";
import type { HttpApp } from "../../http/app.ts";
import { viewOf, withoutNulls } from "../../http/view-json.ts";
import { refusals } from "../refusals.ts";
import { closed, routesOf } from "../route.ts";
import { tokenKeyOf } from "../../token-key.ts";

const names = optional(Type.Array(Type.String()));
const GRANT = {
  streams: names,
  messages: names,
  state: names,
  subject: optional(Type.String({ description: "Who gets it. Each has its own message ids." })),
  expiresInMs: optional(Type.Integer({ description: "Default: 15 minutes. At most 24 hours." })),
  messageBytesMax: optional(
    Type.Integer({ description: "Allows messages above the payload limit." }),
  ),
};
const repeat = { lostSecretAdvice: "Create another token with a new request id." };
const response = {
  200: viewOf(resource({ token: Type.String(), expiresAt: instant() })),
  ...refusals(400, 404),
};

export function tokenRoutes(app: HttpApp): void {
  const route = routesOf(app, "runs");
  route("POST /runs/:id/tokens", {
    operationId: "createRunToken",
    summary: "Creates a token for named streams, messages and state of a run",
    calls: ["runTokenCreate"],
    repeat,
    body: closed(GRANT),
    response,
    handler: ({ params, body, operations }) => {
      const { streams = [], messages = [], state = [], ...rest } = withoutNulls(body);
      return operations.runTokenCreate({ ...rest, runId: params.id, streams, messages, state });
    },
  });
  route("POST /tokens", {
    operationId: "createKeyToken",
    summary: "Creates such a token for all runs of a unique key",
    calls: ["runTokenCreate"],
    repeat,
    body: closed({
      ...GRANT,
      key: closed({
        workflow: Type.String(),
        key: Type.String(),
        startInput: Type.Optional(
          Type.String({
            description: "JSON text. With it, a message starts a run if there is none.",
          }),
        ),
      }),
    }),
    response,
    handler: ({ body, operations }) => {
      const { streams = [], messages = [], state = [], ...rest } = withoutNulls(body);
      const key = tokenKeyOf(body.key);
      return operations.runTokenCreate({ ...rest, runId: "", key, streams, messages, state });
    },
  });
}
