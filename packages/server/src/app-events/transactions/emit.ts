/**
 * Commits an event together with its effects, so a later emit sees all that this one has started.
 *
 * It finds its runs before it starts any, and never looks again: no repeat or retry reaches a later run. Each gets a pending
 * delivery. The first few are carried out here, and the others by a loop.
 */
import assert from "node:assert/strict";

import { AppError } from "../../base/errors.ts";
import { show } from "../../base/names.ts";
import type { Transaction } from "../../db/transaction.ts";
import { receiptInsert } from "../../engine/store/jobs/receipt.ts";
import { valuesOwn } from "../../engine/store/value-owner.ts";
import { isOtherPayload } from "../../workflows/domain/messages/message.ts";
import { nameLock } from "../../workflows/store/missed-event.ts";
import type { Emitted } from "../domain/app-event.ts";
import {
  quarantined,
  ruleDelivery,
  valuesOf,
  type Delivery,
  type NamedEvent,
  type Start,
} from "../domain/delivery.ts";
import { eventAddSubscribers, eventFind, eventInsert, eventSummary } from "../store/app-event.ts";
import { deliveryFanOut, deliveryInsert } from "../store/delivery.ts";
import { ruleListInUse } from "../store/subscription.ts";
import { deliverPending, deliverStarts, INLINE_RUNS_MAX, type DeliveryParts } from "./deliver.ts";
import { lockAhead } from "./lock-ahead.ts";

/** Of one key. One statement inserts their deliveries, while the caller waits. */
const RUNS_MAX = 200_000;

interface Emit {
  readonly event: NamedEvent;
  readonly starts: readonly Start[];
  readonly requestId: string | undefined;
  /** An earlier try may have committed. */
  readonly isRepeat: boolean;
}

/** @throws AppError idempotency_conflict */
export async function emitEvent(
  tx: Transaction,
  parts: DeliveryParts,
  { event, starts, requestId, isRepeat }: Emit,
): Promise<Emitted> {
  const { namespaceId, id, uuid, payload } = event;
  const ofRules = await lockRules(tx, event, starts);
  const number = await eventInsert(tx, event, starts.length);
  const stored = number === undefined ? await requireSame(tx, event) : { ...event, number };
  if (requestId !== undefined)
    await receiptInsert(tx, [{ namespaceId, requestId, items: [{ id: stored.uuid }] }], isRepeat);
  const deliveries: Delivery[] = [];
  if (number !== undefined) {
    await valuesOwn(tx, [{ id: uuid, input: payload }]);
    const { runIds, others } = await matchRuns(tx, number, ofRules);
    await lockAhead(tx, parts.runs, namespaceId, runIds, starts);
    await deliverPending(tx, parts, runIds);
    deliveries.push(...others, ...(await deliverStarts(tx, parts, stored, starts)));
  }
  const [, summary] = await Promise.all([
    deliveryInsert(tx, stored.number, deliveries),
    eventSummary(tx, stored.number),
  ]);
  assert(summary !== undefined, "the event was just written or read");
  const { subscriberCount, quarantinedCount } = summary;
  return { id, isDuplicate: stored.uuid !== uuid, subscriberCount, quarantinedCount };
}

/** The shared lock is explained in retry.ts. Events that both start and reach the runs of one key take turns, or two would miss each other. */
async function lockRules(
  tx: Transaction,
  event: NamedEvent,
  starts: readonly Start[],
): Promise<readonly Delivery[]> {
  const { namespaceId, name } = event;
  const [, rules] = await Promise.all([
    nameLock(tx, namespaceId, [name], "shared"),
    ruleListInUse(tx, namespaceId, name),
  ]);
  if (rules.length === 0) return [];
  const values = valuesOf(event);
  const deliveries = rules.flatMap((rule) => ruleDelivery(rule, values) ?? []);
  const contended = deliveries.filter(({ workflow }) =>
    starts.some((start) => start.workflow === workflow),
  );
  await nameLock(
    tx,
    namespaceId,
    contended.map(({ workflow, key }) => `${workflow} ${key}`),
  );
  return deliveries;
}

/** @returns the first runs, and the deliveries that reach no run */
async function matchRuns(
  tx: Transaction,
  eventNumber: number,
  ofRules: readonly Delivery[],
): Promise<{ readonly runIds: readonly string[]; readonly others: readonly Delivery[] }> {
  const others = ofRules.filter(({ key }) => key === undefined);
  const runIds: string[] = [];
  let count = 0;
  for (const delivery of ofRules.filter(({ key }) => key !== undefined)) {
    const matched = await deliveryFanOut(tx, eventNumber, delivery, {
      runsMax: RUNS_MAX,
      idsMax: INLINE_RUNS_MAX,
    });
    if (matched.count === 0) others.push(delivery);
    else if (matched.count > RUNS_MAX) {
      const error = new AppError(
        "resource_exhausted",
        `One key can reach at most ${RUNS_MAX} runs.`,
      );
      others.push({ ...delivery, ...quarantined(error) });
    } else {
      count += matched.count;
      runIds.push(...matched.runIds);
    }
  }
  await eventAddSubscribers(
    tx,
    eventNumber,
    count + others.filter(({ state }) => state === "quarantined").length,
  );
  return { runIds: [...new Set(runIds)].slice(0, INLINE_RUNS_MAX), others };
}

async function requireSame(tx: Transaction, event: NamedEvent) {
  const first = await eventFind(tx, event);
  if (first === undefined)
    throw new AppError("unavailable", "The app event with this id has just expired. Try again.");
  if (!isOtherPayload(first.payload, event.payload)) return first;
  throw new AppError(
    "idempotency_conflict",
    `The app event ${show(event.name)} with the id ${show(event.id)} was emitted with another payload. That event was accepted, and this call has had no effect.`,
    { field: "id" },
  );
}
