/** Operations on app events. */

import { JOB_OPTIONS } from "@baton/sdk/internal";

import { AppError } from "../../base/errors.ts";
import { newJobId } from "../../base/job-id.ts";
import { KEY_CHARACTERS_MAX, LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX } from "../../base/limits.ts";
import { checkName, checkText, problemAt, show } from "../../base/names.ts";
import { IN_NAMESPACE, itsName, namesText, operation } from "../../base/operation.ts";
import type { Page } from "../../base/page.ts";
import { checkLimit, page, positionOf, refuse, type PageOptions } from "../../base/pages.ts";
import { omitted } from "../../base/payloads.ts";
import { validTraceParent } from "../../base/trace-parent.ts";
import { read } from "../../db/read.ts";
import { withRetry } from "../../db/retry.ts";
import { requireValues } from "../../engine/jobs/dispatch/require-values.ts";
import { checkTags } from "../../engine/jobs/domain/check-spec.ts";
import type { EngineContext } from "../../engine/context.ts";
import type { EmitParts, Emits } from "../dispatch/emits.ts";
import { withStarts } from "../dispatch/plan-starts.ts";
import type { AppEventFilter, AppEventView, Emitted, NewAppEvent } from "../domain/app-event.ts";
import type { NamedEvent, StoredEvent } from "../domain/delivery.ts";
import {
  eventFind,
  eventList,
  eventSummary,
  type EventSummary,
  eventLockUntaken,
} from "../store/app-event.ts";
import { deliveryList, deliveryLockQuarantinedStarts } from "../store/delivery.ts";
import { keysHeldBy } from "../store/held-turn.ts";
import { subscribersOf } from "../store/subscription.ts";
import { dismissEvent, retryEvent, replayEvent } from "../transactions/retry.ts";
import { claimSentId } from "../../engine/submit/transactions/sent-id.ts";
import { validStartedBy } from "../../engine/jobs/domain/started-by.ts";
import { checkOptions } from "../../engine/jobs/domain/check-options.ts";

type Context = EngineContext & EmitParts & { readonly emits: Emits };

/** Of one group. */
const EMITS_MAX = 1_000;

/** These throw AppError app_event_not_found. */
const OF_EVENT = {
  ...IN_NAMESPACE,
  permission: "app_events:change",
  object: (name: string, id: string) => `${name} ${id}`,
  payloads: {
    payload: omitted,
    deliveries: { key: omitted, error: omitted },
    blockedKeys: { key: omitted },
  },
} as const;

export const APP_EVENTS = {
  /** Answers after the commit. @throws AppError idempotency_conflict, payload_too_large, resource_exhausted, request_id_used */
  appEventEmit: operation({
    ...IN_NAMESPACE,
    permission: "app_events:emit",
    object: itsName,
    payloads: "none",
    run: emit,
  }),
  /** Several calls of `appEventEmit`. @returns undefined for each that has failed: sent alone, it gets its error */
  appEventEmitGroup: operation({
    ...IN_NAMESPACE,
    permission: "app_events:emit",
    object: (events: readonly NewAppEvent[]) =>
      namesText(
        events.map(({ name }) => name),
        "events",
      ),
    auditedEach: (events, answers) =>
      events.flatMap(({ name }, index) =>
        answers[index] ? { operation: "appEventEmit", object: name } : [],
      ),
    payloads: "none",
    run: emitGroup,
  }),
  /** Newest first, without payloads and deliveries. */
  appEventList: operation({
    ...IN_NAMESPACE,
    permission: "app_events:read",
    object: "none",
    payloads: "none",
    run: async (
      { reads, namespaceId }: Context,
      { name, only, limit = LIST_LIMIT_DEFAULT, cursor }: AppEventFilter & PageOptions,
    ): Promise<Page<AppEventView>> => {
      checkLimit(limit, LIST_LIMIT_MAX);
      if (name !== undefined) refuse(checkName("name", name));
      const list = ["app events", name, only];
      const beforeNumber = Number(positionOf(list, cursor) ?? Number.MAX_SAFE_INTEGER);
      const rows = await read(reads, () =>
        eventList(reads, namespaceId, { name, only, beforeNumber, limit: limit + 1 }),
      );
      const { items, nextCursor } = page(list, rows, limit, (row) => String(row.number));
      return { items: items.map(summaryView), nextCursor };
    },
  }),
  appEventGet: operation({
    ...OF_EVENT,
    permission: "app_events:read",
    run: async (context: Context, name: string, id: string): Promise<AppEventView> => {
      const event = await requireEvent(context, name, id);
      return { ...(await eventView(context, event)), payload: event.payload };
    },
  }),
  /** Retries its quarantined deliveries. @param untaken replays it if nothing took it. Not by default: it may have been emitted again under another id */
  appEventRetry: operation({
    ...OF_EVENT,
    run: async (context: Context, name: string, id: string, untaken?: boolean) => {
      const { db } = context;
      const event = await requireEvent(context, name, id);
      const refused = await withRetry(db, () => deliveryLockQuarantinedStarts(db, event.number));
      const only = new Set(refused.map(({ subscriptionId }) => subscriptionId));
      const all = await withRetry(db, () => subscribersOf(db, event.namespaceId, name));
      const isReplay =
        untaken === true && (await withRetry(db, () => eventLockUntaken(db, event.number)));
      const deliver = isReplay ? replayEvent : retryEvent;
      const subscriptions = all.subscriptions.filter((one) => isReplay || only.has(one.id));
      await withStarts(context, { event, subscriptions, isLate: true }, (starts) =>
        withRetry(db, () => db.transaction((tx) => deliver(tx, context, event, starts))),
      );
      return eventView(context, event);
    },
  }),
  /** Gives up its quarantined deliveries, and the cancels that ended runs have missed. */
  appEventDismiss: operation({
    ...OF_EVENT,
    run: async (context: Context, name: string, id: string) => {
      const event = await requireEvent(context, name, id);
      await withRetry(context.db, () =>
        context.db.transaction((tx) => dismissEvent(tx, context, event)),
      );
      return eventView(context, event);
    },
  }),
};

/** @param requestId a UUID that only one call can use */
async function emit(context: Context, given: NewAppEvent, requestId?: string): Promise<Emitted> {
  return context.emits.emit(await checkedEvent(context, given), requestId);
}

async function checkedEvent(context: Context, given: NewAppEvent): Promise<NamedEvent> {
  const { db, namespaceId, caller, payloadBytesMax: bytesMax } = context;
  const uuid = newJobId(Date.now());
  const { name, payload, id = uuid, writtenAtMs, isOvertaken } = given;
  checkAddress(name, id);
  const tags = given.tags?.length ? given.tags : undefined;
  refuse(
    checkTags(tags) ??
      checkOptions({ retentionMs: JOB_OPTIONS.retentionMs }, { retentionMs: given.retentionMs }),
  );
  if (!Number.isFinite(writtenAtMs ?? 0)) refuse(problemAt("writtenAtMs", "must be finite"));
  const bytes = Buffer.byteLength(payload);
  if (bytes > bytesMax)
    throw new AppError(
      "payload_too_large",
      `payload must be at most ${bytesMax} bytes, got ${bytes}`,
      { field: "payload", bytes, bytesMax },
    );
  await requireValues(db, context, [payload]);
  return {
    namespaceId,
    name,
    id: await claimSentId(context, { id, startedBy: given.startedBy }, "an app event"),
    uuid,
    payload,
    emittedBy: caller.name,
    tags,
    writtenAtMs,
    isOvertaken,
    traceParent: validTraceParent(given.traceParent),
    startedBy: validStartedBy(given),
    retentionMs: given.retentionMs,
  };
}

/** @param requestIds of outbox entries. Their events keep their order, so only the first ones may get answers */
async function emitGroup(
  context: Context,
  events: readonly NewAppEvent[],
  requestIds?: readonly string[],
): Promise<readonly (Emitted | undefined)[]> {
  if (events.length > EMITS_MAX || events.some(({ id }) => id === undefined))
    refuse(problemAt("events", `must be at most ${EMITS_MAX}, and each must have an id`));
  if (requestIds !== undefined) {
    return Array.fromAsync(events, (event) => checkedEvent(context, event))
      .then((checked) => context.emits.emitFirst(checked, requestIds))
      .catch(() => []);
  }
  return Promise.all(events.map((event) => emit(context, event).catch(() => undefined)));
}

export function checkAddress(name: string, id: string): void {
  refuse(checkName("name", name) ?? checkText("id", id, KEY_CHARACTERS_MAX));
  if (id === "") refuse(problemAt("id", "must not be empty"));
  if (id === "." || id === "..")
    refuse(problemAt("id", `must not be ${show(id)}, which no URL can name`));
}

async function requireEvent(
  { db, namespaceId }: Context,
  name: string,
  id: string,
): Promise<StoredEvent> {
  checkAddress(name, id);
  return (
    (await withRetry(db, () => eventFind(db, { namespaceId, name, id }))) ?? refuseEvent(name, id)
  );
}

async function eventView(
  { reads }: Context,
  { number, name, id }: StoredEvent,
): Promise<AppEventView> {
  const summary = (await read(reads, () => eventSummary(reads, number))) ?? refuseEvent(name, id);
  return {
    ...summaryView(summary),
    deliveries: await read(reads, () => deliveryList(reads, number)),
    blockedKeys:
      summary.quarantinedCount === 0 ? [] : await read(reads, () => keysHeldBy(reads, number)),
  };
}

function summaryView({ number: _number, ...summary }: EventSummary): AppEventView {
  return { ...summary, deliveries: [] };
}

export function refuseEvent(name: string, id: string): never {
  throw new AppError(
    "app_event_not_found",
    `App event ${show(name)} with the id ${show(id)} not found.`,
  );
}
