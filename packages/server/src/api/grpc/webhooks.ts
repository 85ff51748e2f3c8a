/** baton.v1.WebhookService. */
import { WebhookServiceDefinition } from "@baton/sdk/contract";

import { forDisplay } from "../../app/display.ts";
import { parseJsonText } from "../../base/json/json-text.ts";
import { memberOf } from "../../base/pages.ts";
import {
  DELIVERY_OUTCOMES,
  WebhookDefinitionSchema,
  type WebhookView,
} from "../../webhooks/domain/webhook.ts";
import type { Method, MethodContext } from "./methods.ts";
import { fromMessage, requireJson } from "../../requests/present.ts";
import { serve } from "./serve.ts";

export function webhookMethods(context: MethodContext): readonly Method[] {
  return serve(context, WebhookServiceDefinition, {
    list: async (_request, operations) => ({
      webhooks: (await operations.webhookList()).map(webhookMessage),
    }),
    get: async ({ name }, operations) => webhookMessage(await operations.webhookGet(name)),
    put: async (message, operations) => {
      const definition = fromMessage(WebhookDefinitionSchema, message);
      const input = inputText(message.input);
      const startInput = message.startInput && inputText(message.startInput);
      return webhookMessage(await operations.webhookPut({ ...definition, input, startInput }));
    },
    delete: ({ name }, operations) => operations.webhookDelete(name),
    listDeliveries: async ({ name, outcome: text, limit, cursor }, operations) => {
      const outcome = text === "" ? undefined : memberOf(DELIVERY_OUTCOMES, text, "outcome");
      const page = await forDisplay(operations).webhookDeliveryList(name, {
        outcome,
        limit,
        cursor,
      });
      return { ...page, deliveries: page.items };
    },
  });
}

function webhookMessage(
  view: WebhookView,
): Omit<WebhookView, "input" | "startInput"> & { input: Buffer; startInput: Buffer | undefined } {
  const startInput = view.startInput === undefined ? undefined : Buffer.from(view.startInput);
  return { ...view, startInput, input: Buffer.from(view.input ?? "") };
}

function inputText(bytes: Uint8Array): string | undefined {
  if (bytes.length === 0) return undefined;
  return requireJson(parseJsonText(bytes), "input").text;
}
