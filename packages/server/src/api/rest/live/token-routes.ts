import { Type } from "@fastify/type-provider-typebox";

import { instant, optional, resource } from "../../../base/schema.ts";
import type { HttpApp } from "../../http/app.ts";
import { viewOf, withoutNulls } from "../../http/view-json.ts";
import { refusals } from "../refusals.ts";
import { closed, routesOf } from "../route.ts";

const names = optional(Type.Array(Type.String()));

export function tokenRoutes(app: HttpApp): void {
  routesOf(app, "runs")("POST /runs/:id/tokens", {
    operationId: "createRunToken",
    summary: "Creates a token for named streams, messages and state of a run",
    calls: ["runTokenCreate"],
    body: closed({
      streams: names,
      messages: names,
      state: names,
      subject: optional(Type.String({ description: "Who gets it. Each has its own message ids." })),
      expiresInMs: optional(
        Type.Integer({ description: "Default: 15 minutes. At most 24 hours." }),
      ),
    }),
    response: {
      200: viewOf(resource({ token: Type.String(), expiresAt: instant() })),
      ...refusals(400, 404),
    },
    handler: ({ params, body, operations }) => {
      const { streams = [], messages = [], state = [], ...rest } = withoutNulls(body);
      return operations.runTokenCreate({ ...rest, runId: params.id, streams, messages, state });
    },
  });
}
