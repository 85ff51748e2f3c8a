/** Incoming webhooks and their deliveries. */
import type { Webhook, WebhookDelivery } from "../gen/api.ts";
import { pagesOf, SLOW_POLL_MS, type ItemPage } from "./pages.ts";
import { list, OFTEN } from "./queries.ts";

export const webhooks = { ...list<Webhook>("webhooks"), ...OFTEN };

/** Newest first. */
export const webhookDeliveries = (
  name: string,
  query: { readonly outcome?: string | undefined; readonly limit?: number },
  pollMs = SLOW_POLL_MS,
) =>
  pagesOf<ItemPage<WebhookDelivery>>(
    ["webhook deliveries", name, query],
    `webhooks/${encodeURIComponent(name)}/deliveries`,
    query,
    pollMs,
  );
