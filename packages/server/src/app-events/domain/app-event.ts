/** The schemas of app events, their deliveries and their subscriptions. */
import { Type } from "typebox";

import {
  instant,
  jsonText,
  optional,
  refTo,
  resource,
  withDefault,
  type View,
} from "../../base/schema.ts";

export interface NewAppEvent {
  readonly name: string;
  /** JSON text. */
  readonly payload: string;
  /** @default a new one */
  readonly id?: string | undefined;
  readonly traceParent?: string | undefined;
  /** See `Started`. */
  readonly startedBy?: string | undefined;
  readonly retentionMs?: number | undefined;
  readonly tags?: readonly string[] | undefined;
  /** See the message `EmitRequest`. */
  readonly writtenAtMs?: number | undefined;
  readonly isOvertaken?: boolean | undefined;
}

/** The filter of a deletion. All given conditions must match. */
export interface DeletedEvents {
  readonly name?: string | undefined;
  readonly tag?: string | undefined;
  /** Emitted before this instant. */
  readonly before?: Date | undefined;
}

export const AppEventDeletions = resource(
  {
    deletedCount: Type.Integer(),
    keptCount: Type.Integer({
      description: "Events that match, and that deliveries or unfinished work still need.",
    }),
    nextCursor: optional(
      Type.String({ description: "Repeat the call with it to delete the next events." }),
    ),
  },
  { $id: "AppEventDeletions" },
);

export const EVENT_SELECTIONS = ["untaken", "pending", "quarantined"] as const;

export interface AppEventFilter {
  readonly name?: string | undefined;
  readonly only?: (typeof EVENT_SELECTIONS)[number] | undefined;
}

const text = (description: string) => optional(Type.String({ description }));
const subscriberCount = Type.Integer({
  description: "Its deliveries, except unmatched ones. 0: nothing took it.",
});
const target = {
  action: Type.Enum(["start", "cancel", "signal"], { type: "string" }),
  task: optional(Type.String()),
  workflow: optional(Type.String()),
  signal: optional(Type.String()),
};

export const EmittedAppEvent = resource(
  {
    id: Type.String(),
    isDuplicate: Type.Boolean({
      description: "The event existed, and this call has had no effect.",
    }),
    subscriberCount,
    quarantinedCount: Type.Integer(),
  },
  { $id: "EmittedAppEvent", description: "An app event that is committed." },
);
export type Emitted = View<typeof EmittedAppEvent>;

export const AppEventDelivery = resource(
  {
    ...target,
    state: Type.Enum(["delivered", "pending", "quarantined", "dismissed", "skipped", "unmatched"], {
      type: "string",
    }),
    key: text("By which it looked for runs."),
    jobId: optional(Type.String({ format: "uuid" })),
    runId: optional(Type.String({ format: "uuid" })),
    errorCode: optional(Type.String()),
    error: text("Why it was quarantined or skipped."),
  },
  { $id: "AppEventDelivery", description: "What an app event did to one job or run." },
);
export type DeliveryView = View<typeof AppEventDelivery>;

export const RelatedEvent = resource({
  name: Type.String(),
  id: Type.String(),
  at: instant(),
  action: target.action,
  signal: target.signal,
  state: AppEventDelivery.properties.state,
});
export type RelatedEventView = View<typeof RelatedEvent>;

export const AppEvent = resource(
  {
    name: Type.String(),
    id: Type.String(),
    at: instant(),
    emittedBy: Type.String(),
    payload: jsonText("Any JSON. Only when one event is read."),
    subscriberCount,
    pendingCount: Type.Integer(),
    quarantinedCount: Type.Integer(),
    deliveries: Type.Array(refTo(AppEventDelivery), {
      description: "At most 1,000, quarantined ones first. Empty in lists.",
    }),
    blockedKeys: withDefault(
      Type.Array(resource({ limit: Type.String(), key: text("Needs payloads:read.") }), {
        description: "The ordered keys that its quarantined deliveries block. Empty in lists.",
      }),
      [],
    ),
  },
  { $id: "AppEvent", description: "An event of an application, and what it caused." },
);
export type AppEventView = View<typeof AppEvent>;

export const AppSubscriptionSpec = Type.Object({
  event: Type.String(),
  task: text("Submits a job of this task."),
  workflow: text("Starts a run of this workflow."),
  filter: text("A condition on payload and event."),
  input: jsonText("Template of the input. Default: the payload."),
  options: jsonText(
    "Options of the job or run, as in a submit or start. Keys, tags and runAt can be templates.",
  ),
});
export type SubscriptionSpec = View<typeof AppSubscriptionSpec>;

export const AppSubscription = resource(
  {
    id: Type.String({ format: "uuid" }),
    ...AppSubscriptionSpec.properties,
    ...target,
    key: text("Template of the event's key."),
    runKey: text("Template of the run's key."),
    source: text("The program that has registered a start."),
    isUndeclared: Type.Boolean({
      description:
        "The last worker that registered its target declares it differently, or not at all.",
    }),
  },
  { $id: "AppSubscription", description: "What app events of one name do to a task or workflow." },
);
export type SubscriptionView = View<typeof AppSubscription>;
