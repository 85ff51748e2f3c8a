/** Cancels and signals the runs that events reach. Savepoints let a refusal quarantine one alone. */
import assert from "node:assert/strict";

import { isDatabaseTrouble } from "../../db/errors.ts";
import type { Transaction } from "../../db/transaction.ts";
import type { Effects } from "../../engine/jobs/transactions/effects.ts";
import { runCommandInsert } from "../../workflows/runs/store/run-command.ts";
import { runLockUnread, runLock } from "../../workflows/runs/store/run.ts";
import { advanceRuns } from "../../workflows/decisions/transactions/advance-runs.ts";
import { sendMessage } from "../../workflows/messages/transactions/send-message.ts";
import { lockForEnds } from "../../workflows/limits/transactions/run-limits.ts";
import type { RunDependencies } from "../../workflows/runs/transactions/run-dependencies.ts";
import { linkTo, quarantined, type Outcome, type StoredEvent } from "../domain/delivery.ts";
import { eventRead } from "../store/app-event.ts";
import { deliveryLockPending, deliverySettle, type PendingDelivery } from "../store/delivery.ts";

/** Runs that a call reaches before it returns. */
export const INLINE_RUNS_MAX = 20;
/** In one transaction. PostgreSQL slows down above 64 savepoints. */
export const DELIVERED_MAX = 50;

export interface DeliveryParts {
  readonly runs: RunDependencies;
  readonly announce: (effects: Effects) => void;
}

/** Gives runs their first pending deliveries, in order, under their locks. @returns how many */
export async function deliverPending(
  tx: Transaction,
  parts: DeliveryParts,
  runIds: readonly string[],
): Promise<number> {
  if (runIds.length === 0) return 0;
  const [, pending] = await Promise.all([
    runLockUnread(tx, runIds),
    deliveryLockPending(tx, runIds, DELIVERED_MAX),
  ]);
  if (new Set(runIds).size > 1) await lockForEnds(tx, parts.runs.owners, await runLock(tx, runIds));
  let event: StoredEvent | undefined;
  for (const delivery of pending) {
    if (event?.number !== delivery.eventNumber)
      [event] = await eventRead(tx, [delivery.eventNumber]);
    assert(event !== undefined, "an event outlives its pending deliveries");
    await deliverySettle(tx, delivery.number, await reachRun(tx, parts, event, delivery));
  }
  if (runIds.length >= INLINE_RUNS_MAX || pending.length === DELIVERED_MAX)
    tx.onCommit(parts.runs.wakeDeliveries);
  return pending.length;
}

async function reachRun(
  tx: Transaction,
  parts: DeliveryParts,
  event: StoredEvent,
  { number, runId = "", signal, subscriptionId: ruleId, key, isKeyChanged }: PendingDelivery,
): Promise<Outcome> {
  const { namespaceId, payload, emittedBy: by } = event;
  const [row] = await runLock(tx, [runId]);
  if (row === undefined) return { state: "skipped", error: "The run had ended." };
  if (signal !== undefined) {
    if (isKeyChanged) return { state: "skipped", error: "The run has got another key." };
    const message = {
      namespaceId,
      to: runId,
      name: signal,
      payload,
      id: `${event.uuid} ${number}`,
      isAsk: false,
      rule: { ruleId, key },
      startedBy: linkTo(event),
    };
    return attempt(
      tx,
      parts,
      async (part) => (await sendMessage(part, parts.runs, message)).effects,
    );
  }
  // A second cancel would cut its compensations short.
  if (row.state.ending !== undefined && row.state.isRestarting !== true)
    return { state: "skipped", error: "The run was already stopping." };
  const cancel = {
    kind: "cancelled",
    by,
    reason: `Cancelled by the app event ${event.name} with the id ${event.id}.`,
  } as const;
  return attempt(tx, parts, async (part) => {
    await runCommandInsert(part, [runId], cancel);
    return advanceRuns(part, parts.runs, [row], () => [{ ...cancel, isForced: false }]);
  });
}

/** @throws for trouble of the database: a quarantine would let later events overtake */
async function attempt(
  tx: Transaction,
  { announce }: DeliveryParts,
  write: (part: Transaction) => Promise<Effects>,
): Promise<Outcome> {
  try {
    const effects = await tx.savepoint(write);
    tx.onCommit(() => announce(effects));
    return { state: "delivered" };
  } catch (error) {
    if (isDatabaseTrouble(error)) throw error;
    return quarantined(error);
  }
}
