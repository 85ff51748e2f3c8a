/** Changes of subscriptions, one at a time in a namespace. */
import { AppError } from "../../base/errors.ts";
import type { Scope } from "../../base/scope.ts";
import type { Database } from "../../db/db.ts";
import { ruleId, rulesOf, withRules } from "../../workflows/definitions/domain/event-rules.ts";
import { eventNameLock } from "../../workflows/subscriptions/store/missed-event.ts";
import { workflowFind } from "../../workflows/definitions/store/workflow.ts";
import { putWorkflow } from "../../workflows/deployments/transactions/put-workflow.ts";
import type { Deactivation, HeldGap } from "../domain/gap.ts";
import type { Subscription } from "../domain/subscription.ts";
import { gapBegin, gapDelete, gapEnd, gapHold, gapJoinReplays, gapSettle } from "../store/gap.ts";
import {
  ruleList,
  subscriptionDelete,
  subscriptionList,
  subscriptionPut,
} from "../store/subscription.ts";

/** Of a namespace. */
export const SUBSCRIPTIONS_MAX = 1_000;
/** Of an event, which starts them in one transaction. */
const STARTS_MAX = 100;
/** Locking this name serialises changes of subscriptions. No event can have it, so emits do not wait. */
const LOCK = ["*"];

export interface SubscriptionChanges {
  readonly put: readonly Subscription[];
  readonly deactivated?: readonly Deactivation[];
  readonly held?: readonly HeldGap[];
}

/** In one commit, so an event meets either the old subscriptions or the new ones. @throws AppError resource_exhausted */
export function changeSubscriptions<Changes extends SubscriptionChanges>(
  db: Database,
  namespaceId: number,
  decide: (stored: readonly Subscription[]) => Changes,
): Promise<Changes> {
  return db.transaction(async (tx) => {
    const [, stored] = await Promise.all([
      eventNameLock(tx, namespaceId, LOCK),
      subscriptionList(tx, namespaceId),
    ]);
    const changes = decide(stored);
    const { put: changed, deactivated = [], held = [] } = changes;
    const events = new Map(
      [...stored, ...changed].map(({ id, definition }) => [id, definition.event]),
    );
    for (const { id } of deactivated) {
      events.delete(id);
      await subscriptionDelete(tx, namespaceId, id);
    }
    if (
      events.size > SUBSCRIPTIONS_MAX ||
      Map.groupBy(events.values(), String)
        .values()
        .some(({ length }) => length > STARTS_MAX)
    )
      throw new AppError(
        "resource_exhausted",
        `Cannot subscribe: the limit is ${STARTS_MAX} subscriptions to an event, and ${SUBSCRIPTIONS_MAX} in a namespace.`,
      );
    if (deactivated.length > 0) await gapBegin(tx, namespaceId, deactivated);
    if (held.length > 0) await gapHold(tx, namespaceId, held);
    if (changed.length > 0) await subscriptionPut(tx, namespaceId, changed);
    const added = changed.filter(({ id }) => !stored.some((one) => one.id === id));
    if (added.length > 0)
      await gapEnd(
        tx,
        added.map(({ id }) => id),
      );
    if (added.length + deactivated.length > 0) await gapJoinReplays(tx, namespaceId);
    return changes;
  });
}

/** Replays or dismisses the missed events of a subscription. Either can start a replay that has waited for this decision. @returns how many events */
export function settleGap(
  db: Database,
  namespaceId: number,
  id: string,
  action: "replay" | "dismiss",
): Promise<number> {
  return db.transaction(async (tx) => {
    await eventNameLock(tx, namespaceId, LOCK);
    const eventCount = await gapSettle(tx, namespaceId, id, action);
    await gapJoinReplays(tx, namespaceId);
    return eventCount;
  });
}

/**
 * Deletes an active or inactive subscription. If the subscription is a workflow's rule, saves a version of the workflow without that rule.
 *
 * @returns whether the subscription existed
 * @throws AppError precondition_failed
 */
export async function deleteSubscription(db: Database, scope: Scope, id: string): Promise<boolean> {
  const { namespaceId } = scope;
  const rule = (await ruleList(db, namespaceId)).find((one) => one.id === id);
  const latest = rule && (await workflowFind(db, namespaceId, rule.workflow));
  if (latest === undefined)
    return db.transaction(async (tx) => {
      await eventNameLock(tx, namespaceId, LOCK);
      const hadGap = await gapDelete(tx, namespaceId, id);
      const wasActive = await subscriptionDelete(tx, namespaceId, id);
      await gapJoinReplays(tx, namespaceId);
      return wasActive || hadGap;
    });
  const { name, version, definition } = latest;
  const others = rulesOf(definition).filter((one) => ruleId(namespaceId, name, one) !== id);
  await putWorkflow(db, scope, withRules(definition, others), { ifMatch: [String(version)] });
  return true;
}
