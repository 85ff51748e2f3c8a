/** Delivers the events that a subscription has missed while it was inactive, the oldest first. */
import type { Database } from "../../db/db.ts";
import type { DueWork } from "../../engine/background/dispatch/due-batches.ts";
import { NO_EFFECTS } from "../../engine/jobs/transactions/effects.ts";
import { eventRead } from "../store/app-event.ts";
import { gapNextReplays, missedFirst } from "../store/gap.ts";
import { subscribersOf } from "../store/subscription.ts";
import { deliverMissed } from "../transactions/retry.ts";
import type { EmitParts } from "./emits.ts";
import { withStartsOfAll } from "./plan-starts.ts";

/** How many missed events one transaction delivers. The transaction holds all their payloads in memory. */
const EVENTS_MAX = 20;

export function missedEventReplay(db: Database, parts: EmitParts): DueWork {
  return {
    loop: "app_events",
    noun: "subscription",
    batchMax: 1,
    next: (most, among) => gapNextReplays(db, most, among),
    take: async (most, among) => {
      const [gap] = await gapNextReplays(db, most, among);
      if (gap !== undefined) await replayFirst(db, parts, gap.namespaceId, gap.id);
      return { count: Number(gap !== undefined), effects: NO_EFFECTS };
    },
  };
}

async function replayFirst(
  db: Database,
  parts: EmitParts,
  namespaceId: number,
  id: string,
): Promise<void> {
  const first = await missedFirst(db, id, EVENTS_MAX);
  if (first === undefined) return;
  const { numbers } = first;
  const subscribers = await subscribersOf(db, namespaceId, first.event);
  const subscriptions = subscribers.subscriptions.filter((one) => one.id === id);
  if (subscriptions.length === 0) return;
  const events = await eventRead(db, numbers);
  const plans = events.map((event) => ({ event, subscriptions, isLate: true }));
  await withStartsOfAll(parts, plans, (planned) => {
    const late = events.map((event, index) => ({ event, starts: planned[index] ?? [] }));
    return db.transaction((tx) => deliverMissed(tx, parts, { id, numbers }, late));
  });
}
