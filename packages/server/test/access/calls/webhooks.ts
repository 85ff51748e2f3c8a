/** Calls of the operations on incoming webhooks. */
import { randomUUID } from "node:crypto";

import { Webhook, WebhookServiceService } from "@baton/sdk/contract";

import { signed } from "../../webhooks/senders.ts";
import { markerJson } from "../markers.ts";
import { haveWebhook, marked, WEBHOOK } from "../two-namespaces.ts";
import {
  again,
  httpAnswer,
  named,
  nothing,
  refused,
  rest,
  rpc,
  type Call,
  type Cases,
} from "./call.ts";

const { name, ...fields } = WEBHOOK;
const RECEIVE = "POST /webhooks/{namespace}/{name}";

const deliver: Call = {
  through: RECEIVE,
  ask: async (_as, { namespace }, { app }) => {
    const delivery = { id: randomUUID(), text: markerJson("jobInput") };
    const sent = await signed("github", marked("signingSecret"), delivery);
    const url = `/webhooks/${namespace}/${name}`;
    const { statusCode, body, headers } = await app.inject({ method: "POST", url, ...sent });
    return httpAnswer(statusCode, body, headers);
  },
};

export const WEBHOOK_CASES = {
  webhookList: {
    shows: [rest("GET /api/v1/webhooks"), rpc(WebhookServiceService.list, nothing)],
  },
  webhookGet: {
    shows: [
      rest("GET /api/v1/webhooks/{name}", named(name)),
      rpc(WebhookServiceService.get, () => ({ name })),
    ],
  },
  webhookPut: {
    changes: [
      rest("PUT /api/v1/webhooks/{name}", { ...named(name), body: fields }),
      rpc(WebhookServiceService.put, () => ({ ...Webhook.fromPartial({}), ...WEBHOOK })),
    ],
  },
  webhookDelete: {
    changes: [
      rest("DELETE /api/v1/webhooks/{name}", named(name)),
      rpc(WebhookServiceService.delete, () => ({ name })),
    ],
    renew: ({ operations }) => again(haveWebhook(operations)),
  },
  webhookDeliveryList: {
    shows: [
      rest("GET /api/v1/webhooks/{name}/deliveries", named(name)),
      rpc(WebhookServiceService.listDeliveries, () => ({
        name,
        outcome: "",
        limit: undefined,
        cursor: "",
      })),
    ].map((call) => ({ ...call, sign: () => "rejected" })),
  },
  webhookReceive: {
    same: [refused(rest(RECEIVE, { param: ({ namespace }) => [namespace, name] }))],
    others: [deliver],
  },
} satisfies Cases;
