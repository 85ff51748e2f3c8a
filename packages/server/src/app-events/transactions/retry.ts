/** Retries or dismisses the quarantined deliveries of an event, and delivers it late to the subscriptions that did not take it. */
import assert from "node:assert/strict";

import { AppError } from "../../base/errors.ts";
import type { Transaction } from "../../db/transaction.ts";
import { limitKeyLock } from "../../engine/limits/store/permit.ts";
import { locksOf } from "../../engine/limits/transactions/key-locks.ts";
import { wakeFirst } from "../../engine/ordering/transactions/tickets.ts";
import { eventNameLock } from "../../workflows/subscriptions/store/missed-event.ts";
import { runSubscriptionList } from "../../workflows/subscriptions/store/run-subscription.ts";
import {
  quarantined,
  ruleDelivery,
  valuesOf,
  type Delivery,
  type StoredEvent,
} from "../domain/delivery.ts";
import {
  eventAddSubscribers,
  eventListLater,
  eventLock,
  eventRead,
  eventLockUntaken,
} from "../store/app-event.ts";
import * as store from "../store/delivery.ts";
import { missedDelete, missedTake, type MissedEvent } from "../store/gap.ts";
import { startEach, type Start, type StartParts, holdTurn } from "./deliver-starts.ts";
import { deliverPending, INLINE_RUNS_MAX, type DeliveryParts } from "./deliver.ts";
import { ruleListInUse } from "../store/subscription.ts";
import { matchRuns } from "./emit.ts";

/** Payloads in memory at once. */
const READ_EVENTS_MAX = 10;
/** The delay of a late run that is about to be cancelled. It is far longer than the delivery of that cancel takes. */
const HELD_MS = 86_400_000;

/** Safe to repeat. @param starts of the event's subscriptions as they are now */
export async function retryEvent<Job>(
  tx: Transaction,
  parts: StartParts<Job>,
  event: StoredEvent,
  starts: readonly Start<Job>[],
): Promise<void> {
  const refused = await store.deliveryLockQuarantinedStarts(tx, event.number);
  await deliverPending(tx, parts, await store.deliveryRequeue(tx, event.number, INLINE_RUNS_MAX));
  for (const { number, subscriptionId } of refused) {
    const start = starts.find((one) => one.delivery.subscriptionId === subscriptionId);
    const outcome = start
      ? await startLate(tx, parts, event, start)
      : quarantined(
          new AppError(
            "subscription_not_found",
            "Its subscription was deleted. Subscribe again, or dismiss it.",
          ),
        );
    await store.deliverySettle(tx, number, outcome);
    if (outcome.runId !== undefined) await deliverPending(tx, parts, [outcome.runId]);
  }
  await wakeHeldKeys(tx, parts, refused);
}

/** Delivers an event that nothing has taken. Safe to repeat: its first delivery makes it taken. @param starts of all present subscriptions */
export async function replayEvent<Job>(
  tx: Transaction,
  parts: StartParts<Job>,
  event: StoredEvent,
  starts: readonly Start<Job>[],
): Promise<void> {
  const { number: eventNumber, namespaceId, name } = event;
  if (!(await eventLockUntaken(tx, eventNumber))) return;
  const values = valuesOf(event);
  const ofRules = (await ruleListInUse(tx, namespaceId, [name])).flatMap(
    (rule) => ruleDelivery(rule, values) ?? [],
  );
  await store.deliveryDeleteUnmatched(
    tx,
    eventNumber,
    ofRules.map((one) => one.subscriptionId),
  );
  const { runIds, others } = await matchRuns(tx, eventNumber, ofRules, true);
  await deliverPending(tx, parts, runIds);
  await store.deliveryInsert(
    tx,
    others.map((one) => ({ eventNumber, ...one })),
  );
  await missedDelete(
    tx,
    eventNumber,
    starts.map(({ delivery }) => delivery.subscriptionId),
  );
  await deliverLate(tx, parts, event, starts);
}

/**
 * Delivers events that one task or workflow has missed. Safe to repeat, also on several servers at once.
 *
 * @param late has no entry for an event that has expired
 */
export async function deliverMissed<Job>(
  tx: Transaction,
  parts: StartParts<Job>,
  missed: readonly MissedEvent[],
  late: readonly { readonly event: StoredEvent; readonly starts: readonly Start<Job>[] }[],
): Promise<void> {
  // First, as in `replayEvent`. Both would otherwise deliver an event that nothing has taken, or deadlock.
  await eventLock(
    tx,
    missed.map(({ number }) => number),
  );
  const taken = await missedTake(tx, missed);
  for (const { event, starts } of late)
    if (taken.includes(event.number)) await deliverLate(tx, parts, event, starts);
}

async function deliverLate<Job>(
  tx: Transaction,
  parts: StartParts<Job>,
  event: StoredEvent,
  starts: readonly Start<Job>[],
): Promise<void> {
  const made: Delivery[] = [];
  for (const start of starts.filter(({ delivery }) => delivery.state !== "skipped"))
    made.push(await holdTurn(tx, await startLate(tx, parts, event, start), start));
  await store.deliveryInsert(
    tx,
    made.map((one) => ({ eventNumber: event.number, ...one })),
  );
  await eventAddSubscribers(tx, event.number, made.length);
  await deliverPending(
    tx,
    parts,
    made.flatMap(({ runId }) => runId ?? []),
  );
}

export async function dismissEvent(
  tx: Transaction,
  parts: DeliveryParts,
  event: StoredEvent,
): Promise<void> {
  const refused = await store.deliveryLockQuarantinedStarts(tx, event.number);
  await store.deliveryDismiss(tx, event.number);
  await wakeHeldKeys(tx, parts, refused);
}

/** To be called last, because it locks the keys of limits. */
async function wakeHeldKeys(
  tx: Transaction,
  { announce }: DeliveryParts,
  settled: readonly { readonly heldKeys: readonly string[] }[],
): Promise<void> {
  const keys = settled.flatMap(({ heldKeys }) => heldKeys);
  if (keys.length === 0) return;
  await limitKeyLock(tx, locksOf(keys));
  const effects = await wakeFirst(tx, keys);
  tx.onCommit(() => announce(effects));
}

/** Rolls back the delayed start of a run that no later event cancels. */
class NotCancelled extends Error {}

/**
 * If a later event cancels the run, its first job must not reach a worker before that cancel. But the run's keys are known only once it
 * exists. So it is first started with a delay, and if nothing cancels it, that is rolled back and it starts normally.
 */
async function startLate<Job>(
  tx: Transaction,
  parts: StartParts<Job>,
  event: StoredEvent,
  start: Start<Job>,
): Promise<Delivery> {
  const begin = async (part: Transaction, delayMs?: number): Promise<Delivery> => {
    const { run } = start;
    const held =
      run && delayMs !== undefined
        ? { ...run, start: { ...run.start, delay: { forMs: delayMs } } }
        : run;
    const [made] = await startEach(part, parts, [{ ...start, run: held }]);
    assert(made !== undefined);
    if (made.runId === undefined || made.state !== "delivered") return made;
    const isCancelled = await catchUp(part, event, made.runId);
    if (delayMs !== undefined && !isCancelled) throw new NotCancelled();
    return made;
  };
  try {
    return await tx.savepoint((part) => begin(part, HELD_MS));
  } catch (error) {
    if (error instanceof NotCancelled) return begin(tx);
    throw error;
  }
}

/**
 * Gives a run that starts late the events that it has missed. An emit holds a shared lock on its name, so it either commits before
 * the search here, or finds the run itself.
 *
 * @returns whether one cancels it
 */
async function catchUp(tx: Transaction, event: StoredEvent, runId: string): Promise<boolean> {
  const rules = await runSubscriptionList(tx, runId);
  if (rules.length === 0) return false;
  let isCancelled = false;
  await eventNameLock(
    tx,
    event.namespaceId,
    rules.map(({ definition }) => definition.event),
  );
  const numbers = await eventListLater(tx, event, runId);
  for (let at = 0; at < numbers.length; at += READ_EVENTS_MAX) {
    for (const later of await eventRead(tx, numbers.slice(at, at + READ_EVENTS_MAX))) {
      const values = valuesOf(later);
      const missed = rules.flatMap((rule): store.NewDelivery[] => {
        const delivery = rule.definition.event === later.name && ruleDelivery(rule, values);
        return delivery && delivery.key === rule.key
          ? [{ ...delivery, state: "pending", runId, eventNumber: later.number }]
          : [];
      });
      if (missed.length === 0) continue;
      isCancelled ||= missed.some(({ action }) => action === "cancel");
      await Promise.all([
        eventAddSubscribers(tx, later.number, missed.length),
        store.deliveryDeleteUnmatched(
          tx,
          later.number,
          missed.map((one) => one.subscriptionId),
        ),
        store.deliveryInsert(tx, missed),
      ]);
    }
  }
  return isCancelled;
}
