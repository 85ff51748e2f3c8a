/** Operations on the events that a subscription has missed while it was inactive. */
import { AppError } from "../../base/errors.ts";
import { show } from "../../base/names.ts";
import { IN_NAMESPACE, itself, operation } from "../../base/operation.ts";
import { withRetry } from "../../db/retry.ts";
import type { EngineContext } from "../../engine/context.ts";
import type { DeliveryParts } from "../transactions/deliver.ts";
import { settleGap } from "../transactions/change-subscriptions.ts";
import { subscriptionList } from "../store/subscription.ts";

type Context = EngineContext & Pick<DeliveryParts, "runs">;

/** These are safe to repeat, and throw AppError subscription_not_found. */
const OF_SUBSCRIPTION = {
  ...IN_NAMESPACE,
  permission: "app_events:change",
  object: itself,
  payloads: "none",
} as const;

export const MISSED_EVENTS = {
  /** Delivers them in the background, the oldest first, once no other subscription of the target has listed events. */
  appSubscriptionReplay: operation({
    ...OF_SUBSCRIPTION,
    run: (context: Context, id: string) => settle(context, id, "replay"),
  }),
  appSubscriptionDismiss: operation({
    ...OF_SUBSCRIPTION,
    run: (context: Context, id: string) => settle(context, id, "dismiss"),
  }),
};

async function settle(
  { db, namespaceId, runs }: Context,
  id: string,
  action: "replay" | "dismiss",
): Promise<{ readonly eventCount: number }> {
  const active = await withRetry(db, () => subscriptionList(db, namespaceId));
  if (!active.some((one) => one.id === id))
    throw new AppError(
      "subscription_not_found",
      `Subscription ${show(id)} not found. If it is inactive, first deploy code that declares it.`,
    );
  const eventCount = await withRetry(db, () => settleGap(db, namespaceId, id, action));
  runs.wakeDeliveries();
  return { eventCount };
}
