/** Delivers the events that the subscriptions of a task or workflow have missed while they were inactive, the oldest first. */
import type { Database } from "../../db/db.ts";
import type { DueWork } from "../../engine/background/dispatch/due-batches.ts";
import { NO_EFFECTS } from "../../engine/jobs/transactions/effects.ts";
import { eventRead } from "../store/app-event.ts";
import { gapNextReplays, missedFirst } from "../store/gap.ts";
import { subscribersOf } from "../store/subscription.ts";
import { deliverMissed } from "../transactions/retry.ts";
import type { EmitParts } from "./emits.ts";
import { withStartsOfAll, type Plan } from "./plan-starts.ts";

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
  const missed = await missedFirst(db, id, EVENTS_MAX);
  const events = await eventRead(
    db,
    missed.map(({ number }) => number),
  );
  const byName = new Map<string, Plan["subscriptions"]>();
  for (const name of new Set(events.map((event) => event.name))) {
    const { subscriptions } = await subscribersOf(db, namespaceId, name);
    const own = subscriptions.filter((one) => missed.some((row) => row.subscriptionId === one.id));
    if (own.length === 0) return;
    byName.set(name, own);
  }
  const plans = events.map((event) => ({
    event,
    subscriptions: byName.get(event.name) ?? [],
    isLate: true,
  }));
  await withStartsOfAll(parts, plans, (planned) => {
    const late = events.map((event, index) => ({ event, starts: planned[index] ?? [] }));
    return db.transaction((tx) => deliverMissed(tx, parts, missed, late));
  });
}
