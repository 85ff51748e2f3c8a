/** Calls of the operations on app events. */
import { AppEventServiceService as Service } from "@baton/sdk/contract";

import { APP_EVENT, DELETABLE, haveAppEvent } from "../two-namespaces.ts";
import { again, nothing, rest, rpc, type Cases } from "./call.ts";

const { name, id } = APP_EVENT;
const ofEvent = (
  verb: string,
  end: string,
  method: typeof Service.get | typeof Service.retry | typeof Service.dismiss,
) => [
  rest(`${verb} /api/v1/app-events/{name}/{eventId}${end}`, { param: () => [name, id] }),
  rpc(method, () => APP_EVENT),
];
const SPEC = { event: "other", task: "t" };

export const APP_EVENT_CASES = {
  appEventEmit: {
    changes: [
      rest("POST /api/v1/app-events", { body: { name } }),
      rpc(Service.emit, () => ({ event: name, id: "", payload: Buffer.alloc(0), traceParent: "" })),
    ],
  },
  appEventEmitGroup: {
    changes: [
      rpc(Service.emitGroup, () => ({
        events: [
          { event: name, id: crypto.randomUUID(), payload: Buffer.alloc(0), traceParent: "" },
        ],
      })),
    ],
  },
  appEventList: {
    shows: [
      rest("GET /api/v1/app-events"),
      rpc(Service.list, () => ({ name: "", only: "", cursor: "" })),
    ].map((call) => ({ ...call, sign: () => name })),
  },
  appEventGet: { shows: ofEvent("GET", "", Service.get) },
  appEventRetry: { changes: ofEvent("POST", "/retry", Service.retry) },
  appEventDismiss: { changes: ofEvent("POST", "/dismiss", Service.dismiss) },
  appEventDelete: {
    changes: [
      rest("DELETE /api/v1/app-events/{name}/{eventId}", {
        param: () => [DELETABLE.name, DELETABLE.id],
      }),
      rpc(Service.delete, () => DELETABLE),
    ],
  },
  appEventDeleteMany: {
    changes: [
      rest("POST /api/v1/app-events/deletions", { body: { name: DELETABLE.name } }),
      rpc(Service.deleteMany, () => ({
        name: DELETABLE.name,
        before: undefined,
        isDryRun: false,
        cursor: "",
      })),
    ],
  },
  appSubscriptionList: {
    shows: [rest("GET /api/v1/app-subscriptions"), rpc(Service.listSubscriptions, nothing)],
  },
  appSubscriptionPut: {
    changes: [
      rest("PUT /api/v1/app-subscriptions", { body: SPEC }),
      rpc(Service.putSubscription, () => SPEC),
    ],
  },
  appSubscriptionApply: {
    changes: [
      {
        ...rpc(Service.applySubscriptions, () => ({
          source: "s",
          version: "",
          subscriptions: [{ ...SPEC, event: "declared" }],
          tasks: ["t"],
          workflows: [],
        })),
        alsoNeeds: ["app_events:change", "jobs:submit"],
      },
    ],
  },
  appSubscriptionReplay: {
    changes: [
      rest("POST /api/v1/app-subscriptions/{id}/replay", {
        param: (theirs) => theirs.subscriptionId,
      }),
      rpc(Service.replayMissed, (theirs) => ({ id: theirs.subscriptionId })),
    ],
  },
  appSubscriptionDismiss: {
    changes: [
      rest("POST /api/v1/app-subscriptions/{id}/dismiss", {
        param: (theirs) => theirs.subscriptionId,
      }),
      rpc(Service.dismissMissed, (theirs) => ({ id: theirs.subscriptionId })),
    ],
  },
  appSubscriptionDelete: {
    changes: [
      rest("DELETE /api/v1/app-subscriptions/{id}", { param: (theirs) => theirs.subscriptionId }),
      rpc(Service.deleteSubscription, (theirs) => ({ id: theirs.subscriptionId })),
    ],
    renew: ({ operations }) => again(haveAppEvent(operations)),
  },
} satisfies Cases;
