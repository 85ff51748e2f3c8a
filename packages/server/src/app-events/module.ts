/** App events: one event starts jobs and runs, and cancels or signals the runs with its key (ADR 24). */
import { SLOW_POLL_MS } from "../base/limits.ts";
import { DueBatches } from "../engine/background/dispatch/due-batches.ts";
import { historyDays, untilDone } from "../engine/background/dispatch/pruner.ts";
import type { Engine } from "../engine/module.ts";
import { provide, unlessIdle, type Module } from "../engine/server-module.ts";
import { NO_EFFECTS } from "../engine/jobs/transactions/effects.ts";
import type { Workflows } from "../workflows/module.ts";
import { createStarts } from "./dispatch/create-starts.ts";
import { Emits, type EmitParts } from "./dispatch/emits.ts";
import { missedEventReplay } from "./dispatch/replay-missed.ts";
import { gapPrune } from "./store/gap.ts";
import { MISSED_EVENTS } from "./operations/missed-events.ts";
import { APP_EVENTS } from "./operations/app-events.ts";
import { EVENT_RISKS } from "./operations/event-risks.ts";
import { APP_SUBSCRIPTIONS } from "./operations/subscriptions.ts";
import { eventPrune } from "./store/app-event.ts";
import { deliveryNextRuns } from "./store/delivery.ts";
import { DELIVERED_MAX, deliverPending } from "./transactions/deliver.ts";
import { subscriptionPart } from "./operations/subscription-part.ts";
import { ruleChangeNext } from "../workflows/subscriptions/store/rule-change.ts";
import { spreadRules } from "../workflows/subscriptions/transactions/take-rules.ts";
import { EVENT_DELETIONS } from "./operations/event-deletions.ts";
import { eventDeletedPrune } from "./store/event-delete.ts";

export const APP_EVENT_OPERATIONS = {
  ...APP_EVENTS,
  ...APP_SUBSCRIPTIONS,
  ...MISSED_EVENTS,
  ...EVENT_DELETIONS,
};

/** The shortest deduplication window. */
const KEPT_DAYS_MIN = 7;

export function appEventModule(
  { core, dispatch: { check, placement, announce }, dependencies: engine }: Engine,
  { deliveryHint, dependencies: { runs, workflowLookup } }: Workflows,
): Module {
  const { db, payloadBytesMax, idempotencyMs, onError } = core;
  let restMs = SLOW_POLL_MS;
  const create: EmitParts["create"] = (tx, starts) =>
    createStarts(tx, { runs, announce, placement }, starts);
  const dependencies = {
    ...engine,
    ...{ check, payloadBytesMax, idempotencyMs, runs, workflowLookup, create, onError },
  };
  const emits = new Emits(dependencies);
  const pending = new DueBatches(
    { ...core, announce },
    {
      loop: "app_events",
      noun: "run",
      batchMax: DELIVERED_MAX,
      next: (most, among) => deliveryNextRuns(db, most, among),
      take: async (most, among) => {
        const runIds = (await deliveryNextRuns(db, most, among)).map(({ id }) => id);
        return {
          count: await db.transaction((tx) => deliverPending(tx, dependencies, runIds)),
          effects: NO_EFFECTS,
        };
      },
    },
  );
  const ruleChanges = new DueBatches(
    { ...core, announce },
    {
      loop: "app_events",
      noun: "function",
      batchMax: 1,
      next: (most, among) => ruleChangeNext(db, most, among),
      take: async (most, among) => {
        const [name] = await ruleChangeNext(db, most, among);
        return {
          count: Number(name !== undefined && (await spreadRules(db, runs, name))),
          effects: NO_EFFECTS,
        };
      },
    },
  );
  const replays = new DueBatches({ ...core, announce }, missedEventReplay(db, dependencies));
  const passOnce = async (): Promise<number> =>
    Math.min(await ruleChanges.passOnce(), await pending.passOnce(), await replays.passOnce());
  return {
    operations: provide(APP_EVENT_OPERATIONS, { ...dependencies, emits }),
    declares: { subscription: subscriptionPart(engine, payloadBytesMax, runs.wakeDeliveries) },
    stop: () => emits.idle(),
    // A loop of its own, because the engine's shared loops are woken by every write of a delayed job.
    loops: {
      app_events: {
        ...unlessIdle(SLOW_POLL_MS, async () => (restMs = await passOnce()) < SLOW_POLL_MS),
        rest: async () => {
          await deliveryHint.wait(Math.max(1, restMs), core.stopping.signal);
          restMs = SLOW_POLL_MS;
        },
      },
    },
    risks: EVENT_RISKS,
    prune: (pool, retention) => ({
      app_event: () =>
        untilDone((limit) =>
          eventPrune(pool, Math.max(KEPT_DAYS_MIN, historyDays(retention)), limit),
        ),
      app_event_deleted: () =>
        untilDone((limit) =>
          eventDeletedPrune(pool, Math.max(KEPT_DAYS_MIN, historyDays(retention)), limit),
        ),
      app_missed: () => untilDone((limit) => gapPrune(pool, limit)),
    }),
  };
}
