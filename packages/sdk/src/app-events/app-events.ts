/** The part of the client that is about app events. */
import { jsonText } from "../base/json-text.ts";
import { checkOptionNames } from "../base/option-names.ts";
import { activeTraceParent } from "../base/tracing.ts";
import { toView, type View } from "../base/view.ts";
import type * as wire from "../gen/baton/v1/app_event.ts";
import { parseTrusted } from "../jobs/from-wire.ts";
import { entryOfEvent } from "../outbox/new-entry.ts";
import {
  hasTransaction,
  writeEntry,
  type InTransaction,
  type OutboxHandle,
} from "../outbox/transaction.ts";
import { CallGroups } from "../transport/call-groups.ts";
import { checkMessage } from "../transport/check-message.ts";
import { pagesOf } from "../transport/pages.ts";
import type { Calls } from "../transport/services.ts";
import type { CallLimits } from "../transport/unary.ts";
import { encoded } from "../values/client-values.ts";
import { escapeFields } from "../values/message-payloads.ts";
import type { StartOn } from "./declarations.ts";
import { EMIT } from "./emit-group.ts";
import { readStartOptions, START_OPTIONS } from "./start-options.ts";
import { asEmitted, encodeEvent, type EmitOptions, type EmittedAppEvent } from "./emit.ts";
import { EVENT, withFollowUpKeys } from "../jobs/follow-up-keys.ts";
import { callingJob } from "../transport/outage-wait.ts";
import { refuseUnset } from "../jobs/filter.ts";
import type { Moment } from "../time/instant.ts";
import { toDate } from "../time/time-options.ts";

export interface AppEventDelivery extends View<wire.AppEventDelivery> {}

export interface AppEvent extends Omit<View<wire.AppEvent>, "payload"> {
  /** Only from `get`. */
  readonly payload: unknown;
}

/** Has exactly one of `task` and `workflow`. */
export interface AppSubscriptionSpec extends StartOn {
  readonly task?: string | undefined;
  readonly workflow?: string | undefined;
}

export interface AppSubscription extends Omit<View<wire.AppSubscription>, "input" | "options"> {
  /** The options of the jobs or runs that it starts. */
  readonly options?: unknown;
  readonly input: unknown;
}

export interface AppEventFilter {
  readonly name?: string | undefined;
  /** `untaken`: without subscribers. The others: with such deliveries. */
  readonly only?: "untaken" | "pending" | "quarantined" | undefined;
}

export interface AppEvents {
  /** Newest first, without payloads and deliveries. */
  list(filter?: AppEventFilter): AsyncIterable<AppEvent>;
  /** @throws BatonError app_event_not_found */
  get(name: string, id: string): Promise<AppEvent>;
  /** Retries its quarantined deliveries. `quarantinedCount` says how many were refused again. With `untaken`, replays it if nothing took it. */
  retry(
    name: string,
    id: string,
    options?: { readonly untaken?: boolean | undefined },
  ): Promise<AppEvent>;
  /** Gives up its quarantined deliveries. */
  dismiss(name: string, id: string): Promise<AppEvent>;
  /** Deletes an event with its deliveries. Its id stays taken. @throws BatonError app_event_not_found, change_refused */
  delete(name: string, id: string): Promise<void>;
  /** Deletes the events that match all given conditions, except those that are still needed. `before` is the time of the emit. */
  deleteMany(
    filter: { readonly name?: string; readonly tag?: string; readonly before?: Moment },
    options?: { readonly isDryRun?: boolean | undefined },
  ): Promise<{ readonly deletedCount: number; readonly keptCount: number }>;
  subscriptions(): Promise<readonly AppSubscription[]>;
  /** Creates or replaces the subscription of a task or workflow to an event. */
  subscribe(subscription: AppSubscriptionSpec): Promise<AppSubscription>;
  /** Deletes a subscription. Unfinished runs keep theirs. @throws BatonError subscription_not_found */
  unsubscribe(id: string): Promise<void>;
  /** Delivers the events that a subscription has missed while it was inactive, in the background. @throws BatonError subscription_not_found */
  replayMissed(subscriptionId: string): Promise<{ readonly eventCount: number }>;
  /** Gives those events up. @throws BatonError subscription_not_found */
  dismissMissed(subscriptionId: string): Promise<{ readonly eventCount: number }>;
}

export function makeEmit({ services }: Calls, limits: CallLimits) {
  const groups = new CallGroups(services, EMIT, limits);
  function emit(
    name: string,
    payload: unknown,
    options: EmitOptions & InTransaction,
  ): Promise<OutboxHandle & { readonly id: string }>;
  function emit(name: string, payload?: unknown, options?: EmitOptions): Promise<EmittedAppEvent>;
  async function emit(
    event: string,
    given?: unknown,
    all: EmitOptions & Partial<InTransaction> = {},
  ): Promise<unknown> {
    checkOptionNames(all, ["id", "tags", "retention", "retentionMs", "tx"]);
    const { tx, ...options } = all;
    const { id, payload, tags, retentionMs } = encodeEvent(event, given, options);
    const unkeyed = {
      event,
      id: options.id ?? "",
      payload: Buffer.from(payload),
      tagList: tags && { tags },
      traceParent: activeTraceParent() ?? "",
      startedBy: callingJob(),
      retentionMs,
    };
    const { codec, namespace } = services.connection;
    const isInOutbox = hasTransaction(all);
    return withFollowUpKeys(EVENT, { namespace, isInOutbox }, [unkeyed], async (keyed) => {
      const own = keyed(unkeyed).id || undefined;
      const request = { ...unkeyed, id: own ?? id };
      if (!isInOutbox)
        return asEmitted(await services.values.sendOne(request, groups.send), { id: own });
      checkMessage(request);
      const entry = entryOfEvent(await encoded(request, codec), namespace);
      return { id: request.id, ...(await writeEntry(services.connection, tx, entry)) };
    });
  }
  return emit;
}

export function makeAppEvents({ services: { appEvents, parseJson }, ask }: Calls): AppEvents {
  const toEvent = (event: wire.AppEvent): AppEvent => ({
    ...toView(event),
    payload: event.payload && parseTrusted(event.payload, "payload", parseJson),
  });
  const toSubscription = (one: wire.AppSubscription): AppSubscription => ({
    ...toView(one),
    input: one.input && parseTrusted(one.input, "input", parseJson),
    options: one.options && parseTrusted(one.options, "options", parseJson),
  });
  return {
    list: async function* (filter = {}) {
      checkOptionNames(filter, ["name", "only"]);
      const { name = "", only = "" } = filter;
      for await (const page of pagesOf((cursor) => ask(appEvents.list, { name, only, cursor })))
        yield* page.events.map(toEvent);
    },
    get: async (name, id) => toEvent(await ask(appEvents.get, { name, id })),
    retry: async (name, id, { untaken } = {}) =>
      toEvent(await ask(appEvents.retry, { name, id, untaken })),
    dismiss: async (name, id) => toEvent(await ask(appEvents.dismiss, { name, id })),
    delete: async (name, id) => void (await ask(appEvents.delete, { name, id })),
    deleteMany: async (filter, options = {}) => {
      checkOptionNames(filter, ["name", "tag", "before"]);
      checkOptionNames(options, ["isDryRun"]);
      refuseUnset(filter);
      const request = {
        ...filter,
        before: toDate("filter.before", filter.before),
        isDryRun: options.isDryRun ?? false,
      };
      const sum = { deletedCount: 0, keptCount: 0 };
      for await (const page of pagesOf((cursor) =>
        ask(appEvents.deleteMany, { ...request, cursor }),
      )) {
        sum.deletedCount += page.deletedCount;
        sum.keptCount += page.keptCount;
      }
      return sum;
    },
    subscriptions: async () =>
      (await ask(appEvents.listSubscriptions, {})).subscriptions.map(toSubscription),
    subscribe: async (spec) =>
      toSubscription(await ask(appEvents.putSubscription, toWireSubscription(spec))),
    unsubscribe: async (id) => void (await ask(appEvents.deleteSubscription, { id })),
    replayMissed: (id) => ask(appEvents.replayMissed, { id }),
    dismissMissed: (id) => ask(appEvents.dismissMissed, { id }),
  };
}

export function toWireSubscription(spec: AppSubscriptionSpec): wire.AppSubscriptionSpec {
  const { event, task, workflow, filter, input, ...given } = spec;
  const options = jsonText(
    "options",
    readStartOptions(START_OPTIONS[task === undefined ? "workflow" : "task"], given),
  );
  const message = {
    event,
    filter,
    input: input === undefined ? undefined : Buffer.from(jsonText("input", input)),
    ...(options === "{}"
      ? { task, workflow }
      : { target: { task, workflow, options: Buffer.from(options) } }),
  };
  escapeFields(message);
  return message;
}
