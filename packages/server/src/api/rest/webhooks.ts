/** Incoming webhooks, and what became of their deliveries. */
import { Type } from "@fastify/type-provider-typebox";

import { forDisplay } from "../../app/display.ts";
import {
  DELIVERY_OUTCOMES,
  Webhook,
  WebhookDelivery,
  webhookOptions,
} from "../../webhooks/domain/webhook.ts";
import type { HttpApp } from "../http/app.ts";
import { memberText } from "../http/json-body.ts";
import { listOf, pageOf, viewOf, withoutNulls } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";
import { closed, paging, routesOf } from "./route.ts";

export function webhookRoutes(app: HttpApp): void {
  const route = routesOf(app, "webhooks");
  route("GET /webhooks", {
    operationId: "listWebhooks",
    summary: "Lists incoming webhooks",
    response: { 200: listOf(Webhook), ...refusals(404) },
    handler: async ({ operations }) => ({ items: await operations.webhookList() }),
  });

  route("GET /webhooks/:name", {
    operationId: "getWebhook",
    summary: "Shows a webhook",
    response: { 200: viewOf(Webhook), ...refusals(404) },
    handler: ({ params, operations }) => operations.webhookGet(params.name),
  });

  route("PUT /webhooks/:name", {
    operationId: "putWebhook",
    summary: "Creates or replaces a webhook",
    description: "The sender posts its deliveries to the url in the response.",
    calls: ["webhookPut"],
    body: closed(webhookOptions),
    response: { 200: viewOf(Webhook), ...refusals(400, 404, 429) },
    handler: (request) => {
      const { params, body, operations } = request;
      const input = memberText(request, "input");
      const startInput = memberText(request, "startInput");
      return operations.webhookPut({ name: params.name, ...withoutNulls(body), input, startInput });
    },
  });

  route("DELETE /webhooks/:name", {
    operationId: "deleteWebhook",
    summary: "Deletes a webhook",
    response: { 204: Type.Null(), ...refusals(404) },
    handler: ({ params, operations }) => operations.webhookDelete(params.name),
  });

  route("GET /webhooks/:name/deliveries", {
    operationId: "listWebhookDeliveries",
    summary: "Lists the deliveries to a webhook, newest first",
    query: {
      outcome: Type.Optional(Type.Enum(DELIVERY_OUTCOMES, { type: "string" })),
      ...paging(),
    },
    response: { 200: pageOf(WebhookDelivery), ...refusals(400, 404) },
    handler: ({ params, query, operations }) =>
      forDisplay(operations).webhookDeliveryList(params.name, query),
  });
}
