/**
 * Commits an event together with its effects, so a later emit sees all that this one has started.
 *
 * It finds its runs before it starts any, and never looks again: no repeat or retry reaches a later run. Each gets a pending
 * delivery. The first few are carried out here, and the others by a loop.
 *
 * Concurrent events that only start jobs and runs share the transaction.
 */
import assert from "node:assert/strict";

import { AppError } from "../../base/errors.ts";
import { show } from "../../base/names.ts";
import type { Transaction } from "../../db/transaction.ts";
import { isFollowUpKey } from "../../engine/jobs/domain/follow-up-key.ts";
import { isDeferred, receiptInsert } from "../../engine/jobs/store/receipt.ts";
import { valuesOwn } from "../../engine/jobs/store/value-owner.ts";
import { isOtherPayload } from "../../workflows/runs/domain/message.ts";
import { eventNameLock } from "../../workflows/subscriptions/store/missed-event.ts";
import { runLock } from "../../workflows/runs/store/run.ts";
import { lockForEnds } from "../../workflows/limits/transactions/run-limits.ts";
import type { Emitted } from "../domain/app-event.ts";
import {
  quarantined,
  ruleDelivery,
  valuesOf,
  type Delivery,
  type NamedEvent,
} from "../domain/delivery.ts";
import {
  eventAddSubscribers,
  eventFind,
  eventInsert,
  eventPlace,
  eventSummary,
} from "../store/app-event.ts";
import { deliveryFanOut, deliveryInsert, type NewDelivery } from "../store/delivery.ts";
import { missedInsert } from "../store/gap.ts";
import { ruleListInUse } from "../store/subscription.ts";
import { deliverPending, INLINE_RUNS_MAX, type DeliveryParts } from "./deliver.ts";
import { holdTurn, startAll, startEach, type Start, type StartParts } from "./deliver-starts.ts";
import { workLinkAdd } from "../../engine/jobs/store/work-link.ts";
import { workExpiryPut } from "../../engine/changes/store/work-expiry.ts";
import { eventWasDeleted } from "../store/event-delete.ts";

/** Of one key. One statement inserts their deliveries, while the caller waits. */
const RUNS_MAX = 200_000;

/** No event has this number. */
const DELETED = 0;

export interface Emit<Job> {
  readonly event: NamedEvent;
  readonly starts: readonly Start<Job>[];
  /** The ids of the subscriptions that do not get it now. */
  readonly missedBy: readonly string[];
  readonly requestId: string | undefined;
}

/** With the event as it is stored: by this transaction, or by an earlier one. */
interface StoredEmit<Job> extends Emit<Job> {
  /** {@link DELETED} if the earlier event was deleted. */
  readonly number: number;
  readonly uuid: string;
  readonly isNew: boolean;
}

/**
 * @param emits of one namespace. Several fail together where one needs a transaction of its own
 * @param isRepeat an earlier try may have committed
 * @throws AppError idempotency_conflict
 */
export async function emitEvents<Job>(
  tx: Transaction,
  parts: StartParts<Job>,
  emits: readonly Emit<Job>[],
  isRepeat: boolean,
): Promise<readonly Emitted[]> {
  const ofRules = await lockRules(tx, emits);
  const all = await storeEvents(tx, emits, isRepeat);
  const fresh = all.filter(({ isNew }) => isNew);
  if (ofRules.length > 0) for (const emit of fresh) await reachRuns(tx, parts, emit, ofRules);

  const starts = fresh.flatMap((emit) => emit.starts);
  const made = (await (emits.length === 1 ? startEach : startAll)(tx, parts, starts)).values();
  const deliveries: NewDelivery[] = [];
  for (const { number: eventNumber, starts: own } of fresh) {
    for (const start of own) {
      const delivery = made.next().value ?? assert.fail("each start has a delivery");
      deliveries.push({ eventNumber, ...(await holdTurn(tx, delivery, start)) });
    }
  }
  const refused = deliveries.filter(({ state }) => state === "quarantined");
  // This error and the one in `lockRules` roll a batch back, so that its events are committed separately.
  if (emits.length > 1 && refused.some(({ jobId }) => jobId !== undefined))
    throw new Error("a held turn would stand behind the jobs of later events");
  await deliveryInsert(tx.unawaited(), deliveries);
  await missedInsert(
    tx.unawaited(),
    fresh.flatMap(({ number: eventNumber, missedBy }) =>
      missedBy.map((subscriptionId) => ({ subscriptionId, eventNumber })),
    ),
  );

  const answers = all.map(async ({ event, starts: own, number, uuid, isNew }) => {
    const { subscriberCount, quarantinedCount } =
      number === DELETED || (isNew && ofRules.length === 0)
        ? {
            subscriberCount: isNew ? own.length : 0,
            quarantinedCount: refused.filter((one) => one.eventNumber === number).length,
          }
        : ((await eventSummary(tx, number)) ?? assert.fail("the event was just written or read"));
    return {
      id: event.id,
      isDuplicate: number === DELETED || uuid !== event.uuid,
      subscriberCount,
      quarantinedCount,
    };
  });
  return Promise.all(answers);
}

/** Inserts the events that are new, and the receipts of all. */
async function storeEvents<Job>(
  tx: Transaction,
  emits: readonly Emit<Job>[],
  isRepeat: boolean,
): Promise<readonly StoredEmit<Job>[]> {
  const numbers = await eventInsert(tx, emits);
  const all: StoredEmit<Job>[] = [];
  for (const { event, starts, missedBy, requestId } of emits) {
    const own = numbers.get(event.uuid);
    const { number, uuid } =
      own === undefined ? await requireSame(tx, event) : { number: own, uuid: event.uuid };
    all.push({ event, starts, missedBy, requestId, number, uuid, isNew: own !== undefined });
  }
  const receipts = all.flatMap(({ event: { namespaceId }, requestId, uuid }) =>
    requestId === undefined ? [] : { namespaceId, requestId, items: [{ id: uuid }] },
  );
  // If this were not awaited, its error would surface in a later statement, and be blamed on a start.
  await receiptInsert(tx, receipts, isRepeat);
  await valuesOwn(
    tx,
    all.flatMap(({ event, uuid, isNew }) => (isNew ? { id: uuid, input: event.payload } : [])),
  );
  const fresh = all.flatMap(({ event, uuid, isNew }) => (isNew ? { ...event, id: uuid } : []));
  await workLinkAdd(tx, fresh);
  await workExpiryPut(
    tx,
    "event",
    fresh.filter(({ retentionMs }) => retentionMs !== undefined),
  );
  return all;
}

async function reachRuns(
  tx: Transaction,
  parts: DeliveryParts,
  {
    event: { namespaceId, writtenAtMs },
    number: eventNumber,
    starts,
    requestId,
  }: StoredEmit<unknown>,
  ofRules: readonly Delivery[],
): Promise<void> {
  // A relay need not tell the time of an entry. With the present time, its event would reach runs that were written after it.
  if (writtenAtMs !== undefined || requestId === undefined || !isDeferred(requestId))
    await eventPlace(tx.unawaited(), eventNumber, writtenAtMs);
  const { runIds, others } = await matchRuns(tx, eventNumber, ofRules);
  // Deliveries have their effects one by one, and would take the locks of run limits in any order, and deadlock.
  const keys = starts.flatMap(({ run }) =>
    run?.start.limit ? { namespaceId, key: run.start.limit.key } : [],
  );
  if (runIds.length > 0 && keys.length > 0)
    await lockForEnds(tx, parts.runs.owners, await runLock(tx, runIds), keys);
  await deliverPending(tx, parts, runIds);
  await deliveryInsert(
    tx.unawaited(),
    others.map((one) => ({ eventNumber, ...one })),
  );
}

/** The shared lock is explained in retry.ts. Events that both start and reach the runs of one key take turns, or two would miss each other. */
async function lockRules(
  tx: Transaction,
  emits: readonly Emit<unknown>[],
): Promise<readonly Delivery[]> {
  const { event, starts } = emits[0] ?? assert.fail("a batch is not empty");
  const { namespaceId } = event;
  const names = [...new Set(emits.map((one) => one.event.name))];
  const [, rules] = await Promise.all([
    eventNameLock(tx, namespaceId, names, "shared"),
    ruleListInUse(tx, namespaceId, names),
  ]);
  if (rules.length === 0) return [];
  if (emits.length > 1) throw new Error("events that reach runs would lock them in any order");
  const values = valuesOf(event);
  const deliveries = rules.flatMap((rule) => ruleDelivery(rule, values) ?? []);
  const contended = deliveries.filter(({ workflow }) =>
    starts.some(({ delivery }) => delivery.workflow === workflow),
  );
  await eventNameLock(
    tx,
    namespaceId,
    contended.map(({ workflow, key }) => `${workflow} ${key}`),
  );
  return deliveries;
}

/** @param isLate later runs can exist @returns the first runs, and the deliveries that reach no run */
export async function matchRuns(
  tx: Transaction,
  eventNumber: number,
  ofRules: readonly Delivery[],
  isLate = false,
): Promise<{ readonly runIds: readonly string[]; readonly others: readonly Delivery[] }> {
  const others = ofRules.filter(({ key }) => key === undefined);
  const runIds: string[] = [];
  let count = 0;
  for (const delivery of ofRules.filter(({ key }) => key !== undefined)) {
    const matched = await deliveryFanOut(tx, eventNumber, delivery, {
      runsMax: RUNS_MAX,
      idsMax: INLINE_RUNS_MAX,
      isLate,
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
  if (first === undefined && (await eventWasDeleted(tx, event)))
    return { ...event, number: DELETED };
  if (first === undefined)
    throw new AppError("unavailable", "The app event with this id has just expired. Try again.");
  // Such an id is a hash of the payload and the tags, and an encrypted payload can differ between attempts.
  if (isFollowUpKey(event.id)) return first;
  const hasSameTags = new Set(first.tags).symmetricDifference(new Set(event.tags)).size === 0;
  if (hasSameTags && !isOtherPayload(first.payload, event.payload)) return first;
  throw new AppError(
    "idempotency_conflict",
    `The app event ${show(event.name)} with the id ${show(event.id)} was emitted with ${hasSameTags ? "another payload" : "other tags"}. That event was accepted, and this call has had no effect.`,
    { field: "id" },
  );
}
